/**
 * Reads how far all groups of a broker are. With thousands of groups, this is the largest answer by
 * far, and its keys are objects, which only the slow parser for fastjson's dialect reads:
 *
 *     {"offsetTable":{{"brokerName":"a","queueId":0,"topic":"T"}:{"brokerOffset":7, …}}}
 *
 * With these keys as texts, it is ordinary JSON, which takes a quarter of the time.
 */

import { progressOf } from '../../client/admin/groups.ts'
import type {
  AdminClient,
  BrokerAddress,
  PopState,
  QueueLoss,
  QueueProgress,
} from '../../client/admin/index.ts'
import { readAnswer } from '../../client/instance/remote-failure.ts'
import { GetConsumeStatsInBrokerRequestHeader } from '../../protocol/consume-progress.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ConsumeStats, GetConsumeStatsRequestHeader } from '../../protocol/topic-stats.ts'

export interface BrokerGroup {
  readonly group: string
  readonly queues: readonly QueueProgress[]
  /** Messages a second that the broker delivered in the last minute. */
  readonly consumeTps: number
}

/** An object as a key. Found in a text, it breaks the JSON, and the slow parser takes over. */
const OBJECT_KEY = /([{,])(\{[^{}]*\}):/g

interface WrittenList {
  readonly consumeStatsList: readonly Readonly<Record<string, readonly WrittenStats[]>>[]
}

interface WrittenStats {
  readonly consumeTps: number
  readonly offsetTable: Readonly<Record<string, WrittenOffset>>
}

interface WrittenOffset {
  readonly brokerOffset: number
  readonly consumerOffset: number
  readonly pullOffset?: number
  readonly lastTimestamp: number
  readonly pop?: PopState
  readonly loss?: QueueLoss
}

/** @throws {ClientError} as any request */
export async function groupsOn(
  admin: AdminClient,
  broker: BrokerAddress,
): Promise<readonly BrokerGroup[]> {
  const extFields = encodeHeaderFields(GetConsumeStatsInBrokerRequestHeader, { isOrder: false })
  const { body } = await admin.ask(broker, RequestCode.GET_BROKER_CONSUME_STATS, { extFields })
  return groupsIn(body.toString()) ?? admin.groups.progressOn(broker)
}

/**
 * Reads one group, which needs no permission for the cluster.
 * @throws {ClientError} as any request
 */
export async function groupOn(
  admin: AdminClient,
  broker: BrokerAddress,
  group: string,
): Promise<BrokerGroup> {
  const extFields = encodeHeaderFields(GetConsumeStatsRequestHeader, { consumerGroup: group })
  const { body } = await admin.ask(broker, RequestCode.GET_CONSUME_STATS, { extFields })
  return progressOf(
    group,
    readAnswer(broker.address, () => decodeBody(ConsumeStats, body)),
  )
}

/** Undefined when the text is not as expected. */
export function groupsIn(text: string): readonly BrokerGroup[] | undefined {
  try {
    const quoted = text.replace(OBJECT_KEY, (_, before: string, key: string) => {
      return `${before}${JSON.stringify(key)}:`
    })
    const { consumeStatsList } = JSON.parse(quoted) as WrittenList
    return consumeStatsList.flatMap((table) => Object.entries(table).map(groupOf))
  } catch {
    return undefined
  }
}

function groupOf([group, stats]: readonly [string, readonly WrittenStats[]]): BrokerGroup {
  const queues = stats.flatMap(({ offsetTable }) => Object.entries(offsetTable).map(queueOf))
  return { group, queues, consumeTps: stats.reduce((sum, { consumeTps }) => sum + consumeTps, 0) }
}

function queueOf([key, offsets]: readonly [string, WrittenOffset]): QueueProgress {
  const { brokerOffset, consumerOffset, lastTimestamp, pop, pullOffset = consumerOffset } = offsets
  const { brokerName, queueId, topic } = JSON.parse(key) as QueueProgress
  const place = { topic, brokerName, queueId, ...(offsets.loss && { loss: offsets.loss }) }
  return { ...place, brokerOffset, consumerOffset, pullOffset, lastTimestampMs: lastTimestamp, pop }
}
