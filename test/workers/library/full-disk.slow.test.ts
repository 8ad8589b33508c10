/**
 * Goal: a store on a disk without a free byte or inode opens, is read and is trimmed, and then
 * takes appends again. No call waits for ever.
 * Method: real file systems of a few megabytes, filled by the store itself or by another program.
 */

import { execFileSync } from 'node:child_process'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import { KIB } from '../../../engine/base/units.ts'
import { copyOf } from '../../../engine/read/log-span.ts'
import { type LogStore, type LogStoreOptions, openStore } from '../../../workers/index.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { StoreStreams } from '../../../workers/streams/store-streams.ts'
import { SmallDisk } from '../../helpers/small-disk.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SEGMENT_BYTES = 256 * KIB
const SIZES = {
  size: 'small',
  segmentBytes: SEGMENT_BYTES,
  consumeQueueFileBytes: 20_000,
  indexSlotCount: 100,
  indexEntryCount: 4000,
  diskFreeBytesMin: 0,
} as const satisfies LogStoreOptions
const BODY = Buffer.alloc(1000, 1)
const COUNT = 2000
/** More than the reserve has pages or inodes for. */
const NEW_TOPICS = Array.from({ length: 80 }, (_, number) => `New${number}`)
const NO_ROOM = { code: expect.stringMatching(/^STORE_(DISK_FULL|SPACE_SHORT)$/) }

const DISKS = [
  { name: 'tmpfs', mount: () => SmallDisk.mount(8), fill: (disk: SmallDisk) => disk.fill() },
  { name: 'ext4', mount: () => SmallDisk.mountExt4(16), fill: (disk: SmallDisk) => disk.fill() },
  {
    name: 'tmpfs without inodes',
    mount: () => SmallDisk.mount(8, 400),
    fill: (disk: SmallDisk) => disk.fillInodes(),
  },
]

const mails = (count: number) =>
  Array.from({ length: count }, (_, id) => ({ topic: 'mail', body: BODY, keys: [`k${id}`] }))

/** A store with an old position, whose last segment has no room for another one. */
async function openWithMails(path: string, options: LogStoreOptions = SIZES): Promise<LogStore> {
  const store = await openStore(path, options)
  await store.commit([], { positions: { sent: 0 } })
  await store.appendBatch(mails(COUNT))
  const restBytes = SEGMENT_BYTES - (store.writtenOffset % SEGMENT_BYTES)
  await store.append({ topic: 'rest', body: Buffer.alloc(restBytes - 120) })
  expect(SEGMENT_BYTES - (store.writtenOffset % SEGMENT_BYTES)).toBeLessThan(100)
  return store
}

async function offsetsOf(store: LogStore, topic: string, reverse = false): Promise<number[]> {
  const offsets: number[] = []
  for await (const { queueOffset } of store.scan({ topic, reverse })) offsets.push(queueOffset)
  return offsets
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, offset) => offset)

/** Consumes everything, and frees its space. */
async function drain(store: LogStore, count: number): Promise<void> {
  expect(await offsetsOf(store, 'mail')).toEqual(upTo(count))
  await store.commit([], { positions: { sent: count } })
  expect(await store.trim({ before: store.writtenOffset })).toBeGreaterThan(0)
  expect((await store.append({ topic: 'mail', body: BODY })).queueOffset).toBe(count)
  expect((await store.read('mail', 0, count)).messages).toHaveLength(1)
  expect(store.position('sent')).toBe(count)
}

test('positions and a trim pass the minimum of free space, and messages do not', async () => {
  using folder = temporaryFolder('floor')
  await (await openWithMails(folder.path)).close()
  const options = { ...SIZES, diskFreeBytesMin: 2 ** 40 }
  await using store = await openStore(folder.path, options)
  // This has to carry the position over into a new segment.
  expect(await store.trim({ before: SEGMENT_BYTES })).toBe(SEGMENT_BYTES)
  await store.commit([], { positions: { sent: COUNT } })
  await expect(store.append({ topic: 'mail', body: BODY })).rejects.toMatchObject(NO_ROOM)
  expect(store.position('sent')).toBe(COUNT)
})

describe.each(DISKS)('on $name (skipped where nothing may be mounted)', ({ name, mount, fill }) => {
  test('a store that has filled the disk itself is drained', async ({ skip }) => {
    using disk = mount() ?? skip()
    const path = join(disk.path, 'store')
    const segmentBytes = name.includes('inodes') ? 16 * KIB : SEGMENT_BYTES
    await using store = await openStore(path, { ...SIZES, segmentBytes })
    await store.commit([], { positions: { sent: 0 } })
    const flood = async () => {
      for (;;) await store.appendBatch(mails(10))
    }
    await expect(flood()).rejects.toMatchObject(NO_ROOM)
    const { maxOffset } = store.range('mail')
    // These use up the rest of the segment.
    for (let sent = 0; sent < 20; sent += 1) await store.commit([], { positions: { sent } })
    await drain(store, maxOffset)
  })

  test('the ends of streams are saved before their segment goes', async ({ skip }) => {
    using disk = mount() ?? skip()
    using copy = temporaryFolder('killed')
    const path = join(disk.path, 'store')
    await using store = await openStore(path, SIZES)
    const names = upTo(1200).map((id) => ({ topic: 'orders', stream: `${id}`.padEnd(900, '-') }))
    await store.appendBatch(names.map((one) => ({ ...one, body: 'created' })))
    await store.read('orders', 0, names.length - 1)
    // Another program takes all space, also that which each deletion frees.
    fill(disk)
    using _ = vi.spyOn(StoreStreams.prototype, 'noteRoom').mockImplementation(() => fill(disk))
    const startOffset = await store.trim({ before: SEGMENT_BYTES })
    await store.destroy(new Error('killed'))
    cpSync(path, copy.path, { recursive: true })
    // The saved table is derived, and may be older than these streams.
    rmSync(join(copy.path, 'agena/streams'), { recursive: true, force: true })
    await using again = await openStore(copy.path, SIZES)
    expect(startOffset).toBe(SEGMENT_BYTES)
    expect(names.filter((one) => again.range(one).maxOffset === 1)).toHaveLength(names.length)
  })

  for (const stop of ['close', 'destroy'] as const) {
    test(`a store is drained when others fill the disk after ${stop}`, async ({ skip }) => {
      using disk = mount() ?? skip()
      const path = join(disk.path, 'store')
      const first = await openWithMails(path)
      await (stop === 'close' ? first.close() : first.destroy(new Error('killed')))
      fill(disk)
      await using store = await openStore(path, SIZES)
      expect(store.position('sent')).toBe(0)
      await drain(store, COUNT)
    })
  }

  test('a queue is truncated, and trimmed by its position', async ({ skip }) => {
    using disk = mount() ?? skip()
    const path = join(disk.path, 'store')
    await using store = await openWithMails(path)
    await store.commit([], { positions: { sent: 1000 } })
    await store.query('mail', 'k0')
    fill(disk)
    await store.truncate({ topic: 'mail', from: COUNT - 1, dropOthers: true })
    fill(disk)
    expect(await store.trim({ topic: 'mail', positions: ['sent'] })).toBeGreaterThan(700)
    expect((await offsetsOf(store, 'mail')).at(-1)).toBe(COUNT - 2)
  })

  test('a kill leaves the positions in a segment without blocks', async ({ skip }) => {
    using disk = mount() ?? skip()
    const path = join(disk.path, 'store')
    await (await openWithMails(path)).close()
    fill(disk)
    const killed = await openStore(path, SIZES)
    await killed.commit([], { positions: { sent: 7 } })
    await killed.destroy(new Error('killed'))
    fill(disk)
    await using store = await openStore(path, SIZES)
    expect(store.position('sent')).toBe(7)
    await drain(store, COUNT)
  })

  test('a store without a reserve opens after a kill, and is trimmed', async ({ skip }) => {
    using disk = mount() ?? skip()
    const path = join(disk.path, 'store')
    await (await openWithMails(path)).close()
    const killed = await openStore(path, SIZES)
    await killed.commit([], { positions: { sent: 7 } })
    await killed.destroy(new Error('killed'))
    rmSync(join(path, 'agena', 'reserve'), { recursive: true })
    fill(disk)
    await using store = await openStore(path, SIZES)
    expect(await offsetsOf(store, 'mail')).toEqual(upTo(COUNT))
    expect(await store.trim({ before: 4 * SEGMENT_BYTES })).toBe(4 * SEGMENT_BYTES)
  })

  /** Fills the disk, and appends more than the reserve can build. */
  async function pause(disk: SmallDisk, store: LogStore): Promise<void> {
    await store.commit([], { positions: { sent: 0 } })
    await store.query('mail', 'k0')
    await store.trim({ before: 0 })
    fill(disk)
    const news = NEW_TOPICS.map((topic) => ({ topic, body: BODY, keys: ['new'] }))
    await store.commit([...mails(3), ...news, ...mails(3)], { positions: { sent: 5 } })
    await expect(store.query('mail', 'k0')).rejects.toMatchObject({ code: 'STORE_DISK_FULL' })
  }

  test('while queues cannot be built, they are read from the log', async ({ skip }) => {
    using disk = mount() ?? skip()
    const path = join(disk.path, 'store')
    const first = await openWithMails(path)
    await pause(disk, first)
    expect(await offsetsOf(first, 'mail')).toEqual(upTo(COUNT + 6))
    await first.close()
    fill(disk)
    await using store = await openStore(path, SIZES)
    expect(store.position('sent')).toBe(5)
    expect(await offsetsOf(store, 'mail', true)).toEqual(upTo(COUNT + 6).reverse())
    expect(await offsetsOf(store, NEW_TOPICS.at(-1)!)).toEqual([0])
    expect(await store.trim({ before: SEGMENT_BYTES })).toBe(SEGMENT_BYTES)
  })

  test('building continues after a pause, and builds everything once', async ({ skip }) => {
    using disk = mount() ?? skip()
    const path = join(disk.path, 'store')
    await using store = await openWithMails(path)
    await pause(disk, store)
    const other = temporaryFolder('other')
    // It shares the threads of the paused store.
    await (await openWithMails(other.path)).close()
    other[Symbol.dispose]()
    disk.empty()
    const found = () => store.query('mail', 'k2').then(({ length }) => length, String)
    await expect.poll(found, { timeout: 10_000 }).toBe(3)
    for (const topic of NEW_TOPICS) {
      expect(await store.query(topic, 'new')).toHaveLength(1)
      expect(await offsetsOf(store, topic)).toEqual([0])
    }
    await drain(store, COUNT + 6)
  })
})

test('a replica can read the unused end of a segment, which tmpfs does not cache', async ({
  skip,
}) => {
  using disk = SmallDisk.mount(8) ?? skip()
  const first = await openStore(disk.path, SIZES)
  const message = { topic: 'mail', body: Buffer.alloc(SEGMENT_BYTES / 2) }
  await first.appendBatch([message, message])
  await first.close()
  // The store may have touched these pages in advance.
  const [start, length] = [SEGMENT_BYTES - 64 * KIB, 64 * KIB]
  const path = join(disk.path, 'commitlog', '0'.repeat(20))
  execFileSync('fallocate', ['--punch-hole', `--offset=${start}`, `--length=${length}`, path])

  const { size: _, ...sizes } = SIZES
  await using store = await ThreadedStore.open(disk.path, sizes)
  expect(copyOf([(await store.reads.span(start, length))!])).toEqual(Buffer.alloc(length))
})
