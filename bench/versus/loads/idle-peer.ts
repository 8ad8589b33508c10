/** Measures a broker whose consumers only send heartbeats, and pulls that wait in vain. */
import { setTimeout as sleep } from 'node:timers/promises'
import { assert } from '../../../engine/base/assert.ts'
import { sumOf } from '../../../net/cli/bench/statistics.ts'
import { BrokerControl } from '../../../net/cli/load/broker-control.ts'
import { BrokerProcess } from '../../../net/cli/load/broker-process.ts'
import { PULL_SYS_FLAG } from '../../../net/protocol/pull-message.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import { readThreads } from '../../counts/thread-counters.ts'
import type { Sample } from '../metrics.ts'
import type { WorkOf } from '../row.ts'
import type { BrokerPlace } from '../sides/server.ts'
import type { Side } from '../sides/side.ts'
import type { LoadTimes } from './bench-command.ts'
import { answerAsPeer } from './child-report.ts'

export type IdleRequest = WorkOf<'idle'> & LoadTimes & BrokerPlace & Pick<Side, 'metricsUrl'>

const QUEUE_COUNT = 10
/** Of the Java client, which sends a heartbeat for every two pulls. */
const SUSPEND_MS = 15_000
const TIMEOUT_MS = 30_000

async function measure(request: IdleRequest): Promise<Sample> {
  const { broker, brokerPid, clientCount, topicCount, durationMs, metricsUrl } = request
  const control = new BrokerControl(new RemotingClient(), broker)
  const topics = Array.from({ length: topicCount }, (_, index) => `Idle${topicCount}-${index}`)
  for (const topic of topics) {
    if (!(await control.topicConfig(topic))) await control.createTopic(topic, QUEUE_COUNT)
  }
  const groupSize = topicCount === 1 ? QUEUE_COUNT : 1
  for (let index = 0; index < clientCount; index++) {
    const group = Math.floor(index / groupSize)
    const consume = () => wait(broker, group, topics[group % topicCount]!, index % groupSize)
    // A failure ends the process. The clients of a real cluster have not started together.
    void sleep((SUSPEND_MS * index) / clientCount).then(consume)
  }
  if (metricsUrl !== undefined) assert((await fetch(metricsUrl)).ok, 'the broker has metrics')
  await sleep(clientCount === 0 ? durationMs : 2 * SUSPEND_MS)
  const sleepCount = (): number => sumOf(readThreads(brokerPid).map((one) => one.sleepCount))
  const used = new BrokerProcess(brokerPid)
  const [startUs, startCount] = [used.usedUs(), sleepCount()]
  await sleep(durationMs)
  const corePercent = (used.usedUs() - startUs) / (10 * durationMs)
  const wakeUpsPerSecond = ((sleepCount() - startCount) * 1000) / durationMs
  return { corePercent, wakeUpsPerSecond, rssAnonBytes: used.rssAnonBytes() }
}

async function wait(broker: string, id: number, topic: string, queueId: number): Promise<void> {
  const group = `idle-${id}`
  const client = new RemotingClient({ receiveBufferBytes: 4096 })
  const consumer = {
    groupName: group,
    consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
    consumeType: 'CONSUME_PASSIVELY',
    messageModel: 'CLUSTERING',
    subscriptionDataSet: [{ topic, subString: '*', expressionType: 'TAG', subVersion: 1 }],
  }
  const heartbeat = { clientID: `${group}@${queueId}`, consumerDataSet: [consumer] }
  const body = Buffer.from(JSON.stringify({ ...heartbeat, producerDataSet: [] }))
  const pull = {
    ...{ consumerGroup: group, topic, queueId, queueOffset: 0, commitOffset: 0, subVersion: 0 },
    ...{ maxMsgNums: 32, sysFlag: PULL_SYS_FLAG.SUSPEND, suspendTimeoutMillis: SUSPEND_MS },
  }
  const extFields = new Map(Object.entries(pull).map(([key, value]) => [key, `${value}`]))
  const ask = (...request: Parameters<typeof createRequest>) =>
    client.invoke(broker, createRequest(...request), TIMEOUT_MS)
  for (let round = 0; ; round++) {
    if (round % 2 === 0) await ask(RequestCode.HEART_BEAT, { body })
    const { code } = await ask(RequestCode.PULL_MESSAGE, { extFields })
    assert(code === ResponseCode.PULL_NOT_FOUND, 'a pull waits, and finds nothing')
  }
}

await answerAsPeer(measure)
