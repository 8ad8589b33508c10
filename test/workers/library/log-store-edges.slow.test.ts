/** The log library when calls coincide with a full segment, a close or a thread's death. */

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { openStore, type StoreError, type ThreadedStoreOptions } from '../../../workers/index.ts'
import { segmentNames } from '../../helpers/segment-names.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SEGMENT_BYTES = 64 * 1024
const SMALL: ThreadedStoreOptions = {
  segmentBytes: SEGMENT_BYTES,
  consumeQueueFileBytes: 20 * 100,
  indexSlotCount: 100,
  indexEntryCount: 400,
}

/** Resolves with the code of an append's error. Adds its handler at once. */
function refusalOf(append: Promise<unknown>): Promise<string> {
  return append.then(
    () => 'none',
    (error: StoreError) => error.code,
  )
}

const nextTurn = () => new Promise((resolve) => setImmediate(resolve))

describe('appends that wait for the next segment', () => {
  it('keep the order of the calls, also when a later one would still fit', async () => {
    using folder = temporaryFolder('held')
    await using store = await openStore(folder.path, SMALL)
    const bodies = Array.from({ length: 60 }, (_, i) => (i % 2 === 0 ? 30_000 : 10 + i))
    const results = await Promise.all(
      bodies.map((size) => store.append({ topic: 'T', body: Buffer.alloc(size) })),
    )
    expect(results.map(({ queueOffset }) => queueOffset)).toEqual(bodies.map((_, index) => index))
  })

  it('keep their texts, of any length and script', async () => {
    using folder = temporaryFolder('held')
    await using store = await openStore(folder.path, SMALL)
    const texts = [16_384, 0, 16_385, 1, 16_383, 40, 7].flatMap((length) =>
      ['订', 'a', 'é'].map((character) => character.repeat(length)),
    )
    await Promise.all(texts.map((body) => store.append({ topic: 'T', body, tags: body.slice(-9) })))
    const { messages } = await store.read('T', 0, 0, texts.length)
    expect(messages.map(({ body }) => body.toString())).toEqual(texts)
  })

  it('keep their body even if the caller reuses its buffer', async () => {
    using folder = temporaryFolder('held')
    await using store = await openStore(folder.path, SMALL)
    const body = Buffer.alloc(30_000)
    const appends = Array.from({ length: 10 }, (_, index) => {
      body.fill(index)
      return store.append({ topic: 'T', body })
    })
    body.fill(0xff)
    await Promise.all(appends)
    for (let offset = 0; offset < 10; offset += 1) {
      const { messages } = await store.read('T', 0, offset, 1)
      expect(messages[0]?.body.every((byte) => byte === offset)).toBe(true)
    }
  })

  it.each(['flush', 'close'] as const)('are all covered by %s', async (call) => {
    using folder = temporaryFolder('held')
    const store = await openStore(folder.path, SMALL)
    const appends = Array.from({ length: 40 }, () =>
      store.append({ topic: 'T', body: Buffer.alloc(30_000) }),
    )
    await store[call]()
    await store.destroy(new Error('as if killed'))
    expect((await Promise.all(appends)).at(-1)?.physicalOffset).toBeLessThan(store.flushedOffset)
    await using again = await openStore(folder.path, SMALL)
    expect((await again.read('T', 0, 0)).maxOffset).toBe(40)
  })
})

describe('a close', () => {
  it.each(['async', 'sync'] as const)(
    'keeps every earlier append, and refuses every later one (%s)',
    async (flush) => {
      using folder = temporaryFolder('close')
      for (let round = 0; round < 5; round += 1) {
        const store = await openStore(folder.path, { ...SMALL, flush })
        const before = store.append({ topic: 'T', body: Buffer.from(`before ${round}`) })
        const closed = store.close()
        const during = store.append({ topic: 'T', body: Buffer.from('during') })
        const refusal = refusalOf(during)
        await nextTurn()
        const later = store.append({ topic: 'T', body: Buffer.from('later') })
        await expect(later).rejects.toMatchObject({ code: 'STORE_CLOSED' })
        expect(await before).toMatchObject({ queueOffset: round })
        expect(await refusal).toBe('STORE_CLOSED')
        await closed
      }
      await using store = await openStore(folder.path, { ...SMALL, flush })
      const { messages } = await store.read('T', 0, 0)
      expect(messages.map(({ body }) => body.toString())).toEqual(
        Array.from({ length: 5 }, (_, round) => `before ${round}`),
      )
    },
  )

  it('ends iterations, and refuses look-ups', async () => {
    using folder = temporaryFolder('close')
    const store = await openStore(folder.path, SMALL)
    await store.append({ topic: 'T', body: Buffer.from('a'), keys: ['k'] })
    const seen: string[] = []
    const reading = (async () => {
      for await (const { body } of store.messages('T', 0)) seen.push(body.toString())
    })()
    while (seen.length === 0) await nextTurn()
    await store.close()
    await reading
    expect(seen).toEqual(['a'])
    const closed = { code: 'STORE_CLOSED' }
    await expect(store.read('T', 0, 0)).rejects.toMatchObject(closed)
    await expect(store.query('T', 'k')).rejects.toMatchObject(closed)
  })

  it('waits for a segment in creation', async () => {
    using folder = temporaryFolder('close')
    // A thread creates a segment of this size, after the first write.
    const options = { ...SMALL, segmentBytes: 16 * 1024 * 1024 }
    for (let round = 0; round < 10; round += 1) {
      const store = await openStore(folder.path, options)
      await store.append({ topic: 'T', body: Buffer.alloc(30_000) })
      await store.close()
    }
    const marks = [
      'durable',
      'end.json',
      'identity.json',
      'index.json',
      'library.json',
      'queue-files.json',
    ]
    expect(readdirSync(join(folder.path, 'agena')).sort()).toEqual([
      'built-with.json',
      ...marks,
      'reserve',
    ])
    await using store = await openStore(folder.path, options)
    expect((await store.read('T', 0, 0)).maxOffset).toBe(10)
  })
})

describe('destroy', () => {
  it('rejects pending calls, and the next start recovers written messages', async () => {
    using folder = temporaryFolder('destroy')
    const store = await openStore(folder.path, { ...SMALL, flush: 'sync' })
    await store.append({ topic: 'T', body: Buffer.from('kept') })
    const waiting = store.append({ topic: 'T', body: Buffer.from('staged') })
    const refusal = refusalOf(waiting)
    const reason = new Error('enough')
    await store.destroy(reason)
    expect(await refusal).toBe('STORE_CLOSED')
    expect(await store.closed).toBe(reason)
    await using again = await openStore(folder.path, SMALL)
    const { messages } = await again.read('T', 0, 0)
    expect(messages.map(({ body }) => body.toString())).toEqual(['kept'])
  })
})

describe('flush', () => {
  it('resolves at any time during another flush', async () => {
    using folder = temporaryFolder('flush')
    const options = { ...SMALL, flush: 'async' as const, flushIntervalMs: 1, flushPageCountMin: 0 }
    await using store = await openStore(folder.path, options)
    for (let round = 0; round < 400; round += 1) {
      const { physicalOffset } = await store.append({ topic: 'T', body: Buffer.alloc(10) })
      if (round % 3 === 0) await new Promise((resolve) => setTimeout(resolve, 1))
      await store.flush()
      expect(store.flushedOffset).toBeGreaterThan(physicalOffset)
    }
  })
})

describe('a message with an impossible topic, queue id or key', () => {
  it.each<[object, string]>([
    [{ topic: '../../../elsewhere' }, 'topic'],
    [{ topic: '..' }, 'topic'],
    [{ topic: '' }, 'topic'],
    [{ topic: 'x'.repeat(128) }, 'topic'],
    [{ queueId: -1 }, 'queueId'],
    [{ queueId: 1.5 }, 'queueId'],
    [{ queueId: 2 ** 31 }, 'queueId'],
    [{ keys: ['two words'] }, 'key'],
    [{ keys: [''] }, 'key'],
    [{ keys: 1 }, 'keys'],
    [{ tags: ['red'] }, 'tags'],
    [{ properties: 'region' }, 'properties'],
    [{ properties: { size: 7 } }, 'value'],
    [{ properties: { '': 'x' } }, 'name'],
    [{ properties: { text: '长'.repeat(11_000) } }, '32767'],
    [{ keys: [17] }, 'key'],
    [{ flag: 0.5 }, 'flag'],
    [{ body: 17 }, 'body'],
    [{ body: '\ud83d' }, 'surrogate'],
    [{ body: 'x'.repeat(SEGMENT_BYTES) }, 'segment'],
    [{ topic: 'rmq_sys_agena_positions' }, 'topic'],
    [{ topic: undefined }, 'topic'],
  ])('is refused: %j', async (part, word) => {
    using folder = temporaryFolder('illegal')
    await using store = await openStore(folder.path, SMALL)
    const wrong = store.append({ topic: 'T', body: Buffer.from('a'), ...part })
    await expect(wrong).rejects.toMatchObject({ code: 'STORE_MESSAGE_ILLEGAL' })
    await expect(wrong).rejects.toThrow(word)
    const { queueOffset } = await store.append({ topic: 'T', body: Buffer.from('b') })
    expect(queueOffset).toBe(0)
  })
})

describe('a batch', () => {
  it('returns the position of every message, across any number of segments', async () => {
    using folder = temporaryFolder('batch')
    await using store = await openStore(folder.path, SMALL)
    const batch = Array.from({ length: 600 }, (_, index) => ({
      topic: 'T',
      queueId: index % 2,
      body: Uint8Array.from(Buffer.from(`${index}:${'x'.repeat(1000)}`)),
    }))
    const results = await store.appendBatch(batch)
    expect(segmentNames(join(folder.path, 'commitlog')).length).toBeGreaterThan(5)
    expect(results.map(({ queueOffset }) => queueOffset)).toEqual(
      batch.map((_, index) => Math.floor(index / 2)),
    )
    const physical = results.map(({ physicalOffset }) => physicalOffset)
    expect(physical).toEqual(physical.toSorted((left, right) => left - right))
    const { messages } = await store.read('T', 1, 299)
    expect(messages[0]?.body.subarray(0, 4).toString()).toBe('599:')
  })

  it('without messages resolves at once', async () => {
    using folder = temporaryFolder('batch')
    await using store = await openStore(folder.path, SMALL)
    expect(await store.appendBatch([])).toEqual([])
  })

  it('rejects when a message is refused, and keeps the earlier ones', async () => {
    using folder = temporaryFolder('batch')
    await using store = await openStore(folder.path, SMALL)
    const good = { topic: 'T', body: Buffer.from('good') }
    const bad = { topic: 'T', body: Buffer.from('bad'), tags: 'a\u0002b' }
    await expect(store.appendBatch([good, bad, good])).rejects.toBeInstanceOf(TypeError)
    expect((await store.append(good)).queueOffset).toBe(1)
  })

  it('that is refused while it waits for a segment fails alone', async () => {
    using folder = temporaryFolder('batch')
    await using store = await openStore(folder.path, SMALL)
    const long = { topic: 'T', body: Buffer.alloc(30_000) }
    const bad = { topic: 'T', body: Buffer.from('bad'), tags: 'a\u0002b' }
    const refused = store.appendBatch([long, long, long, bad, long, long, long])
    const later = store.append(long)
    await expect(refused).rejects.toBeInstanceOf(TypeError)
    const { queueOffset } = await later
    expect(queueOffset).toBeLessThanOrEqual(3)
    expect(store.range('T').maxOffset).toBe(queueOffset + 1)
  })

  it('resolves in sync mode when its last message is flushed', async () => {
    using folder = temporaryFolder('batch')
    await using store = await openStore(folder.path, { ...SMALL, flush: 'sync' })
    const batch = Array.from({ length: 20 }, () => ({ topic: 'T', body: Buffer.alloc(1000) }))
    const results = await store.appendBatch(batch)
    expect(store.flushedOffset).toBeGreaterThan(results.at(-1)!.physicalOffset)
  })
})

describe('a read', () => {
  it('finds every message that was appended before, even if it is not built yet', async () => {
    using folder = temporaryFolder('read')
    await using store = await openStore(folder.path, SMALL)
    for (let round = 0; round < 100; round += 1) {
      const bodies = Array.from({ length: 1 + (round % 7) }, () => Buffer.from('x'))
      await store.appendBatch(bodies.map((body) => ({ topic: `T${round}`, body })))
      const { messages } = await store.read(`T${round}`, 0, 0)
      expect(messages).toHaveLength(bodies.length)
    }
  })
})
