/** `agena store tier fetch`. */
import { resolve } from 'node:path'
import { describeError, StoreError } from '../../../engine/base/errors.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { withStoreCode } from '../../../engine/file/system-failure.ts'
import { endOf, keysOf, type Manifest } from '../../../engine/tier/manifest.ts'
import { type Restore, restoreStore } from '../../../workers/tier/restore.ts'
import { SharedManifest } from '../../../workers/tier/shared-manifest.ts'
import { logFoldersOf } from '../log-folder-arguments.ts'
import { shardCountIn } from '../shards/shard-directories.ts'
import type { FoundTier, TierArguments, TierOutput } from './found-tier.ts'

const ATTEMPT_COUNT_MAX = 5

export type LogPlace = { readonly offset: number } | { readonly timestampMs: number }

export interface FetchArguments extends TierArguments {
  readonly detach?: boolean
  readonly from?: LogPlace
  readonly log?: string
}

export async function fetchTier(
  { download, location, manifest, objects }: FoundTier,
  directory: string,
  { detach: isDetached = false, from = { offset: 0 }, log }: FetchArguments,
): Promise<TierOutput> {
  if ((await shardCountIn(directory)) > 0) {
    const message = `${directory} holds the stores of shards: name the folder of one, shard-N`
    throw new StoreError('STORE_DIRECTORY_UNUSABLE', message)
  }
  // The log's folders in the file of -c may belong to a running broker.
  const layout = storeLayout(
    resolve(directory),
    await logFoldersOf(log === undefined ? {} : { log }),
  )
  const detachedFrom = isDetached ? offsetOf(from, manifest) : undefined
  const range = await download('fetch', (onProgress) =>
    restoreLatest({ objects, manifest, layout, detachedFrom, onProgress }),
  )
  const result = `${directory} has the log from offset ${range.startOffset} to ${range.endOffset}`
  const advice = isDetached
    ? 'Start it without a tier: that builds its queues and its index.'
    : `It continues ${location}: start it with the same tier and broker name.`
  return { json: { location, directory, isDetached, ...range }, text: `${result}\n${advice}\n` }
}

function offsetOf(place: LogPlace, manifest: Manifest): number {
  if ('offset' in place) return place.offset
  const first = manifest.history.segments.find(({ maxMs }) => maxMs >= place.timestampMs)
  return first?.startOffset ?? endOf(manifest)
}

/** Begins again when it fails at an object that a running writer has deleted. */
async function restoreLatest(
  restore: Restore,
  attempt = 1,
): Promise<{ startOffset: number; endOffset: number }> {
  try {
    return { startOffset: await restoreStore(restore), endOffset: endOf(restore.manifest) }
  } catch (error) {
    const words = describeError(error)
      .split(/[\s:]+/)
      .map((word) => word.replaceAll('\\', '/'))
    const key = [...keysOf(restore.manifest)].find((one) =>
      words.some((word) => word.endsWith(one)),
    )
    if (key === undefined) throw withStoreCode(error, 'fetch the tier into', restore.layout.root)
    const manifest = await new SharedManifest(restore.objects).load()
    if (manifest === undefined || keysOf(manifest).has(key)) throw error
    if (attempt < ATTEMPT_COUNT_MAX) return restoreLatest({ ...restore, manifest }, attempt + 1)
    const advice = 'stop it, or leave out the expiring segments with --from'
    const message = `the writer keeps deleting objects before their download: ${advice}`
    throw new StoreError('STORE_TIER_UNAVAILABLE', message)
  }
}
