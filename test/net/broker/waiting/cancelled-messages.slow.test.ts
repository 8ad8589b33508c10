/**
 * Goal: a cancelled message never comes, and each later answer about it is true.
 * Method: a running broker, and messages that are due in a minute, which the clock skips.
 */

import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AHEAD_MS } from '../../../helpers/due-times.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import {
  cancelWaiting,
  listWaiting,
  sendLater,
  whenDelivered,
} from '../../../helpers/waiting-messages.ts'

const LEVELS = { store: { delayLevels: `1s ${AHEAD_MS / 1000}s` } }

/** Sends two messages of each kind, and cancels one of each. */
async function sendAndCancel(running: RunningStandalone): Promise<void> {
  const dueMs = String(Date.now() + AHEAD_MS)
  for (const which of ['first', 'second']) {
    await sendLater(running, 'T', { TIMER_DELIVER_MS: dueMs, UNIQ_KEY: `timed ${which}` })
    await sendLater(running, 'T', { DELAY: '2', UNIQ_KEY: `delayed ${which}` })
  }
  const cancelled = { outcome: 'CANCELLED', topics: ['T'] }
  expect(await cancelWaiting(running, 'timed first')).toEqual(cancelled)
  expect(await cancelWaiting(running, 'delayed first')).toEqual(cancelled)
}

async function deliveredIds(running: RunningStandalone, clock: TestClock): Promise<string[]> {
  await clock.skip(AHEAD_MS)
  const messages = await whenDelivered(running, 'T', 2)
  return messages.map(({ properties }) => properties.get('UNIQ_KEY') ?? '').toSorted()
}

test('a cancelled message never comes, but those beside it do', async () => {
  using clock = new TestClock()
  await using running = await RunningStandalone.start(LEVELS)
  await sendAndCancel(running)
  const rest = ['delayed second', 'timed second']
  const { messages } = await listWaiting(running, {})
  expect(messages.map(({ msgId }) => msgId).toSorted()).toEqual(rest)
  expect(await cancelWaiting(running, 'timed first')).toMatchObject({ outcome: 'CANCELLED_BEFORE' })
  expect(await deliveredIds(running, clock)).toEqual(rest)

  expect(await listWaiting(running, {})).toEqual({ messages: [], isFiltered: false })
  const outcomes = {
    'timed first': 'CANCELLED_BEFORE',
    'delayed first': 'CANCELLED_BEFORE',
    'timed second': 'DELIVERED',
    'delayed second': 'DELIVERED',
    nobody: 'NOT_FOUND',
  }
  for (const [id, outcome] of Object.entries(outcomes)) {
    expect(await cancelWaiting(running, id), id).toEqual({ outcome, topics: [] })
  }
})

test('it stays away after a restart', async () => {
  using clock = new TestClock()
  using folder = temporaryFolder('cancelled')
  const dataDirectory = join(folder.path, 'data')
  {
    await using running = await RunningStandalone.start(LEVELS, { dataDirectory })
    await sendAndCancel(running)
  }
  await using running = await RunningStandalone.start(LEVELS, { dataDirectory })
  expect(await deliveredIds(running, clock)).toEqual(['delayed second', 'timed second'])
})
