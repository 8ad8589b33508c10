/** Trimming by queue, and truncation: what the model test does not cover. */
import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { Producer, silentLogger } from '../../../net/client/index.ts'
import { startStandalone } from '../../../net/standalone/index.ts'
import { backUpStore } from '../../../workers/backup/backup.ts'
import { type LogStore, openReader, openStore, StoreError } from '../../../workers/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { flipByte } from '../../helpers/damage.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { faultsOf } from '../../helpers/verified-store.ts'

const SEGMENT_BYTES = 16_384
const OPTIONS = {
  size: 'small',
  segmentBytes: SEGMENT_BYTES,
  consumeQueueFileBytes: 200,
  indexSlotCount: 8,
  indexEntryCount: 32,
} as const
const CHANGED = { code: 'STORE_GENERATION_CHANGED' }
const REJECTED = { code: 'STORE_TRUNCATION_REJECTED' }

const messagesOf = (topic: string, count: number, term = 'a') =>
  Array.from({ length: count }, () => ({ topic, body: term.padEnd(900), keys: [term] }))

async function termsOf(scan: AsyncIterable<{ body: Buffer }>): Promise<string> {
  let terms = ''
  for await (const { body } of scan) terms += body.toString().trim()
  return terms
}

const termsIn = (store: LogStore) => termsOf(store.scan({ topic: 'log' }))

describe('a trim of a queue', () => {
  test('adds nothing to the list of positions', async () => {
    using folder = temporaryFolder('trim')
    await using store = await openStore(folder.path, OPTIONS)
    await store.commit(messagesOf('log', 3), { positions: { fast: 3, slow: 1, gone: 0 } })
    await store.commit([], { positions: { gone: null } })
    await store.trim({ topic: 'log', positions: store.positions().keys() })
    store.positions().clear()
    await using reader = await openReader(folder.path)
    for (const positions of [store.positions(), await reader.positions()]) {
      expect(Object.fromEntries(positions)).toEqual({ fast: 3, slow: 1 })
    }
  })

  test('names the queue that holds the log', async () => {
    using folder = temporaryFolder('trim')
    const warnings: string[] = []
    const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
    await using store = await openStore(folder.path, { ...OPTIONS, logger })
    await store.append({ topic: 'audit', queueId: 2, body: 'forgotten' })
    await store.appendBatch(messagesOf('log', 100))
    await store.trim({ topic: 'log', before: 1 })
    expect(warnings).toEqual([])
    expect(await store.trim({ topic: 'log', before: 90 })).toBe(0)
    expect(warnings).toEqual([expect.stringContaining('queue 2 of audit holds the log from 0 on')])
  })

  test('names no queue that holds only later segments', async () => {
    using folder = temporaryFolder('trim')
    const warnings: string[] = []
    const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
    await using store = await openStore(folder.path, { ...OPTIONS, logger })
    await store.appendBatch(messagesOf('log', 16))
    await store.appendBatch(messagesOf('other', 100))
    expect(await store.trim({ topic: 'log', before: Infinity })).toBe(16)
    expect(warnings).toEqual([])
  })

  test('follows the slowest consumer, and waits for one that has no position', async () => {
    using folder = temporaryFolder('trim')
    await using store = await openStore(folder.path, OPTIONS)
    const log = store.queue('log')
    await store.appendBatch(messagesOf('log', 100))
    const positions = ['fast', 'slow']
    await store.commit([], { positions: { fast: 90 } })
    expect(await log.trim({ positions })).toBe(0)
    void store.commit([], { positions: { slow: 40 } })
    expect(await log.trim({ positions })).toBe(32)
    expect(await log.trim({ positions: ['fast'], before: 50 })).toBe(48)
    expect(await log.trim({ before: Infinity })).toBe(96)
    await store.commit([], { positions: { whole: store.writtenOffset } })
    await store.appendBatch(messagesOf('log', 40))
    expect(await store.trim({ positions: ['whole'] })).toBe(6 * SEGMENT_BYTES)
    await expect(log.trim({ before: 141 })).rejects.toMatchObject({ code: 'STORE_OFFSET_AHEAD' })
  })

  test('keeps the messages of other queues until they are trimmed, also earlier', async () => {
    using folder = temporaryFolder('trim')
    {
      await using store = await openStore(folder.path, OPTIONS)
      for (const topic of ['log', 'idle', 'log']) await store.appendBatch(messagesOf(topic, 20))
      expect(await store.trim({ topic: 'idle', before: 20 })).toBe(0)
      await store.appendBatch([...messagesOf('other', 1), ...messagesOf('log', 60)])
    }
    await using store = await openStore(folder.path, OPTIONS)
    expect(await store.trim({ topic: 'log', before: 100 })).toBeLessThanOrEqual(40)
    expect(store.range('idle')).toEqual({ minOffset: 20, maxOffset: 20 })
    expect(store.range('other')).toEqual({ minOffset: 0, maxOffset: 1 })
    expect(await store.trim({ topic: 'other', before: 1 })).toBe(1)
    expect(store.range('log').minOffset).toBeGreaterThan(80)
  })

  test('does not release the messages that follow a truncation', async () => {
    using folder = temporaryFolder('trim')
    await using store = await openStore(folder.path, OPTIONS)
    await store.appendBatch([...messagesOf('other', 1), ...messagesOf('log', 60)])
    await store.trim({ topic: 'log', before: 60 })
    await store.truncate({ topic: 'log', from: 20 })
    await store.appendBatch(messagesOf('log', 60, 'b'))
    await store.trim({ topic: 'other', before: 1 })
    expect(await termsIn(store)).toBe('a'.repeat(5) + 'b'.repeat(60))
  })
})

describe.each(['small', 'large'] as const)('a truncation of a %s store', (size) => {
  const options = { ...OPTIONS, size, publishWritten: true }

  test('keeps its place among the calls', async () => {
    using folder = temporaryFolder('order')
    {
      await using store = await openStore(folder.path, options)
      const log = store.queue<string>('log', { codec: 'text' })
      void store.commit(messagesOf('log', 10), { positions: { term: 1 } })
      void store.appendBatch(messagesOf('log', 30))
      const before = Promise.all([store.read('log', 0, 38), store.query('log', 'a')])
      void store.commit([], { positions: { term: 2 } })
      const first = log.truncate({ from: 3, splitCommit: true })
      log.write('b')
      const appended = log.append('c')
      const between = store.read('log', 0, 0)
      const second = log.truncate({ from: 4 })
      const after = Promise.all([termsIn(store), store.query('log', 'a')])
      await Promise.all([first, second])
      expect((await before).map((one) => ('messages' in one ? one.messages : one).length)).toEqual([
        2, 40,
      ])
      expect(await appended).toMatchObject({ queueOffset: 4 })
      expect(
        await termsOf(
          (async function* () {
            yield* (await between).messages
          })(),
        ),
      ).toBe('aaabc')
      expect(await after).toMatchObject(['aaab', { length: 3 }])
      expect(store.position('term')).toBe(2)
      void log.truncate({ from: 2, splitCommit: true })
    }
    expect(await faultsOf(folder.path)).toEqual([])
    await using store = await openStore(folder.path, options)
    expect([await termsIn(store), store.position('term')]).toEqual(['aa', 2])
  })

  test('ends the scans, readers and backups that it concerns, and no others', async () => {
    using folder = temporaryFolder('notice')
    const path = join(folder.path, 'store')
    await using store = await openStore(path, options)
    await store.appendBatch([...messagesOf('other', 1), ...messagesOf('log', 40)])
    await store.flush()
    await using reader = await openReader(path)
    const follow = { topic: 'log', from: 39, follow: true }
    const buffered = [store.scan({ topic: 'log' }), store.scan({ topic: 'log', reverse: true })]
    const waiting = [store.scan(follow), store.messages('log', 0, 39), reader.scan(follow)]
    const paged = reader.scan({ topic: 'log' }).pages()
    const [below, other] = [
      store.scan({ topic: 'log', to: 20 }),
      store.scan({ topic: 'other', follow: true }),
    ]
    for (const scan of [...buffered, ...waiting, paged, below, other]) await scan.next()
    const ends = Promise.allSettled([
      ...waiting.map((scan) => scan.next()),
      store.backup(join(folder.path, 'copy')),
    ])
    await store.truncate({ topic: 'log', from: 20 })
    await using later = await openReader(path)
    expect(await termsOf(later.scan({ topic: 'log', durable: false }))).toBe('a'.repeat(20))
    await store.appendBatch([...messagesOf('log', 30, 'b'), ...messagesOf('other', 1, 'c')])
    await store.flush()
    for (const scan of [...buffered, paged])
      await expect(scan.next()).rejects.toMatchObject(CHANGED)
    const outcomes = await ends
    // A backup that was fast enough has the old tail.
    if (outcomes.at(-1)?.status === 'fulfilled') {
      await using copy = await openStore(join(folder.path, 'copy'), options)
      expect(await termsIn(copy)).toBe('a'.repeat(40))
      outcomes.pop()
    }
    expect(outcomes).toMatchObject(outcomes.map(() => ({ reason: CHANGED })))
    expect(await termsOf(below)).toBe('a'.repeat(19))
    expect((await other.next()).value).toMatchObject({ queueOffset: 1 })
  })
})

describe('a truncation', () => {
  test('leaves a queue readable that only an earlier one has shortened', async () => {
    using folder = temporaryFolder('truncate')
    await using store = await openStore(folder.path, OPTIONS)
    await store.appendBatch([...messagesOf('log', 1), ...messagesOf('other', 2)])
    await store.appendBatch(messagesOf('log', 1))
    await store.truncate({ topic: 'other', from: 1, dropOthers: true })
    await store.truncate({ topic: 'other', from: 0 })
    expect(await termsIn(store)).toBe('a')
  })

  test('leaves no files behind, also down to a trimmed start', async () => {
    using folder = temporaryFolder('leak')
    const names = () => ['agena', 'commitlog'].flatMap((one) => readdirSync(join(folder.path, one)))
    let first: string[] | undefined
    for (let round = 0; round < 3; round += 1) {
      {
        await using store = await openStore(folder.path, { ...OPTIONS, consumeQueueFileBytes: 320 })
        const log = store.queue('log')
        expect(store.range('log').maxOffset).toBe(round === 0 ? 0 : 32)
        await store.appendBatch(messagesOf('log', 100))
        if (round === 0) await store.trim({ before: 2 * SEGMENT_BYTES })
        await expect(log.truncate({ from: 31 })).rejects.toMatchObject({
          code: 'STORE_OFFSET_GONE',
        })
        await log.truncate({ from: 32 })
        expect(store.range('log')).toEqual({ minOffset: 32, maxOffset: 32 })
        expect(await store.query('log', 'a')).toEqual([])
      }
      first ??= names()
      expect(names()).toEqual(first)
    }
    expect(first?.filter((name) => /^(cut|torn|trunc|0)/.test(name))).toHaveLength(1)
    expect(await faultsOf(folder.path)).toEqual([])
  })

  test('by physical offset continues there, also at the end of a segment', async () => {
    using folder = temporaryFolder('physical')
    await using store = await openStore(folder.path, OPTIONS)
    const places = await store.appendBatch(messagesOf('log', 20))
    const last = (await store.scan({ from: places[15]!.physicalOffset }).next()).value!
    expect(places[16]!.physicalOffset).toBe(SEGMENT_BYTES)
    const from = last.physicalOffset + last.totalBytes
    await store.truncate({ from })
    expect(await store.append({ topic: 'log', body: 'b' })).toEqual({
      queueOffset: 16,
      physicalOffset: from,
    })
  })

  test('takes streams back, and a trim keeps their ends', async () => {
    using folder = temporaryFolder('streams')
    const events = (stream: string, count: number, term?: string) =>
      messagesOf('log', count, term).map((message) => ({ ...message, stream }))
    const ranges = (store: LogStore) =>
      ['old', 'both', 'new'].map((stream) => Object.values(store.range({ topic: 'log', stream })))
    const store = await openStore(folder.path, OPTIONS)
    await store.appendBatch([...events('old', 10), ...events('both', 30), ...events('new', 5)])
    await store.trim({ topic: 'log', before: 20 })
    const { minOffset } = store.range({ topic: 'log', stream: 'both' })
    const scan = store.scan({ topic: 'log', stream: 'both' })
    await scan.next()
    void store.truncate({ topic: 'log', from: 25 })
    await store.append({ ...events('both', 1, 'b')[0]!, expectedOffset: 15 })
    await expect(scan.next()).rejects.toMatchObject(CHANGED)
    const wanted = [
      [10, 10],
      [minOffset, 16],
      [0, 0],
    ]
    expect(ranges(store)).toEqual(wanted)
    await store.destroy(new Error('killed'))
    await using next = await openStore(folder.path, OPTIONS)
    expect(ranges(next)).toEqual(wanted)
    const terms = await termsOf(next.scan({ topic: 'log', stream: 'both', from: 13 }))
    expect(terms).toBe('aab')
  })

  test('changes nothing when it is rejected', async () => {
    using folder = temporaryFolder('rejected')
    await using store = await openStore(folder.path, OPTIONS)
    await store.commit(messagesOf('log', 2))
    await store.commit([...messagesOf('other', 1), ...messagesOf('log', 1)])
    const INVALID = { code: 'STORE_ARGUMENT_INVALID' }
    for (const [options, error] of [
      [{ topic: 'log', from: 2 }, REJECTED],
      [{ topic: 'log', from: 0, splitCommit: true }, REJECTED],
      [{ topic: 'log', from: 4 }, { code: 'STORE_OFFSET_AHEAD' }],
      [{ from: 7 }, INVALID],
      [{ topic: 'log' }, INVALID],
      [{ topic: 'log', from: -1 }, INVALID],
      [{ topic: 'log', from: 0, force: true }, INVALID],
    ] as const) {
      await expect(store.truncate(options as never)).rejects.toMatchObject(error)
    }
    for (const options of [{}, { positions: [] }, { positions: 'sent' }, { before: 'sent' }]) {
      await expect(store.queue('log').trim(options as never)).rejects.toMatchObject(INVALID)
    }
    await store.truncate({ topic: 'log', from: 3 })
    expect(await termsOf(store.scan())).toBe('aaaa')
  })

  test('keeps the records of a broker', async () => {
    using folder = temporaryFolder('broker')
    await (await openStore(folder.path, OPTIONS)).close()
    {
      const ports = { namesrvPort: 0, brokerPort: 0 }
      await using server = await startStandalone({ dataDirectory: folder.path, ...ports })
      const nameServers = [server.nameServerAddress]
      await using producer = await Producer.start({ nameServers, group: 'senders' })
      await producer.send({ topic: 'sent', body: 'one' })
    }
    await using store = await openStore(folder.path, OPTIONS)
    await expect(store.truncate({ from: 0 })).rejects.toMatchObject(REJECTED)
  })

  test('that fails destroys the store, and the next start finishes it', async () => {
    using folder = temporaryFolder('failed')
    const store = await openStore(folder.path, OPTIONS)
    await store.commit(messagesOf('log', 9), { positions: { term: 7 } })
    await store.flush()
    // A folder cannot be opened as the file that replaces the durable mark.
    const obstacle = join(folder.path, 'agena/making-durable')
    mkdirSync(obstacle)
    const truncated = store.truncate({ topic: 'log', from: 2, splitCommit: true })
    const later = store.append({ topic: 'log', body: 'b' }).catch((error: unknown) => error)
    const error: unknown = await truncated.catch((reason: unknown) => reason)
    expect(error).toBeInstanceOf(StoreError)
    expect(await store.closed).toBe(error)
    expect(await later).toBeInstanceOf(StoreError)
    rmSync(obstacle, { recursive: true })
    const copied = backUpStore(storeLayout(folder.path), `${folder.path}-copy`)
    await expect(copied).rejects.toMatchObject(CHANGED)
    const opening = openReader(folder.path)
    await using next = await openStore(folder.path, OPTIONS)
    await using reader = await opening
    expect([await termsIn(next), await reader.position('term')]).toEqual(['aa', 7])
  })

  test('is whole or absent after destroy at any time', async () => {
    using folder = temporaryFolder('destroyed')
    for (let turns = 0, isDone = false; !isDone; turns = 4 + turns * 8) {
      const path = join(folder.path, `${turns}`)
      const store = await openStore(path, OPTIONS)
      await store.appendBatch(messagesOf('log', 20))
      const truncated = store.truncate({ topic: 'log', from: 2 }).then(
        () => true,
        () => false,
      )
      await Promise.race([truncated, sleep(turns)])
      await store.destroy(new Error('killed'))
      isDone = await truncated
      await using next = await openStore(path, OPTIONS)
      expect(isDone ? [2] : [2, 20]).toContain((await termsIn(next)).length)
    }
  })
})

test.each([
  ['age', { expire: true, fileReservedMs: 1, deleteWhen: [...Array(24).keys()].join(';') }],
  ['size', { logBytesMax: 8_192, whenFull: 'drop-oldest' }],
] as const)('positions survive a segment that is due by its %s at the start', async (_, limit) => {
  using folder = temporaryFolder('due')
  const sizes = { size: 'small', segmentBytes: 4_096 } as const
  {
    await using store = await openStore(folder.path, sizes)
    await store.commit([], { positions: { mailer: 700 } })
    await store.appendBatch(Array.from({ length: 200 }, () => ({ topic: 'mail', body: 'hello' })))
  }
  {
    await using store = await openStore(folder.path, { ...sizes, ...limit })
    await expect.poll(() => store.range().minOffset).toBeGreaterThan(0)
  }
  await using store = await openStore(folder.path, sizes)
  expect(store.position('mailer')).toBe(700)
})

test('a repair after a trim leaves the positions as they were at the cut', async () => {
  using folder = temporaryFolder('repair')
  const sizes = { size: 'small', segmentBytes: 4_096 } as const
  const entries = Array.from({ length: 60 }, () => ({ topic: 'log', body: 'entry' }))
  const first = await openStore(folder.path, sizes)
  for (const positions of [
    { term: 6, vote: 2, gone: 1 },
    { term: 7, gone: null },
  ]) {
    await first.commit([], { positions })
    await first.appendBatch(entries)
  }
  const before = first.writtenOffset
  await first.commit([], { positions: { applied: 100 } })
  const { physicalOffset } = (await first.appendBatch(entries)).at(-1)!
  await first.commit([], { positions: { term: 8 } })
  await first.trim({ before })
  await first.close()
  const position = physicalOffset % sizes.segmentBytes
  const segment = String(physicalOffset - position).padStart(20, '0')
  flipByte(join(folder.path, 'commitlog', segment), position + 90)
  const { stdout } = await callAgena(['store', 'repair', folder.path, '--all'])
  expect(stdout.match(/\b(term|vote)\b/g)).toEqual(['term'])
  await using store = await openStore(folder.path, sizes)
  const values = ['term', 'vote', 'gone', 'applied'].map((name) => store.position(name))
  expect(values).toEqual([7, 2, undefined, 100])
})
