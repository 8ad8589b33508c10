/** Where scans start and end: at times, beyond the end, and when the store closes. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { messagesOf } from '../../../net/cli/transfer/export-topic.ts'
import { type LogRecord, openReader, openStore } from '../../../workers/index.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until } from '../../helpers/until.ts'

const OPTIONS = { size: 'small', segmentBytes: 4096, consumeQueueFileBytes: 2_000 } as const
const AHEAD = { code: 'STORE_OFFSET_AHEAD' }

async function offsets(scan: AsyncIterable<Pick<LogRecord, 'queueOffset'>>): Promise<number[]> {
  const found: number[] = []
  for await (const { queueOffset } of scan) found.push(queueOffset)
  return found
}

const ticks = (count: number) => Array.from({ length: count }, () => ({ topic: 'T', body: 'tick' }))
const span = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at)

test('a range of times has all its records after the clock was set back', async () => {
  using folder = temporaryFolder('steps')
  // Steps within a segment, across several, and at a restart.
  const lives = [[...span(10, 40), ...span(20, 30), 90, 31, 29, ...span(32, 60)], span(5, 25)]
  let nowMs = 0
  const open = () => openStore(folder.path, { ...OPTIONS, clock: () => nowMs })
  for (const life of lives) {
    await using store = await open()
    for (nowMs of life) await store.append({ topic: 'T', body: Buffer.alloc(400) })
  }
  await using store = await open()
  await using reader = await openReader(folder.path)
  const times = lives.flat()
  for (let timeMs = 4; timeMs < 93; timeMs += timeMs < 62 ? 1 : 14) {
    const time = new Date(timeMs)
    const firstOf = (isLate: (one: number) => boolean) => [...times, Infinity].findIndex(isLate)
    const wanted = [
      span(
        firstOf((one) => one >= timeMs),
        times.length,
      ),
      span(0, times.findLastIndex((one) => one < timeMs) + 1),
      span(0, times.findLastIndex((one) => one <= timeMs) + 1).reverse(),
      span(
        firstOf((one) => one > timeMs),
        times.length,
      ).reverse(),
    ]
    const ranges = [false, true].flatMap((reverse) => [
      { from: time, reverse },
      { to: time, reverse },
    ])
    for (const topic of ['T', undefined]) {
      const source = timeMs % 2 === 0 ? store : reader
      const found = ranges.map((range) => offsets(source.scan({ ...range, topic })))
      expect(await Promise.all(found), `${topic} at ${timeMs}`).toEqual(wanted)
    }
  }
})

test.each(['T', undefined])('a follower of %s until a time waits for the flush', async (topic) => {
  using folder = temporaryFolder('until')
  await using store = await openStore(folder.path, OPTIONS)
  await using reader = await openReader(folder.path)
  await store.appendBatch(ticks(3))
  const followed = offsets(reader.scan({ topic, follow: true, to: new Date(Date.now() + 1) }))

  await Promise.race([followed, sleep(100)])
  await store.flush()
  expect(await followed).toEqual([0, 1, 2])
})

test("a follower until a time goes by the store's clock", async () => {
  using folder = temporaryFolder('until')
  let nowMs = 1000
  await using store = await openStore(folder.path, { ...OPTIONS, clock: () => nowMs })
  const seen: number[] = []
  const follow = async () => {
    const scan = store.scan({ topic: 'T', follow: true, to: new Date(1010) })
    for await (const { queueOffset } of scan) seen.push(queueOffset)
  }
  const followed = follow()
  for (const count of [1, 2, 3]) {
    await store.appendBatch(ticks(1))
    await until(() => seen.length === count)
  }
  nowMs = 1010
  await followed
  expect(seen).toEqual([0, 1, 2])
})

test('a scan from beyond the end fails, and one from the end waits', async () => {
  using folder = temporaryFolder('ahead')
  await using store = await openStore(folder.path, OPTIONS)
  await using reader = await openReader(folder.path)
  // The reader cannot return these yet, but their offsets exist.
  await store.appendBatch(ticks(60))
  for (const source of [store, reader]) {
    for (const topic of ['T', 'unknown', undefined]) {
      const { maxOffset } = store.range(topic)
      expect(await offsets(source.scan({ topic, from: maxOffset }))).toEqual([])
      for (const follow of [false, true]) {
        const scan = source.scan({ topic, from: maxOffset + 1, follow })
        await expect(scan.next()).rejects.toMatchObject(AHEAD)
      }
    }
  }
  await expect(store.messages('T', 0, 61).next()).rejects.toMatchObject(AHEAD)
  const followed = [store, reader].map((source) => {
    return offsets(source.scan({ topic: 'T', from: 60, to: 61, follow: true }))
  })
  await store.appendBatch(ticks(1))
  await store.flush()
  expect(await Promise.all(followed)).toEqual([[60], [60]])
})

test.each(['store', 'backup', 'store of an earlier release'])(
  'a trimmed queue continues in a %s that lost its queue files',
  async (kind) => {
    using folder = temporaryFolder('ends')
    const [path, copy] = [join(folder.path, 'store'), join(folder.path, 'copy')]
    {
      await using store = await openStore(path, OPTIONS)
      await store.appendBatch(ticks(5))
      await store.appendBatch(span(0, 9).map(() => ({ topic: 'U', body: Buffer.alloc(1000) })))
      await store.trim({ before: store.writtenOffset })
      await store.backup(copy)
    }
    if (kind === 'store of an earlier release') {
      rmSync(join(path, 'agena/queue-ends.json'))
      await (await openStore(path, OPTIONS)).close()
    }
    const opened = kind === 'backup' ? copy : path
    rmSync(join(opened, 'consumequeue'), { recursive: true })
    await using store = await openStore(opened, OPTIONS)
    expect(store.range('T')).toEqual({ minOffset: 5, maxOffset: 5 })
    await store.appendBatch(ticks(2))
    expect(await offsets(store.scan({ topic: 'T', from: 5 }))).toEqual([5, 6])
  },
)

test('a reader gets lost queues of a closed store from the log', async () => {
  using folder = temporaryFolder('lost')
  {
    await using store = await openStore(folder.path, OPTIONS)
    await store.appendBatch(ticks(60))
  }
  rmSync(join(folder.path, 'consumequeue'), { recursive: true })
  await using reader = await openReader(folder.path)
  expect(await reader.queues()).toEqual([{ topic: 'T', queueId: 0, minOffset: 0, maxOffset: 60 }])
  expect(await offsets(reader.scan({ topic: 'T' }))).toEqual(span(0, 60))
})

test('a reader and an export notice lost queues, also trimmed ones', async () => {
  using folder = temporaryFolder('lost-ends')
  {
    await using store = await openStore(folder.path, OPTIONS)
    await store.appendBatch(ticks(5))
    await store.appendBatch(span(0, 9).map(() => ({ topic: 'U', body: Buffer.alloc(1000) })))
    await store.trim({ before: store.writtenOffset })
  }
  rmSync(join(folder.path, 'consumequeue/T'), { recursive: true })
  await using reader = await openReader(folder.path)
  expect(await reader.range('T')).toEqual({ minOffset: 5, maxOffset: 5 })
  expect((await reader.queues()).map(({ topic }) => topic)).toEqual(['T', 'U'])
  const whole = { queueId: undefined, from: undefined, to: undefined }
  const exported = () => offsets(messagesOf({ directory: folder.path, topic: 'U', ...whole }))
  const complete = await exported()
  expect(complete.at(-1)).toBe(8)
  for (const lost of ['consumequeue/U', 'consumequeue']) {
    rmSync(join(folder.path, lost), { recursive: true })
    expect(await exported()).toEqual(complete)
  }
})

test('close lets pending reads finish, and rejects later ones', async () => {
  using folder = temporaryFolder('close')
  const store = await openStore(folder.path, OPTIONS)
  const appended = store.commit([{ topic: 'T', body: 'one', keys: ['k'] }], { positions: { p: 1 } })
  const pending = Promise.all([store.read('T', 0, 0), store.query('T', 'k'), appended])
  const closed = store.close()
  await expect(store.query('T', 'k')).rejects.toMatchObject({ code: 'STORE_CLOSED' })
  const [{ messages }, found] = await pending
  expect([messages.length, found.length]).toEqual([1, 1])
  await closed

  const reader = await openReader(folder.path)
  const read = await Promise.all([reader.position('p'), reader.range('T'), reader.close()])
  expect(read).toEqual([1, { minOffset: 0, maxOffset: 1 }, undefined])
})
