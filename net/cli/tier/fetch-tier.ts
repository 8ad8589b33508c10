/** `agena store tier fetch`. */
import { resolve } from 'node:path'
import { StoreError } from '../../../engine/base/errors.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { endOf, type Manifest } from '../../../engine/tier/manifest.ts'
import { restoreLatest } from '../../../workers/tier/restore.ts'
import { logFoldersOf } from '../log-folder-arguments.ts'
import { shardCountIn } from '../shards/shard-directories.ts'
import type { FoundTier, TierArguments, TierOutput } from './found-tier.ts'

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
