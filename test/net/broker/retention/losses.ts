/** Steps that the tests of retention share. */
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ConsumeStats, type OffsetWrapper } from '../../../../net/protocol/topic-stats.ts'
import { numbered, type Subscription } from '../pop/pop-broker.ts'

/** Ten of these messages fill a segment. */
export const large = (count: number): string[] => numbered(count, 'x'.repeat(100_000))

/** Gives the group an offset, as a consumer does that then stops. */
export async function commit(reader: Subscription, commitOffset: number): Promise<void> {
  const { group: consumerGroup, topic } = reader
  await reader.saveGroup({})
  const fields = { consumerGroup, topic, queueId: 0, commitOffset }
  await reader.demand(RequestCode.UPDATE_CONSUMER_OFFSET, fields)
}

/** The sums over all queues of the group, including its retries. */
export async function lossOf(reader: Subscription): Promise<{ lost: number; atRisk: number }> {
  const fields = { consumerGroup: reader.group, topicList: `${reader.topic};${reader.retryTopic}` }
  const { body } = await reader.demand(RequestCode.GET_CONSUME_STATS, fields)
  const sums = { lost: 0, atRisk: 0 }
  for (const [, { loss }] of decodeBody(ConsumeStats, body).offsetTable) {
    sums.lost += loss?.lostCount ?? 0
    sums.atRisk += loss?.atRiskCount ?? 0
  }
  return sums
}

/** What the broker reports for the first queue. */
export async function queueLossOf(reader: Subscription): Promise<OffsetWrapper['loss']> {
  const fields = { consumerGroup: reader.group, topic: reader.topic }
  const { body } = await reader.demand(RequestCode.GET_CONSUME_STATS, fields)
  return [...decodeBody(ConsumeStats, body).offsetTable][0]?.[1].loss
}

export async function minOffsetOf(reader: Subscription): Promise<number> {
  const fields = { topic: reader.topic, queueId: 0 }
  const { extFields } = await reader.demand(RequestCode.GET_MIN_OFFSET, fields)
  return Number(extFields.get('offset'))
}
