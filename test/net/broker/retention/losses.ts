/** Steps that the tests of retention share. */
import { expect } from 'vitest'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ConsumeStats, type OffsetWrapper } from '../../../../net/protocol/topic-stats.ts'
import { until } from '../../../helpers/until.ts'
import { type Ask, numbered, type PopBroker, type Subscription } from '../pop/pop-broker.ts'

export const HOUR_MS = 3_600_000
const ALL_HOURS = Array.from({ length: 24 }, (_, hour) => hour).join(';')
export const STORE = {
  fileReservedMs: 4 * HOUR_MS,
  deleteWhen: ALL_HOURS,
  deleteSegmentIntervalMs: 10,
  cleanResourceIntervalMs: 50,
}
export const NO_SPACE = `diskFreeBytesMin=${2 ** 40}`

export async function set(ask: Ask, setting: string): Promise<void> {
  const { code, remark } = await ask(RequestCode.UPDATE_BROKER_CONFIG, {}, Buffer.from(setting))
  expect({ code, remark }).toEqual({ code: 0 })
}

/** A segment is deleted by age only after its queues were flushed, as a stop does. */
export async function restart(running: PopBroker): Promise<void> {
  await running.broker.close()
  await running.open()
}

/** A topic with two full segments and three more messages. */
export async function filled(running: PopBroker): Promise<Subscription> {
  const reader = await running.subscribe()
  await reader.send(large(23))
  await restart(running)
  return reader
}

export const storeOf = ({ store }: PopBroker['broker']) => store

export const whenMinOffset = (reader: Subscription, offset: number) =>
  until(async () => (await minOffsetOf(reader)) === offset)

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
