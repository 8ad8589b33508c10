/**
 * Goal: a message with a delivery time outlives the segment that it was stored in.
 * Method: a broker with small segments, which an administrator asks to delete all that is expired.
 */

import { expect, test } from 'vitest'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { TimerMetricsTable } from '../../../../net/protocol/timer-metrics.ts'
import { AHEAD_MS, approach } from '../../../helpers/due-times.ts'
import { pullFields, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { whenBuilt } from '../../../helpers/until.ts'

const { DELETE_EXPIRED_COMMITLOG, PULL_MESSAGE, SEND_MESSAGE_V2 } = RequestCode
const WAIT = { timeout: 15_000, interval: 50 }

test('messages that wait are stored again before their segment is deleted', async () => {
  using clock = new TestClock()
  const store = { fileReservedMs: 0, deleteSegmentIntervalMs: 10, cleanResourceIntervalMs: 100 }
  await using running = await RunningStandalone.start({ store })
  const { log } = running.server.broker.store
  const send = (properties: Readonly<Record<string, string>>, body: Buffer) => {
    const i = encodeProperties(new Map(Object.entries(properties))).toString()
    return running.ask(SEND_MESSAGE_V2, sendFields('T', { e: 0, i }), body)
  }
  const dueMs = Date.now() + AHEAD_MS
  for (let number = 0; number < 50; number += 1) {
    const TIMER_DELIVER_MS = String(dueMs + number)
    await send({ TIMER_DELIVER_MS, UNIQ_KEY: `m${number}` }, Buffer.from('late'))
  }
  const recalled = await send(
    { TIMER_DELIVER_MS: String(dueMs), UNIQ_KEY: 'no' },
    Buffer.from('no'),
  )
  const recallHandle = recalled.extFields.get('recallHandle') ?? ''
  const recall = await running.ask(RequestCode.RECALL_MESSAGE, { topic: 'T', recallHandle })
  expect(recall).toMatchObject({ code: 0 })
  // Fill segments of one MiB.
  for (let count = 0; count < 30; count += 1) await send({}, Buffer.alloc(100_000))
  const endOffset = log.segments.first?.endOffset ?? 0
  await running.ask(DELETE_EXPIRED_COMMITLOG, {})
  await expect.poll(() => log.segments.startOffset, WAIT).toBeGreaterThanOrEqual(endOffset)
  expect(Date.now(), 'deleted while they wait').toBeLessThan(dueMs)
  const scheduledCount = async () => {
    const { body } = await running.ask(RequestCode.GET_TIMER_METRICS, {})
    return decodeBody(TimerMetricsTable, body).timingCount.get('T')?.count
  }
  // A message that is stored again counts once, and a recalled one not at all.
  await expect.poll(scheduledCount, WAIT).toBe(50)

  const bodies = async () => {
    const fields = pullFields('T', { queueId: 0, queueOffset: 30, maxMsgNums: 64 })
    const answer = await running.ask(PULL_MESSAGE, fields)
    return answer.code === 0 ? [...messagesIn(answer.body)] : []
  }
  const end = () => running.server.broker.store.maxQueueOffset('T', 0)
  await approach(clock, dueMs)
  await expect.poll(end, WAIT).toBe(80)
  await whenBuilt(running.server.broker.store)
  const keys = (await bodies()).map(({ properties }) => properties.get('UNIQ_KEY'))
  expect(keys).toEqual(Array.from({ length: keys.length }, (_, number) => `m${number}`))
  expect(keys.length).toBeGreaterThan(30)
  await expect.poll(scheduledCount, WAIT).toBe(0)
})
