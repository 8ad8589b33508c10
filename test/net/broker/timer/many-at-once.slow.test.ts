/**
 * Goal: thousands of messages for the same second come once each, none early, and ordinary sends
 * are stored meanwhile. Method: more messages than the broker loads or delivers in one step.
 */

import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { AHEAD_MS, approach } from '../../../helpers/due-times.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { QUEUE_ID, sendLater, whenDelivered } from '../../../helpers/waiting-messages.ts'

const COUNT = 10_000
const SENT_TOGETHER = 500

test('all messages for one second come, with ordinary sends beside them', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start()
  const { store } = running.server.broker
  const firstMs = Math.ceil(Date.now() / 1000) * 1000 + AHEAD_MS
  const dueOf = (number: number) => firstMs + ((number * 7) % 1000)
  for (let start = 0; start < COUNT; start += SENT_TOGETHER) {
    const sends = Array.from({ length: SENT_TOGETHER }, (_, at) => {
      const TIMER_DELIVER_MS = String(dueOf(start + at))
      return sendLater(running, 'T', { TIMER_DELIVER_MS, UNIQ_KEY: `m${start + at}` })
    })
    for (const answer of await Promise.all(sends)) expect(answer.code).toBe(0)
  }
  expect(Date.now(), 'all are sent before the first is due').toBeLessThan(firstMs)
  await approach(clock, firstMs)
  let sentCount = 0
  while (store.maxQueueOffset('T', QUEUE_ID) < COUNT) {
    const answer = await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Plain'))
    expect(answer.code).toBe(0)
    sentCount += 1
  }
  expect(store.maxQueueOffset('Plain', 0)).toBe(sentCount)

  const messages = await whenDelivered(running, 'T', COUNT)
  const keys = new Set(messages.map(({ properties }) => properties.get('UNIQ_KEY')))
  expect(keys.size).toBe(COUNT)
  const early = messages.filter(({ properties, storeTimestampMs }) => {
    return storeTimestampMs < Number(properties.get('TIMER_DELIVER_MS'))
  })
  expect(early).toEqual([])
})
