import { expect, test, vi } from 'vitest'
import { TopicConfigs } from '../../../../net/broker/topics/topic-configs.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { problemCodes } from '../../../helpers/problem-codes.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

test('a slave keeps its log and is unhealthy until a compacted topic is gone', async () => {
  await using pair = new BrokerPair(undefined, ['fileReservedTime=0', 'cleanResourceInterval=50'])
  await pair.startMaster()
  await pair.startSlave()
  await pair.inSync()
  using put = vi.spyOn(TopicConfigs.prototype, 'put')
  while (pair.master.store.log.segments.count < 2) {
    await pair.ask('master', RequestCode.SEND_MESSAGE_V2, sendFields('T'), Buffer.alloc(600_000))
  }
  await pair.caughtUp()
  // Only RocketMQ accepts the request for this.
  const ofMaster = put.mock.contexts[
    put.mock.calls.findIndex(([{ topicName }]) => topicName === 'T')
  ] as TopicConfigs
  const attributes = new Map([['cleanup.policy', 'COMPACTION']])
  ofMaster.put({ ...ofMaster.existing('T').config, attributes })
  const isReported = () => problemCodes(pair.slave.healthChecks()).includes('TOPIC_UNSUPPORTED')
  await until(isReported)

  await pair.stop('slave')
  const { holds, log } = (await pair.startSlave()).store
  const expire = () => pair.ask('slave', RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  expect(isReported()).toBe(true)
  await expire()
  await expect.poll(() => holds.local?.reason).toMatch(/^topic T holds .* COMPACTION/)
  expect(log.segments.startOffset).toBe(0)

  await pair.ask('master', RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'T' })
  await until(() => !isReported())
  await expire()
  await until(() => log.segments.startOffset > 0)
})
