/**
 * Goal: whatever happens to a request, and whenever a second broker starts, every state of the
 * grace period is a whole store. The writer completes the tier in the end, and no garbage stays.
 * Method: the same uploads and deletions again and again, with a fault at each request in turn. A
 * seed draws the rest: the second broker and its start, a kill, the grace period, a tier of format
 * 1, and the order of all requests. `AGENA_SEED` and `AGENA_RUNS` choose other and more seeds.
 */
// oxlint-disable vitest/no-standalone-expect -- the methods run inside the tests
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { segmentPath, storeLayout } from '../../../engine/file/store-layout.ts'
import { BuiltCounts } from '../../../engine/queue/built-counts.ts'
import { parseStoreOptions } from '../../../engine/store/store-options.ts'
import { manifestCopyPath } from '../../../engine/store/tier-mark.ts'
import {
  decodeManifest,
  encodeManifest,
  endOf,
  FORMAT_KEY,
  MANIFEST_FOLDER,
  type Manifest,
  manifestKey,
  objectsOf,
  tablesKey,
} from '../../../engine/tier/manifest.ts'
import { unpackTables } from '../../../engine/tier/saved-tables.ts'
import { openStore } from '../../../workers/index.ts'
import type { ObjectStore } from '../../../workers/tier/object-store.ts'
import { restoreStore } from '../../../workers/tier/restore.ts'
import { SharedManifest } from '../../../workers/tier/shared-manifest.ts'
import { piecesOf } from '../../../workers/tier/tier-contents.ts'
import { Uploader } from '../../../workers/tier/uploader.ts'
import { firstSeed } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { FAULTS, type Fault, PLANTED, SimulatedBucket } from './simulated-bucket.ts'
import { numbered, numbers, numbersOf, SEGMENT_BYTES, SIZES } from './tiered-store.ts'

const RUN_COUNT = Number(process.env['AGENA_RUNS'] ?? 1)
const DROPPED_COUNT = 16
const files = nodeFileSystem()
const folder = temporaryFolder('interrupted')

/** A closed store, its messages, and the end of its log after each batch. */
interface Broker {
  readonly root: string
  readonly messages: number[]
  readonly ends: number[]
  readonly log: Buffer
}
let first: Broker
/** One has all of the first's log and more; the other has other messages after a while. */
let seconds: Broker[]

async function grown(name: string, from: Broker | undefined, ...batches: [number, number][]) {
  const root = join(folder.path, name)
  if (from !== undefined) cpSync(from.root, root, { recursive: true })
  const ends: number[] = []
  {
    await using store = await openStore(root, SIZES)
    for (const batch of batches) {
      await store.appendBatch(numbered('log', ...batch))
      ends.push(store.writtenOffset)
    }
  }
  mkdirSync(storeLayout(root).config, { recursive: true })
  const starts = numbers(0, Math.ceil(ends.at(-1)! / SEGMENT_BYTES)).map((at) => at * SEGMENT_BYTES)
  return {
    root,
    messages: [...(from?.messages ?? []), ...batches.flatMap((batch) => numbers(...batch))],
    ends: name === 'first' ? [...from!.ends, ...ends] : ends,
    log: Buffer.concat(starts.map((at) => readFileSync(segmentPath(join(root, 'commitlog'), at)))),
  }
}

beforeAll(async () => {
  const common = await grown('common', undefined, [0, 3], [3, 35])
  first = await grown('first', common, [35, 40])
  seconds = [await grown('twin', first, [40, 52]), await grown('fork', common, [900, 920])]
})
afterAll(() => folder[Symbol.dispose]())

async function round(uploader: Uploader, { root }: Broker, epoch: number, ends: [number, number]) {
  const [endOffset, localEnd] = ends
  await uploader.claim(epoch, { startOffset: 0, endOffset: localEnd })
  await uploader.sweep()
  // A store that starts again has more than its last round has uploaded.
  const end = Math.max(endOffset, uploader.view().endOffset)
  for (const name of ['delayOffset', 'topics'])
    writeFileSync(join(root, `config/${name}.json`), `${end}`)
  uploader.takeProgress()
  const moment = {
    takenMs: 0,
    localOffset: 0,
    neededOffset: 0,
    isReplicated: false,
    endOffset: end,
  }
  uploader.takeDecisions({ ...moment, lastRecordOffset: -1, spentOffsets: new Map() })
  while (uploader.view().safeOffset + SEGMENT_BYTES <= end) await uploader.putSegment()
  await uploader.putTail()
  if (end === localEnd) await uploader.dropBefore(SEGMENT_BYTES)
}

class Run {
  readonly bucket: SimulatedBucket
  readonly #random: SeededRandom
  readonly #graceMs: number
  readonly #second: Broker
  /** Each manifest that has been the newest, and since when. */
  readonly #states: { readonly manifest: Manifest; readonly sinceMs: number }[] = []
  readonly #uploaders: Uploader[] = []

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
    this.bucket = new SimulatedBucket(this.#random, () => this.#expectWhole())
    this.#graceMs = this.#random.pick([0, 0, 40])
    this.#second = this.#random.pick(seconds)
    for (const { root } of [first, ...seconds])
      rmSync(manifestCopyPath(storeLayout(root)), { force: true })
  }

  async run(fault: Fault | undefined, faultAt: number, secondAt: number): Promise<void> {
    const { bucket } = this
    const epochs = this.#random.pick([
      [0, 0],
      [1, 2],
    ])
    if (this.#random.below(3) === 0) await this.#beginInFormat1(epochs[0]!)
    const ends = [Promise.allSettled([this.#start(first, epochs[0]!)])]
    await bucket.serveAll((number) => {
      if (number === secondAt)
        ends.push(Promise.allSettled([this.#start(this.#second, epochs[1]!)]))
      return number === faultAt ? fault : undefined
    })
    for (const uploader of this.#uploaders) uploader.stop()
    for (const [end] of await Promise.all(ends)) if (end.status === 'rejected') throw end.reason
  }

  /** The last writer has uploaded everything, and deletes all else after the grace period. */
  async expectComplete(): Promise<void> {
    const { manifest } = this.#states.at(-1)!
    const writer = this.#writerOf(manifest)
    const endOffset = writer.ends.at(-1)!
    expect([endOf(manifest), manifest.history.startOffset]).toEqual([endOffset, SEGMENT_BYTES])
    const objects = this.bucket.direct()
    const uploader = this.#uploader(objects, writer, 0)
    await uploader.claim(manifest.writer.epoch, { startOffset: 0, endOffset })
    await uploader.sweep()
    await uploader.release()
    const last = (await new SharedManifest(objects).load())!
    const named = [FORMAT_KEY, manifestKey(last.number), ...objectsOf(last).keys()]
    expect([...this.bucket.stored.keys()].sort()).toEqual(named.sort())
    if (this.#random.below(16) > 0) return
    using target = temporaryFolder('restored')
    await restoreStore({
      objects,
      manifest: last,
      layout: storeLayout(target.path),
      detachedFrom: 0,
    })
    await using store = await openStore(target.path, SIZES)
    expect(await numbersOf(store.scan({ topic: 'log' }))).toEqual(
      writer.messages.slice(DROPPED_COUNT),
    )
  }

  async #beginInFormat1(epoch: number): Promise<void> {
    const { stored } = this.bucket
    const uploader = this.#uploader(this.bucket.direct(), first)
    await round(uploader, first, epoch, [first.ends[0]!, first.ends.at(-1)!])
    await uploader.release()
    const { number: _, serial: __, times: ___, ...old } = this.#newest()!
    for (const key of stored.keys()) if (key.startsWith(MANIFEST_FOLDER)) stored.delete(key)
    const bytes = encodeManifest({ ...old, format: 1 } as Manifest)
    stored.set(FORMAT_KEY, { bytes, modifiedMs: 0 })
    writeFileSync(manifestCopyPath(storeLayout(first.root)), bytes)
  }

  /** It repeats what fails, as a broker does, until the tier is another one's. */
  #start(broker: Broker, epoch: number): Promise<void> {
    return this.bucket.start(async (connect) => {
      let uploader = this.#uploader(connect(), broker)
      let rejectedCount = 0
      for (let at = 0; at < broker.ends.length;) {
        try {
          await round(uploader, broker, epoch, [broker.ends[at]!, broker.ends.at(-1)!])
          at += 1
        } catch (error) {
          const isRejected = /TIER_(FENCED|FOREIGN)/.test(systemErrorCode(error) ?? '')
          // Its successor may have deleted what it reads.
          const isDeposed = this.#writerOf(this.#newest()) !== broker
          const isGone = isDeposed && systemErrorCode(error) === 'STORE_TIER_CORRUPT'
          if (error !== PLANTED && !isRejected && !isGone) throw error
          if (error !== PLANTED && (rejectedCount += 1) > (isDeposed ? 2 : 10)) return
          if (error === PLANTED && this.#random.below(2) === 0)
            uploader = this.#uploader(connect(), broker)
        }
      }
    })
  }

  #uploader(objects: ObjectStore, { root }: Broker, tierGraceMs = this.#graceMs): Uploader {
    const config = parseStoreOptions({
      consumeQueueFileBytes: SIZES.consumeQueueFileBytes,
      tierGraceMs,
    })
    const shared = { counts: new BuiltCounts().buffer, rate: new BigInt64Array(1) }
    const setup = { layout: storeLayout(root), config, segmentBytes: SEGMENT_BYTES, ...shared }
    this.#uploaders.push(new Uploader(objects, files, setup))
    return this.#uploaders.at(-1)!
  }

  #writerOf(manifest: Manifest | undefined): Broker {
    return manifest?.writer.place.endsWith('first') === false ? this.#second : first
  }

  #newest(): Manifest | undefined {
    const { stored } = this.bucket
    const old = stored.get(FORMAT_KEY) && decodeManifest(stored.get(FORMAT_KEY)!.bytes)
    if (old?.format === 1) return old
    const key = [...stored.keys()]
      .filter((one) => one.startsWith(MANIFEST_FOLDER))
      .sort()
      .at(-1)
    return key === undefined ? undefined : decodeManifest(gunzipSync(stored.get(key)!.bytes))
  }

  #expectWhole(): void {
    const { stored, served } = this.bucket
    const [states, newest] = [this.#states, this.#newest()]
    const known = states.at(-1)?.manifest
    if (newest === undefined) return expect(known).toBeUndefined()
    if (newest.number === known?.number) expect(newest.writer).toEqual(known.writer)
    else states.push({ manifest: newest, sinceMs: served.length })
    expect(newest.number).toBeGreaterThanOrEqual(known?.number ?? 0)
    for (const [at, { manifest }] of states.entries()) {
      if ((states[at + 1]?.sinceMs ?? Infinity) <= served.length - this.#graceMs + 1) continue
      const own = manifest.number > 0 ? [manifestKey(manifest.number)] : []
      expect([...own, ...objectsOf(manifest).keys()].filter((key) => !stored.has(key))).toEqual([])
    }
    const { log } = this.#writerOf(newest)
    const isWrong = ({ key, startOffset, endOffset }: ReturnType<typeof piecesOf>[number]) =>
      !stored.get(key)!.bytes.equals(log.subarray(startOffset, endOffset))
    expect(piecesOf(newest).filter(isWrong)).toEqual([])
    const saved = (kind: 'decisions' | 'progress', name: string): number => {
      const key = newest[kind] && tablesKey(kind, newest[kind])
      return Number(key ? unpackTables(key, stored.get(key)!.bytes).get(`config/${name}.json`) : 0)
    }
    expect(saved('decisions', 'topics')).toBeGreaterThanOrEqual(endOf(newest))
    expect(saved('progress', 'delayOffset')).toBeLessThanOrEqual(endOf(newest))
  }
}

async function runSeed(seed: number, ...plan: Parameters<Run['run']>): Promise<boolean[]> {
  const run = new Run(seed)
  try {
    await run.run(...plan)
    await run.expectComplete()
  } catch (cause) {
    throw new Error(`AGENA_SEED=${firstSeed()}: the run ${seed} with ${plan.join()}`, { cause })
  }
  return run.bucket.served
}

const options = { timeout: 120_000 * RUN_COUNT }

test.each(FAULTS)('the bucket %s any request', options, async (fault) => {
  const random = new SeededRandom()
  let count = 0
  for (let pass = 0; pass < RUN_COUNT; pass += 1) {
    const [seed, secondAt] = [random.below(2 ** 30), 10 + random.below(60)]
    for (const [at, isWrite] of (await runSeed(seed, undefined, -1, secondAt)).entries()) {
      // A read has no effect that could come late, or twice.
      if (!isWrite && fault !== 'fails') continue
      await runSeed(seed, fault, at, secondAt)
      count += 1
    }
  }
  expect(count).toBeGreaterThan(15)
})

test('a second broker starts at any request', options, async () => {
  const random = new SeededRandom()
  const { length } = await runSeed(0, undefined, -1, -1)
  for (const at of numbers(0, length * RUN_COUNT)) {
    await runSeed(random.below(2 ** 30), random.pick(FAULTS), random.below(length), at % length)
  }
  expect(length).toBeGreaterThan(50)
})
