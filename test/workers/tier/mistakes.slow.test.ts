/** Goal: a trial, a forgotten setting, a wrong clock, a lost object or an outage loses nothing. */

import { execFile } from 'node:child_process'
import {
  cpSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { promisify } from 'node:util'
import { describe, expect, test } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { FORMAT_KEY, manifestKey, objectsOf, pieceKey } from '../../../engine/tier/manifest.ts'
import { type LogStoreOptions, openStore } from '../../../workers/index.ts'
import { FolderStore } from '../../../workers/tier/objects/folder-store.ts'
import { verifyTier } from '../../../workers/tier/verify-tier.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../helpers/unpack-folder.ts'
import { until } from '../../helpers/until.ts'
import { FIXTURE, LIBRARY } from '../../net/standalone/released-streams/fixture.ts'
import {
  evicted,
  newestManifest,
  numbered,
  numbers,
  numbersOf,
  SEGMENT_BYTES,
  tieredPlace,
} from './tiered-store.ts'

const LOG = { topic: 'log' }
const LIBRARY_URL = new URL('../../../workers/index.js', import.meta.url).href
const DAY_MS = 86_400_000
const later = (days: number) => ({ expire: true, clock: () => Date.now() + days * DAY_MS })

async function filled(options: LogStoreOptions = {}) {
  const place = tieredPlace()
  await using store = await place.open(options)
  await store.appendBatch(numbered('log', 0, 100))
  if (options.tierLocalBytesMax !== 0) await evicted(store)
  return place
}

function logged() {
  const lines: string[] = []
  const note = (line: string) => void lines.push(line)
  return { lines, logger: { ...silentLogger, warn: note, error: note } }
}

const pathsIn = (folder: string) =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name))
const timesIn = (folder: string) => pathsIn(folder).map((path) => [path, statSync(path).mtimeMs])

describe('the retention', () => {
  test('is kept by a restore without the setting, and shortened only by the setting', async () => {
    using place = await filled({ tierReservedMs: 365 * DAY_MS })
    const { lines, logger } = logged()
    {
      await using store = await place.open({ ...later(100), logger }, 'restored')
      await store.upload()
      await store.upload()
      expect(store.tier!.startOffset).toBe(0)
      expect(lines.join()).toContain('keeps segments for 8760 hours')
    }
    await using store = await place.open({ ...later(100), tierReservedMs: 90 * DAY_MS }, 'restored')
    await until(() => store.tier!.segmentCount === 0)
  })

  test('of format 1 is unknown to a restored store, which therefore keeps everything', async () => {
    using folder = temporaryFolder('released-tier')
    await unpackFolder(join(FIXTURE, 'library-stopped'), folder.path)
    const tier = join(folder.path, 'tier')
    cpSync(tier, `${tier}-2`, { recursive: true })
    await (await openStore(join(folder.path, 'new'), { ...LIBRARY, tier: `${tier}-2` })).close()
    await (await openStore(join(folder.path, 'store'), { ...LIBRARY, tier })).close()
    const days = [`${tier}-2`, tier].map(
      (one) => newestManifest(one).times!.tierReservedMs / DAY_MS,
    )
    expect(days).toEqual([36_500, 90])
    // That release rejects any other format, before it changes something.
    expect(JSON.parse(readFileSync(join(tier, FORMAT_KEY), 'utf8')).format).toBe(2)
  })

  test("follows the tier's clock where that of the host is ahead", async () => {
    using place = await filled()
    const ahead = join(place.path, 'ahead.cjs')
    writeFileSync(ahead, `const { now } = Date; Date.now = () => now() + ${100 * DAY_MS}`)
    const options = JSON.stringify({ ...place.options, expire: true })
    const program = `
      const { openStore } = await import(${JSON.stringify(LIBRARY_URL)})
      const store = await openStore(${JSON.stringify(place.root)}, ${options})
      for (const _ of [1, 2]) await store.upload()
      await store.close()`
    writeFileSync(join(place.path, 'program.mjs'), program)
    await promisify(execFile)(process.execPath, [
      '--require',
      ahead,
      join(place.path, 'program.mjs'),
    ])
    expect(place.manifest()).toMatchObject({ writer: { term: 2 }, history: { startOffset: 0 } })
  })

  test('leaves the objects for the grace period, by the clock of the tier', async () => {
    using place = await filled({ tierGraceMs: DAY_MS })
    const expiring = { ...later(100), tierGraceMs: undefined }
    {
      await using store = await place.open(expiring)
      await until(() => store.tier!.segmentCount === 0)
    }
    await (await place.open(expiring)).close()
    expect(place.objects('log')).toHaveLength(6)
    const past = new Date(Date.now() - 2 * DAY_MS)
    for (const path of pathsIn(place.tier)) utimesSync(path, past, past)
    await using _store = await place.open(expiring)
    await until(() => place.objects('log').length === 0)
  })
})

describe('a trial', () => {
  test.each(['restore', 'backup'])('of a %s changes nothing, beside the original', async (kind) => {
    using place = await filled()
    {
      await using original = await place.open()
      if (kind === 'backup') await original.backup(join(place.path, 'trial'))
      await using trial = await place.open({ tierReadOnly: true }, 'trial')
      await trial.appendBatch(numbered('log', 500, 540))
      await original.appendBatch(numbered('log', 100, 150))
      await original.upload()
      await expect(trial.upload()).rejects.toMatchObject({ code: 'STORE_TIER_FENCED' })
    }
    const before = timesIn(place.tier)
    {
      await using trial = await place.open({ tierReadOnly: true, ...later(100) }, 'trial')
      expect(await numbersOf(trial.scan(LOG))).toEqual([...numbers(0, 100), ...numbers(500, 540)])
      expect(trial.tier).toMatchObject({ isWriter: false, problem: undefined })
    }
    expect(timesIn(place.tier)).toEqual(before)
    await using original = await place.open()
    expect(await numbersOf(original.scan(LOG))).toEqual(numbers(0, 150))
  })

  test('without a tier does not start empty, and a first start says that it does', async () => {
    using place = tieredPlace()
    await expect(place.open({ tierReadOnly: true })).rejects.toMatchObject({
      code: 'STORE_LOG_MISSING',
    })
    const { lines, logger } = logged()
    for (const _ of [1, 2]) await (await place.open({ logger })).close()
    expect(lines).toEqual([expect.stringMatching(/starts empty, with a new tier.*move both away/)])
  })
})

describe('a wrong takeover', () => {
  test.each([10, 100])('with %i messages is not undone by mixing two logs', async (count) => {
    using place = await filled()
    const options = { tierGraceMs: DAY_MS, tierTakeOver: true }
    {
      await using original = await place.open(options)
      await original.backup(join(place.path, 'backup'))
      await original.appendBatch(numbered('log', 100, 160))
      await evicted(original)
    }
    {
      await using backup = await place.open(options, 'backup')
      await backup.appendBatch(numbered('log', 500, 500 + count))
    }
    await expect(place.open(options)).rejects.toThrow(/has replaced history.*fetch --at/)
  })
})

describe('a lost object', () => {
  test.each([['log/', 'queues/', 'tail/', 'tables/'], ['queues/'], ['manifest']])(
    'in %s is uploaded again by a running store',
    async (...prefixes) => {
      using place = await filled({ tierLocalBytesMax: 0 })
      {
        await using store = await place.open({ tierLocalBytesMax: 0, tierIntervalMs: 10 })
        await store.upload()
        const manifest = place.manifest()
        const keys = [FORMAT_KEY, manifestKey(manifest.number), ...objectsOf(manifest).keys()]
        for (const key of keys.filter((one) => prefixes.some((prefix) => one.startsWith(prefix)))) {
          rmSync(join(place.tier, key))
        }
        const isWhole = async () => {
          const { faults, failure } = await verifyTier(new FolderStore(place.tier))
          return faults.length === 0 && failure === undefined
        }
        await until(isWhole)
      }
      place.loseDisk()
      await using store = await place.open()
      expect(await numbersOf(store.scan(LOG))).toEqual(numbers(0, 100))
      expect(await numbersOf(store.scan({ ...LOG, from: 50 }))).toEqual(numbers(50, 100))
    },
  )

  test('keeps its segment on the disk at a start', async () => {
    using place = await filled({ tierLocalBytesMax: 0 })
    rmSync(join(place.tier, pieceKey('log', place.manifest().history.segments[0]!)))
    await using store = await place.open()
    await evicted(store)
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(0, 100))
  })

  test('of old history is reported, and blocks neither later reads nor expiry', async () => {
    using place = await filled()
    for (const segment of place.manifest().history.segments.slice(0, 4)) {
      for (const folder of ['log', 'queues'] as const)
        rmSync(join(place.tier, pieceKey(folder, segment)))
    }
    await using store = await place.open()
    expect(store.tier!.problem?.message).toMatch(/has lost log\/0{20}\.\S+ and 7 more/)
    await expect(numbersOf(store.scan(LOG))).rejects.toMatchObject({ code: 'STORE_TIER_CORRUPT' })
    expect(await numbersOf(store.scan({ ...LOG, from: 64 }))).toEqual(numbers(64, 100))
    await store.trim({ before: 5 * SEGMENT_BYTES })
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(80, 100))
  })
})

describe('a stop while the tier is away', () => {
  test('goes on until it is back', async () => {
    using place = await filled()
    const store = await place.open({ tierTimeoutMs: 60_000 })
    const mount = place.unmount()
    await store.appendBatch(numbered('log', 100, 110))
    const closed = store.close()
    const { failedUploadCount } = store.tier!
    await until(() => store.tier!.failedUploadCount > failedUploadCount + 2)
    mount()
    await closed
    await using restored = await place.open({}, 'restored')
    expect(await numbersOf(restored.scan(LOG))).toEqual(numbers(0, 110))
  })

  test('fails, also without new messages, and closes the store anyway', async () => {
    using place = await filled()
    for (const count of [0, 10]) {
      const store = await place.open({ tierTimeoutMs: 200, tierIntervalMs: 10 })
      await store.upload()
      const mount = place.unmount()
      await until(() => store.tier!.problem?.code === 'STORE_TIER_CORRUPT')
      if (count > 0) await store.appendBatch(numbered('log', 100, 100 + count))
      const said = await store.close().then(() => '', String)
      expect(said).toMatch(count > 0 ? /the tier lacks \d+ bytes/ : /lacks some .* is empty/)
      mount()
    }
    await using store = await place.open()
    expect(await numbersOf(store.scan(LOG))).toEqual(numbers(0, 110))
  })
})
