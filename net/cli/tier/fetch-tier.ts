/** `agena store tier fetch`. */
import { join, resolve } from 'node:path'
import { StoreError } from '../../../engine/base/errors.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { withStoreCode } from '../../../engine/file/system-failure.ts'
import { endOf, type Manifest, sealedEndOf } from '../../../engine/tier/manifest.ts'
import { type RestoredRange, restoreLatest, restoreStore } from '../../../workers/tier/restore.ts'
import { type Loss, salvageStore } from '../../../workers/tier/salvage.ts'
import { logFoldersOf } from '../log-folder-arguments.ts'
import { shardCountIn } from '../shards/shard-directories.ts'
import { TransferError } from '../transfer/transfer-error.ts'
import type { FoundTier, TierArguments, TierOutput } from './found-tier.ts'

export type LogPlace = { readonly offset: number } | { readonly timestampMs: number }

export interface FetchArguments extends TierArguments {
  readonly detach?: boolean
  readonly from?: LogPlace
  readonly to?: LogPlace
  readonly salvage?: boolean
  readonly log?: string
}

export async function fetchTier(
  { download, location, manifest: whole, objects }: FoundTier,
  directory: string,
  options: FetchArguments,
): Promise<TierOutput> {
  const { detach: isDetached = false, from = { offset: 0 }, to, log } = options
  const manifest = to === undefined ? whole : endingBefore(whole, offsetOf(to, whole))
  const earliest = Math.max(offsetOf(from, whole), whole.history.startOffset)
  if (to !== undefined && endOf(manifest) <= earliest) {
    const message = `the tier has no whole segment between --from and --to: see "tier list"`
    throw new TransferError('TRANSFER_TIER_UNKNOWN', message)
  }
  if (join(resolve(directory), '/').startsWith(join(resolve(location), '/'))) {
    throw new StoreError('STORE_DIRECTORY_UNUSABLE', `${directory} is inside the tier`)
  }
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
  const run = options.salvage ? salvageStore : options.at || to ? restoreStore : restoreLatest
  const fetched: RestoredRange & { losses?: Loss[] } = await download('fetch', (onProgress) =>
    run({ objects, manifest, layout, detachedFrom, onProgress }),
  ).catch((error: unknown) => {
    throw withStoreCode(error, 'fetch the tier into', layout.root)
  })
  const { startOffset, endOffset, losses = [] } = fetched
  const result = `${directory} has the log from offset ${startOffset} to ${endOffset}`
  const advice = isDetached
    ? 'Start it without a tier, or with a new prefix: that builds its queues and its index.'
    : `It continues ${location}: start it with the same tier and broker name.`
  const lines = [...losses.map(({ key, effect }) => `without ${key}: ${effect}`), result, advice]
  return { json: { location, directory, isDetached, ...fetched }, text: `${lines.join('\n')}\n` }
}

/** Without the segment that has an offset, and all later ones. */
function endingBefore(manifest: Manifest, offset: number): Manifest {
  const { history } = manifest
  const segments = history.segments.filter(({ endOffset }) => endOffset <= offset)
  const endOffset = sealedEndOf({ ...history, segments })
  const deletions = history.deletions.filter(([, untilOffset]) => untilOffset <= endOffset)
  return { ...manifest, history: { ...history, segments, deletions }, tail: [] }
}

function offsetOf(place: LogPlace, manifest: Manifest): number {
  if ('offset' in place) return place.offset
  const first = manifest.history.segments.find(({ maxMs }) => maxMs >= place.timestampMs)
  return first?.startOffset ?? endOf(manifest)
}
