/**
 * Goal: messages are delivered in the order of their times, also across restarts of the broker, and
 * none that was recalled. Method: a running broker, and a clock that skips to the delivery times.
 */

import { expect, onTestFinished, test, vi } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { AHEAD_MS, approach } from '../../../helpers/due-times.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { sendLater, whenDelivered } from '../../../helpers/waiting-messages.ts'

function dueTimes(messages: Awaited<ReturnType<typeof whenDelivered>>): number[] {
  return messages.map(({ properties }) => Number(properties.get('TIMER_DELIVER_MS')))
}

test('delivery is in the order of the times, whatever the order of the sends', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start()
  const startMs = Date.now() + AHEAD_MS
  const dues = Array.from({ length: 300 }, (_, index) => startMs + ((index * 37) % 300) * 5)
  await Promise.all(dues.map((due) => sendLater(running, 'T', { TIMER_DELIVER_MS: String(due) })))
  // Messages that are due much later enter the wheel without haste.
  const enteredCount = async () => {
    const { body } = await running.ask(RequestCode.GET_BROKER_RUNTIME_INFO, {})
    return Number(JSON.parse(body.toString()).table.timerCongestNum)
  }
  await expect.poll(enteredCount).toBe(dues.length)
  await approach(clock, startMs)
  const messages = await whenDelivered(running, 'T', dues.length)
  expect(dueTimes(messages)).toEqual(dues.toSorted((left, right) => left - right))
  for (const { properties, storeTimestampMs } of messages) {
    expect(storeTimestampMs).toBeGreaterThanOrEqual(Number(properties.get('TIMER_DELIVER_MS')))
  }
})

test('delivery continues after a restart, also of messages that became due before it', async () => {
  using clock = new TestClock()
  using folder = temporaryFolder()
  const dataDirectory = folder.path
  const dues = [1, 2, 3, 4].map((count) => Date.now() + count * AHEAD_MS)
  {
    await using running = await RunningStandalone.start({}, { dataDirectory })
    for (const due of dues) await sendLater(running, 'T', { TIMER_DELIVER_MS: String(due) })
    await approach(clock, dues[0]!)
    await whenDelivered(running, 'T', 1)
  }
  await clock.skip(2 * AHEAD_MS)
  await using running = await RunningStandalone.start({}, { dataDirectory })
  await whenDelivered(running, 'T', 3)
  await approach(clock, dues[3]!)
  expect(dueTimes(await whenDelivered(running, 'T', dues.length))).toEqual(dues)
})

test('a recall seconds before the time keeps the message away', async () => {
  // The time stands still until the recall is stored.
  const nowMs = Date.now()
  const now = vi.spyOn(Date, 'now').mockReturnValue(nowMs)
  onTestFinished(() => now.mockRestore())
  await using running = await RunningStandalone.start()
  const dueMs = String(nowMs + 2500)
  const recalled = await sendLater(running, 'T', { TIMER_DELIVER_MS: dueMs, UNIQ_KEY: 'recalled' })
  await sendLater(running, 'T', { TIMER_DELIVER_MS: dueMs, UNIQ_KEY: 'other' })
  const recallHandle = recalled.extFields.get('recallHandle') ?? ''
  const fields = { topic: 'T', recallHandle, producerGroup: 'P' }
  expect(await running.ask(RequestCode.RECALL_MESSAGE, fields)).toMatchObject({ code: 0 })
  now.mockReturnValue(nowMs + 2500)
  const [message] = await whenDelivered(running, 'T', 1)
  expect(message?.properties.get('UNIQ_KEY')).toBe('other')
})
