/** A store of the library with small segments, whose tier is a folder beside it. */
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { decodeManifest } from '../../../engine/tier/manifest.ts'
import { type LogStore, type LogStoreOptions, openStore } from '../../../workers/index.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until } from '../../helpers/until.ts'

export const SEGMENT_BYTES = 16_384
export const SIZES = {
  size: 'small',
  segmentBytes: SEGMENT_BYTES,
  consumeQueueFileBytes: 200,
  batchQueueFileBytes: 460,
  indexSlotCount: 8,
  indexEntryCount: 32,
  deleteSegmentIntervalMs: 0,
  diskMaxUsedPercent: 95,
} as const

export function newestManifest(tier: string) {
  const names = readdirSync(join(tier, 'manifests')).filter((name) => /^\d+$/.test(name))
  return decodeManifest(gunzipSync(readFileSync(join(tier, 'manifests', names.sort().at(-1)!))))!
}

export function tieredPlace() {
  const folder = temporaryFolder('tier')
  const [root, tier] = [join(folder.path, 'store'), join(folder.path, 'tier')]
  const options = { ...SIZES, tier, tierLocalBytesMax: 1, tierIntervalMs: 100, tierGraceMs: 0 }
  return {
    ...folder,
    root,
    tier,
    options,
    open: (more: LogStoreOptions = {}, name = 'store') =>
      openStore(join(folder.path, name), { ...options, ...more }),
    loseDisk: () => rmSync(root, { recursive: true }),
    manifest: () => newestManifest(tier),
    objects: (name: string) => readdirSync(join(tier, name)).filter((one) => !one.startsWith('.')),
    /** @returns a function that brings it back */
    unmount: () => {
      renameSync(tier, `${tier}-away`)
      return () => renameSync(`${tier}-away`, tier)
    },
  }
}

export const numbers = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, index) => from + index)

/** About 16 of them fill a segment. */
export const numbered = (topic: string, from: number, to: number) =>
  numbers(from, to).map((number) => ({
    topic,
    body: String(number).padEnd(900),
    keys: [`k${number}`],
  }))

export async function numbersOf(scan: AsyncIterable<{ body: Buffer }>): Promise<number[]> {
  const found: number[] = []
  for await (const { body } of scan) found.push(Number(body.toString()))
  return found
}

/** Resolves when only the unfinished segment is on the local disk. */
export async function evicted(store: LogStore): Promise<void> {
  await store.upload()
  await until(() => store.writtenOffset - store.tier!.localOffset <= SEGMENT_BYTES)
}
