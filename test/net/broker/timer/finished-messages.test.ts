/** Messages that an earlier process delivered, with the clock set back before the next start. */
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { KIB } from '../../../../engine/base/units.ts'
import { LogScanner } from '../../../../engine/log/log-scanner.ts'
import { FinishedMessages } from '../../../../net/broker/timer/finished-messages.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { newName, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { sendLater, whenDelivered } from '../../../helpers/waiting-messages.ts'

const HOUR_MS = 3_600_000

test('are found despite a failed read, and known until their slots are done', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start()
  const topic = newName()
  const dueMs = Date.now() + 1_200
  expect((await sendLater(running, topic, { TIMER_DELIVER_MS: String(dueMs) })).code).toBe(0)
  await clock.hurry(whenDelivered(running, topic, 1), 1200)
  const { store } = running.server.broker
  const startMs = dueMs - HOUR_MS
  const finished = new FinishedMessages()
  finished.begin(startMs)
  const failure = Object.assign(new Error('too many open files'), { code: 'EMFILE' })
  using _failing = vi.spyOn(LogScanner.prototype, 'at').mockThrowOnce(failure)
  await clock.hurry(finished.scan(store, undefined), 1_000)
  finished.forgetBefore(Math.floor(startMs / 1000) + 10)
  expect(finished.isEmpty).toBe(false)
  expect(finished.firstCopyOffset).toBe(0)
  finished.forgetBefore(Math.floor(dueMs / 1000) + 1)
  expect(finished.isEmpty).toBe(true)
  expect(finished.firstCopyOffset).toBe(Number.POSITIVE_INFINITY)
})

test('are searched in a log of large messages without blocking the event loop', async () => {
  await using running = await RunningStandalone.start()
  const topic = newName()
  for (let count = 0; count < 20; count += 1) {
    await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), Buffer.alloc(100 * KIB))
  }
  const scan = new FinishedMessages().scan(running.server.broker.store, undefined)
  expect(await Promise.race([scan, nextTick('other work')])).toBe('other work')
  await scan
})
