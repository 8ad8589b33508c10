/**
 * Goal: a full disk loses nothing that falls due, and drains if scheduled messages filled it.
 * Method: a real file system of a few megabytes, filled by the messages or by another program.
 */

import { rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { AHEAD_MS, approach } from '../../../helpers/due-times.ts'
import { unlessGate } from '../../../helpers/rotation.ts'
import { pullFields, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { SmallDisk } from '../../../helpers/small-disk.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { until } from '../../../helpers/until.ts'
import {
  cancelWaiting,
  QUEUE_ID,
  sendLater,
  whenDelivered,
} from '../../../helpers/waiting-messages.ts'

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

const LARGE_BODY = Buffer.alloc(100_000)
const LONG = { timeout: 60_000, interval: 20 }

/** Sends scheduled messages until the disk is full. Each is due `laterMs` after `dueMs`. */
async function campaign(megabytes: number, laterMs: (number: number) => number) {
  const stack = new AsyncDisposableStack()
  const mounted = stack.use(SmallDisk.mount(megabytes)!)
  const clock = stack.use(new TestClock())
  const options = {
    timerLogFileBytes: 52 * 2000,
    keepUnconsumedMessages: true,
    store: { diskFreeBytesMin: 256 * 1024, cleanResourceIntervalMs: 20 },
  }
  const dataDirectory = join(mounted.path, 'data')
  const running = stack.use(await RunningStandalone.start(options, { dataDirectory }))
  const { store } = running.server.broker
  const dueMs = Date.now() + AHEAD_MS
  const keys: string[] = []
  for (;;) {
    const key = `m${keys.length}`
    const properties = { TIMER_DELIVER_MS: String(dueMs + laterMs(keys.length)), UNIQ_KEY: key }
    const { code } = await sendLater(running, 'T', properties, { body: LARGE_BODY })
    if (code === 0) keys.push(key)
    else if (store.log.obstacle?.message.includes('scheduled messages hold')) break
    // Like a disk of many gigabytes, it must not fill between two checks.
    await sleep(code === 0 ? 10 : 100)
  }
  const delivered: string[] = []
  /** Consumes as a group does, so that retention keeps what it has not read. */
  const consume = async (): Promise<number> => {
    const queueOffset = delivered.length
    const { records } = await store.read('T', QUEUE_ID, { queueOffset, messageCountMax: 32 })
    for (const { properties } of messagesIn(records)) delivered.push(properties.get('UNIQ_KEY')!)
    const offset = { consumerGroup: 'G', topic: 'T', queueId: QUEUE_ID }
    const commit = { ...offset, commitOffset: delivered.length }
    expect(await running.ask(RequestCode.UPDATE_CONSUMER_OFFSET, commit)).toMatchObject({ code: 0 })
    return delivered.length
  }
  await running.ask(RequestCode.PULL_MESSAGE, pullFields('T', { consumerGroup: 'G' }))
  await consume()
  const whenAccepting = () =>
    expect.poll(async () => (await sendLater(running, 'Others', {})).code, LONG).toBe(0)
  const close = () => stack.disposeAsync()
  const parts = { mounted, running, store, clock, dueMs, keys, delivered }
  return { ...parts, consume, whenAccepting, [Symbol.asyncDispose]: close }
}

type Order = [name: string, megabytes: number, laterMs: (number: number) => number]

describe.skipIf(disk === undefined)('a disk that scheduled messages have filled', () => {
  test.each<Order>([
    ['in reverse order', 8, (number: number) => 2000 - number],
    ...unlessGate<Order>(
      ['in the order of the log', 32, (number: number) => number],
      ['in no order', 32, (number: number) => (number * 769) % 2000],
      ['on a disk of eight segments', 8, (number: number) => (number * 769) % 2000],
    ),
  ])(
    'drains when they are due %s',
    async (_, megabytes, laterMs) => {
      await using full = await campaign(megabytes, laterMs)
      await approach(full.clock, full.dueMs)
      // The timer saves its progress once a second, and a segment waits for that.
      const consumeLater = () => full.clock.skip(1000).then(full.consume)
      await expect.poll(consumeLater, LONG).toBe(full.keys.length)
      expect(full.delivered.toSorted()).toEqual(full.keys.toSorted())
      await full.whenAccepting()
    },
    120_000,
  )

  test('and that has no room above the limit asks for space, and loses nothing', async () => {
    await using full = await campaign(8, (number) => number)
    full.mounted.resize(0)
    await approach(full.clock, full.dueMs)
    const reason = () => full.store.log.obstacle?.message
    // A segment that is preallocated already may suffice to deliver them. Their group then holds.
    const remedy = /no room to deliver or move them: add disk space|of group G in T .* consume them/
    await expect.poll(reason, LONG).toMatch(remedy)
    full.mounted.resize(32)
    await expect.poll(full.consume, LONG).toBe(full.keys.length)
    expect(full.delivered.toSorted()).toEqual(full.keys.toSorted())
  }, 120_000)

  test('drains when they are cancelled, and delivers the others', async () => {
    await using full = await campaign(32, () => 3_600_000)
    const { running, store, keys } = full
    expect(store.log.obstacle?.message).toContain('agena timer cancel')
    const kept = keys.filter((_, number) => number % 10 === 0)
    for (const key of keys) {
      if (!kept.includes(key)) expect((await cancelWaiting(running, key)).topics).toEqual(['T'])
    }
    await full.whenAccepting()
    await approach(full.clock, full.dueMs + 3_600_000)
    await until(() => store.maxQueueOffset('T', QUEUE_ID) >= kept.length)
    await expect.poll(full.consume, LONG).toBe(kept.length)
    expect(full.delivered.toSorted()).toEqual(kept.toSorted())
  }, 120_000)
})
