import { expect, test } from 'vitest'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { readNameServerProperties } from '../../../../net/namesrv/index.ts'
import { parseJavaProperties } from '../../../../net/protocol/java-properties.ts'

const SAVED = `rocketmqHome=/opt/rocketmq
serverOnewaySemaphoreValue=256
clientCallbackExecutorThreads=48
`

function warningsOf(text: string): readonly string[] {
  return parseBrokerConfig({ file: { path: 'f', properties: parseJavaProperties(text) } }).warnings
}

test('the values that RocketMQ saves by itself cause no warning', () => {
  expect(warningsOf(`${SAVED}metricsPromExporterHost=\nfilterServerNums=0`)).toEqual([])
  expect(readNameServerProperties(parseJavaProperties(SAVED)).ignored).toEqual([])
})

test('values that somebody has chosen do', () => {
  expect(warningsOf(`${SAVED}filterServerNums=1\nserverWorkerThreads=9`)).toHaveLength(2)
  expect(warningsOf('clientCallbackExecutorThreads=48')).toHaveLength(1)
})
