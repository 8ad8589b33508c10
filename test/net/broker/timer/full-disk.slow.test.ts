/**
 * Goal: a full disk delays what falls due, and loses none of it.
 * Method: a real file system of a few megabytes, filled to the last byte while messages wait.
 */

import { rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { AHEAD_MS, approach } from '../../../helpers/due-times.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { SmallDisk } from '../../../helpers/small-disk.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { QUEUE_ID, sendLater, whenDelivered } from '../../../helpers/waiting-messages.ts'

const DISK_MEGABYTES = 64
const COUNT = 300
/** All together are longer than a segment, so that some find no room. */
const BODY = 'x'.repeat(8_000)
const WAIT = { timeout: 15_000, interval: 20 }

const disk = SmallDisk.mount(DISK_MEGABYTES)

test.skipIf(disk === undefined)('what is due while the disk is full comes later', async () => {
  using mounted = disk!
  using clock = new TestClock()
  const filler = join(mounted.path, 'filler')
  // Nothing looks at the disk in time, and no old segment makes room.
  const store = {
    diskFreeBytesMin: 0,
    cleanResourceIntervalMs: 3_600_000,
    cleanFileForcibly: false,
  }
  const dataDirectory = join(mounted.path, 'data')
  await using running = await RunningStandalone.start({ store }, { dataDirectory })
  const dueMs = Date.now() + AHEAD_MS
  const keys = Array.from({ length: COUNT }, (_, number) => `m${number}`)
  const timed = (key: string) => {
    return sendLater(
      running,
      'T',
      { TIMER_DELIVER_MS: String(dueMs), UNIQ_KEY: key },
      { body: BODY },
    )
  }
  for (const key of keys) expect(await timed(key)).toMatchObject({ code: 0 })
  const { bavail, bsize } = statfsSync(mounted.path)
  expect(() => writeFileSync(filler, Buffer.alloc(2 * bavail * bsize, 1))).toThrow('ENOSPC')
  const fill = () =>
    running.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Others'), Buffer.alloc(100_000))
  await expect.poll(async () => (await fill()).code, WAIT).not.toBe(0)
  const end = () => running.server.broker.store.maxQueueOffset('T', QUEUE_ID)
  expect(Date.now(), 'the disk is full before they are due').toBeLessThan(dueMs)
  await approach(clock, dueMs)
  await expect.poll(() => Date.now(), WAIT).toBeGreaterThan(dueMs + 1_500)
  expect(end()).toBeLessThan(COUNT)

  rmSync(filler)
  const messages = await whenDelivered(running, 'T', COUNT)
  expect(messages.map(({ properties }) => properties.get('UNIQ_KEY'))).toEqual(keys)
})
