/**
 * Goal: delayed messages keep their order, and none is lost while segments roll or the broker
 * restarts. Method: a running broker, and a clock that skips the longer delay.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { QUEUE_ID, sendLater, whenDelivered } from '../../../helpers/waiting-messages.ts'

const SCHEDULE = 'SCHEDULE_TOPIC_XXXX'
const MINUTE_MS = 60_000
const LEVELS = { store: { delayLevels: '1s 1m 1h' } }

test('delivery keeps order and loses nothing while segments roll', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start(LEVELS)
  const body = 'b'.repeat(20_000)
  const sends = Array.from({ length: 300 }, (_, index) => {
    const properties = { DELAY: String(1 + (index % 2)), number: String(index) }
    return sendLater(running, 'T', properties, { body })
  })
  await Promise.all(sends)
  await clock.skip(MINUTE_MS)
  const messages = await whenDelivered(running, 'T', 300)
  for (const level of [0, 1]) {
    const numbers = messages.map(({ properties }) => Number(properties.get('number')))
    const ofLevel = numbers.filter((number) => number % 2 === level)
    expect(ofLevel).toEqual(Array.from({ length: 150 }, (_, index) => index * 2 + level))
  }
  expect(running.server.broker.store.log.segments.count).toBeGreaterThan(8)
})

test('delivery continues after a restart where it stood, and says so as Java does', async () => {
  using clock = new TestClock()
  using folder = temporaryFolder()
  const dataDirectory = folder.path
  await using running = await RunningStandalone.start(LEVELS, { dataDirectory })
  await sendLater(running, 'T', { DELAY: '1' })
  await sendLater(running, 'T', { DELAY: '3' })
  await whenDelivered(running, 'T', 1)
  const rows = await running.ask(RequestCode.GET_BROKER_RUNTIME_INFO, {})
  const { table } = JSON.parse(rows.body.toString())
  expect(table).toMatchObject({ scheduleMessageOffset_1: '1,1', scheduleMessageOffset_3: '0,1' })
  const answer = await running.ask(RequestCode.GET_ALL_DELAY_OFFSET, {})
  expect(answer.body.toString()).toContain('"offsetTable":{"1":1,"3":0}')
  await sendLater(running, 'T', { DELAY: '2' })
  await running.server.close()
  const saved = readFileSync(join(dataDirectory, 'config', 'delayOffset.json'), 'utf8')
  expect(saved).toContain('"offsetTable":{"1":1,"2":0,"3":0}')

  await using again = await RunningStandalone.start(LEVELS, { dataDirectory })
  await clock.skip(MINUTE_MS)
  const { store } = again.server.broker
  await expect.poll(() => store.maxQueueOffset('T', QUEUE_ID), { timeout: 10_000 }).toBe(2)
  expect(store.maxQueueOffset(SCHEDULE, 0)).toBe(1)
})
