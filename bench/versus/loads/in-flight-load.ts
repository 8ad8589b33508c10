/** Pops all messages of some topics without acks, and then times the redelivery of others. */
import { setTimeout as sleep } from 'node:timers/promises'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { sumOf } from '../../../net/cli/bench/statistics.ts'
import { CpuAccount } from '../../../net/cli/load/cpu-account.ts'
import { LatencyLog } from '../../../net/cli/load/latency-log.ts'
import { TopicNames } from '../../../net/cli/load/topic-names.ts'
import { decodeHeader, encodeHeaderFields } from '../../../net/protocol/header-table.ts'
import { decodeOffsetInfo } from '../../../net/protocol/pop/offset-info.ts'
import {
  ALL_QUEUES,
  INIT_MODE,
  POP_MESSAGE_COUNT_MAX,
  PopMessageRequestHeader,
  PopMessageResponseHeader,
} from '../../../net/protocol/pop/pop-headers.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import { percentilesOf, type Sample } from '../metrics.ts'
import { POPPED } from '../row.ts'
import type { BrokerPlace } from '../sides/server.ts'
import { fillTopics } from './bench-command.ts'

const GROUP = 'versus-in-flight'
const HELD_MS = 3_600_000
const WAIT_MS = 1000
const TIMEOUT_MS = 20_000
/** The messages that are delivered again: 2,000 per second become due, for two seconds. */
const DUE = { count: 4096, popEveryMs: 16, invisibleMs: 4000, consumerCount: 8 } as const

type Pop = (topic: string, invisibleMs: number) => ReturnType<typeof popFrom>

/** Latencies count from the end of an invisible time until a waiting pop has the message. */
export async function measureInFlight(place: BrokerPlace, messageCount: number): Promise<Sample> {
  await using client = new RemotingClient()
  const pop: Pop = (topic, invisibleMs) => popFrom(client, place.broker, topic, invisibleMs)
  for (const topic of ['DueWarmUp', 'Due']) {
    await fillTopics(place, { words: ['send', `--topic=${topic}`], messageCount: DUE.count })
  }
  const account = new CpuAccount([place.brokerPid])
  account.start()
  const startBytes = account.brokerRssAnonBytes!
  const topics = [...new TopicNames(POPPED.topic, POPPED.count)]
  const count = sumOf(await Promise.all(topics.map((topic) => popAll(pop, topic))))
  if (count < messageCount) throw new Error(`only ${count} messages are in flight`)
  await timeRedeliveries(pop, 'DueWarmUp')
  const lateness = await timeRedeliveries(pop, 'Due')
  account.stopGenerator()
  const rssAnonBytes = account.brokerRssAnonBytes!
  return { ...lateness, rssAnonBytes, addedBytes: rssAnonBytes - startBytes }
}

async function popAll(pop: Pop, topic: string): Promise<number> {
  for (let total = 0; ;) {
    const { count, restCount } = await pop(topic, HELD_MS)
    total += count
    if (restCount === 0) return total
  }
}

async function timeRedeliveries(pop: Pop, topic: string): Promise<Sample> {
  const latencies = new LatencyLog()
  const dueTimes = new Map<string, number>()
  while (dueTimes.size < DUE.count) {
    const { popTimeMs, records } = await pop(topic, DUE.invisibleMs)
    if (records.length === 0) throw new Error(`${topic} has only ${dueTimes.size} messages`)
    for (const id of idsIn(records)) dueTimes.set(id, popTimeMs + DUE.invisibleMs)
    await sleep(DUE.popEveryMs)
  }
  const endMs = Date.now() + DUE.invisibleMs + TIMEOUT_MS
  const consume = async (): Promise<void> => {
    while (dueTimes.size > 0) {
      const { records } = await pop(topic, HELD_MS)
      const nowMs = Date.now()
      if (nowMs > endMs) throw new Error(`${dueTimes.size} messages were not delivered again`)
      for (const id of idsIn(records)) {
        const dueMs = dueTimes.get(id)
        if (dueMs === undefined || dueMs > nowMs) throw new Error(`${id} came twice, or early`)
        latencies.record(nowMs - dueMs)
        dueTimes.delete(id)
      }
    }
  }
  await Promise.all(Array.from({ length: DUE.consumerCount }, consume))
  return percentilesOf(latencies.endInterval(Date.now()))
}

function idsIn(records: Buffer): string[] {
  return [...messagesIn(records)].map(({ properties }) => {
    return properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)!
  })
}

async function popFrom(client: RemotingClient, broker: string, topic: string, hiddenMs: number) {
  const extFields = encodeHeaderFields(PopMessageRequestHeader, {
    consumerGroup: GROUP,
    topic,
    queueId: ALL_QUEUES,
    maxMsgNums: POP_MESSAGE_COUNT_MAX,
    invisibleTime: hiddenMs,
    pollTime: WAIT_MS,
    bornTime: 0,
    initMode: INIT_MODE.FIRST,
  })
  const request = createRequest(RequestCode.POP_MESSAGE, { extFields })
  const response = await client.invoke(broker, request, TIMEOUT_MS)
  if (response.code !== ResponseCode.SUCCESS && response.code !== ResponseCode.POLLING_TIMEOUT) {
    throw new Error(`a pop from ${topic} failed with code ${response.code}: ${response.remark}`)
  }
  const header = decodeHeader(PopMessageResponseHeader, response.extFields)
  const count = decodeOffsetInfo(header).flatMap(({ queueOffsets }) => queueOffsets).length
  return { count, restCount: header.restNum, popTimeMs: header.popTime, records: response.body }
}
