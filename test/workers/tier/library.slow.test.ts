import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { openStore } from '../../../workers/index.ts'
import { until } from '../../helpers/until.ts'
import {
  evicted,
  numbered,
  numbers,
  numbersOf,
  SEGMENT_BYTES,
  SIZES,
  tieredPlace,
} from './tiered-store.ts'

const LOG = { topic: 'log' }
const DAY_MS = 86_400_000
const coded = (code: string) => ({ code: `STORE_${code}` })

async function filled(count = 100) {
  const place = tieredPlace()
  await using store = await place.open()
  await store.appendBatch(numbered('log', 0, count))
  await evicted(store)
  return place
}

function flipByte(path: string, at: number): () => void {
  const bytes = readFileSync(path)
  writeFileSync(path, bytes.with(at, bytes.at(at)! ^ 1))
  return () => writeFileSync(path, bytes)
}

describe('history', () => {
  test('is uploaded byte for byte', async () => {
    using place = tieredPlace()
    await using store = await place.open({ tierLocalBytesMax: 0 })
    await store.appendBatch(numbered('log', 0, 40))
    await store.upload()
    expect(place.objects('log')).toHaveLength(2)
    for (const name of place.objects('log')) {
      const local = readFileSync(join(place.root, 'commitlog', name.split('.')[0]!))
      expect(readFileSync(join(place.tier, 'log', name))).toEqual(local)
    }
    expect(store.tier).toMatchObject({ lagBytes: 0, localOffset: 0, problem: undefined })
  })

  test('is read in both directions, without local segments or queue files', async () => {
    using place = await filled()
    await using store = await place.open()
    await until(() => readdirSync(join(place.root, 'consumequeue/log/0')).length <= 2)
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(0, 100))
    expect(await numbersOf(store.scan({}))).toEqual(numbers(0, 100))
    expect(await numbersOf(store.scan({ ...LOG, reverse: true }))).toEqual(
      numbers(0, 100).reverse(),
    )
    expect(await numbersOf(store.scan({ ...LOG, from: 37, to: 99 }))).toEqual(numbers(37, 99))
    expect(store.tier!.downloadedBytes).toBe(6 * SEGMENT_BYTES)
  })

  test('has records that are larger than the cache', async () => {
    using place = tieredPlace()
    await using store = await place.open({ segmentBytes: 5_000_000, tierCacheBytes: 2 ** 20 })
    const bodies = numbers(1, 7).map((one) => Buffer.alloc(one * 600_001, `body ${one}`))
    for (const body of bodies) await store.append({ ...LOG, body })
    await until(() => store.tier!.localOffset === 15_000_000)
    const found: Buffer[] = []
    for await (const { body } of store.scan(LOG)) found.push(body)
    expect(Buffer.concat(found).equals(Buffer.concat(bodies))).toBe(true)
  })

  test('begins with what a store has when it gets its tier', async () => {
    using place = tieredPlace()
    {
      await using store = await openStore(place.root, SIZES)
      await store.appendBatch([...numbered('idle', 0, 5), ...numbered('log', 0, 100)])
      await store.trim({ before: SEGMENT_BYTES })
    }
    await (await place.open()).close()
    place.loseDisk()
    await using store = await place.open()
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(11, 100))
    expect(await store.append({ topic: 'idle', body: '' })).toMatchObject({ queueOffset: 5 })
  })

  test('expires by the retention of the tier, and only if the store expires anything', async () => {
    using place = await filled()
    const later = (days: number) => ({ clock: () => Date.now() + days * DAY_MS })
    for (const options of [later(91), { ...later(89), expire: true }]) {
      await using store = await place.open(options)
      await store.upload()
      expect(store.tier!.startOffset).toBe(0)
    }
    await using store = await place.open({ ...later(91), expire: true })
    await until(() => place.objects('log').length + place.objects('queues').length === 0)
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(96, 100))
  })

  test('is trimmed, except for the messages of other queues', async () => {
    using place = tieredPlace()
    await using store = await place.open()
    await store.appendBatch([...numbered('log', 0, 40), ...numbered('idle', 0, 1)])
    await store.appendBatch(numbered('log', 40, 100))
    await evicted(store)
    expect(await store.trim({ ...LOG, before: 20 })).toBe(16)
    expect(await store.trim({ ...LOG, before: 70 })).toBe(32)
    expect(await numbersOf(store.scan({ topic: 'idle' }))).toEqual([0])
    expect(await store.trim({ before: 5 * SEGMENT_BYTES })).toBe(5 * SEGMENT_BYTES)
    await until(() => place.objects('log').length === 1)
    await expect(store.truncate({ ...LOG, from: 99 })).rejects.toMatchObject(
      coded('TRUNCATION_REJECTED'),
    )
  })

  test.each([
    ['log', 500, 'RECORD_CORRUPT'],
    ['queues', 19, 'TIER_CORRUPT'],
    ['queues', -20, 'TIER_CORRUPT'],
  ])('reports a changed byte in %s at %i', async (folder, at, code) => {
    using place = await filled()
    flipByte(join(place.tier, folder, place.objects(folder)[0]!), at)
    await using store = await place.open()
    await expect(numbersOf(store.scan(LOG))).rejects.toMatchObject(coded(code))
    expect(await numbersOf(store.scan({ ...LOG, from: 16 }))).toEqual(numbers(16, 100))
  })

  test('of a quiet store has few pieces in its tail', async () => {
    using place = tieredPlace()
    await using store = await place.open()
    for (const number of numbers(0, 63)) {
      await store.append({ ...LOG, body: String(number) })
      await store.upload()
      expect(place.manifest().tail.length).toBeLessThanOrEqual(6)
    }
    const before = place.manifest()
    await store.upload()
    expect(place.manifest()).toEqual(before)
  })
})

describe('a lost disk', () => {
  test('cannot take a tier inside the store with it', async () => {
    using place = tieredPlace()
    const tier = join(place.root, 'archive')
    await expect(place.open({ tier })).rejects.toMatchObject(coded('OPTION_INVALID'))
    expect(existsSync(place.root)).toBe(false)
  })

  test('comes back with messages and positions, again and again', async () => {
    using place = tieredPlace()
    for (const round of numbers(0, 4)) {
      const store = await place.open({ tierLocalBytesMax: round % 2 })
      expect(await numbersOf(store.scan(LOG))).toEqual(numbers(0, 40 * round))
      expect(store.position('reader')).toBe(round === 0 ? undefined : 7)
      if (round === 0) await store.commit([], { positions: { reader: 7 } })
      await store.appendBatch(numbered('log', 40 * round, 40 * round + 40))
      await store.close()
      place.loseDisk()
    }
  })

  test('comes back with whole streams, whose segments stay local', async () => {
    using place = tieredPlace()
    {
      await using store = await place.open()
      await store.appendBatch(numbered('log', 0, 100).map((one) => ({ ...one, stream: 'a' })))
    }
    place.loseDisk()
    await using store = await place.open()
    await store.upload()
    expect(await numbersOf(store.scan({ ...LOG, stream: 'a' }))).toEqual(numbers(0, 100))
    expect(store.tier!.localOffset).toBe(0)
  })

  test('says that its streams keep a segment which the tier has', async () => {
    using place = tieredPlace()
    await using store = await place.open()
    await store.appendBatch(numbered('log', 0, 50).map((one) => ({ ...one, stream: 'a' })))
    await store.close()
    await using limited = await place.open({ diskFreeBytesMin: 2 ** 40 })
    const append = () => limited.append(numbered('log', 0, 1)[0]!).then(() => '', String)
    await expect.poll(append).toContain('named streams need')
  })

  test('is not taken for a store while its restore is unfinished', async () => {
    using place = await filled()
    place.loseDisk()
    const repair = flipByte(join(place.tier, 'tail', place.objects('tail')[0]!), 200)
    await expect(place.open()).rejects.toMatchObject(coded('TIER_CORRUPT'))
    await expect(openStore(place.root)).rejects.toMatchObject(coded('LOG_MISSING'))
    repair()
    const foreignLog = join(place.path, 'other', 'commitlog')
    await (await openStore(join(place.path, 'other'), SIZES)).close()
    await expect(place.open({ logDirectories: [foreignLog] })).rejects.toMatchObject(
      coded('DIRECTORY_UNUSABLE'),
    )
    expect(readdirSync(foreignLog)).toEqual(['0'.repeat(20)])
    await using store = await place.open()
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(0, 100))
  })
})

describe('a tier that is away', () => {
  test('keeps all segments local, fails reads of history, and catches up', async () => {
    using place = await filled()
    await using store = await place.open()
    await store.upload()
    const mount = place.unmount()
    await store.appendBatch(numbered('log', 100, 200))
    await expect(store.upload()).rejects.toMatchObject({
      code: expect.stringMatching(/^STORE_TIER_/),
    })
    await expect(numbersOf(store.scan(LOG))).rejects.toMatchObject(coded('TIER_UNAVAILABLE'))
    expect(await numbersOf(store.scan({ ...LOG, from: 96 }))).toEqual(numbers(96, 200))
    expect(store.tier).toMatchObject({ localOffset: 6 * SEGMENT_BYTES, segmentCount: 6 })
    mount()
    await evicted(store)
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(0, 200))
    expect(store.tier!.problem).toBeUndefined()
  })

  test('is neither forgotten nor begun again by a start', async () => {
    using place = await filled()
    await expect(openStore(place.root)).rejects.toMatchObject(coded('LOG_MISSING'))
    const mount = place.unmount()
    await expect(place.open()).rejects.toMatchObject(coded('TIER_CORRUPT'))
    expect(existsSync(place.tier)).toBe(false)
    mount()
    rmSync(join(place.tier, 'manifests'), { recursive: true })
    await expect(place.open({}, 'new')).rejects.toMatchObject(coded('TIER_CORRUPT'))
    expect(place.objects('log')).toHaveLength(6)
  })
})

describe('a tier has one writer', () => {
  test('another store is rejected', async () => {
    using place = await filled()
    const before = place.manifest()
    {
      await using other = await openStore(join(place.path, 'other'), SIZES)
      await other.appendBatch(numbered('log', 0, 100))
    }
    await expect(place.open({ tierTakeOver: true }, 'other')).rejects.toMatchObject(
      coded('TIER_FOREIGN'),
    )
    expect(place.manifest()).toEqual(before)
  })

  test('so are an empty folder and a copy, beside the running original', async () => {
    using place = await filled()
    cpSync(place.root, join(place.path, 'copy'), { recursive: true })
    await using store = await place.open({ tierIntervalMs: undefined })
    const ends = await Promise.allSettled(['empty', 'copy'].map((name) => place.open({}, name)))
    expect(ends).toMatchObject(Array(2).fill({ reason: coded('TIER_FENCED') }))
    await expect(store.upload()).resolves.toBeUndefined()
  })

  test('so is the old disk after a restore, once that has new messages', async () => {
    using place = await filled()
    await (await place.open({}, 'trial')).close()
    await (await place.open()).close()
    {
      await using restored = await place.open({}, 'restored')
      await restored.appendBatch(numbered('log', 100, 101))
    }
    await expect(place.open()).rejects.toMatchObject(coded('TIER_FENCED'))
  })

  test('an old backup replaces newer messages only on request', async () => {
    using place = await filled()
    {
      await using store = await place.open()
      await store.backup(join(place.path, 'backup'))
      await store.appendBatch([...numbered('log', 900, 950), ...numbered('late', 0, 50)])
    }
    await expect(place.open({}, 'backup')).rejects.toMatchObject(coded('TIER_FOREIGN'))
    {
      const warnings: string[] = []
      const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
      await using store = await place.open({ tierTakeOver: true, logger }, 'backup')
      expect(warnings.join()).toContain('the tier differs from the local log')
      await store.appendBatch(numbered('log', 100, 150))
    }
    await using store = await place.open({}, 'restored')
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(0, 150))
    expect(await numbersOf(store.scan({ topic: 'late' }))).toEqual([])
    await until(() => place.objects('log').length === 9)
  })
})
