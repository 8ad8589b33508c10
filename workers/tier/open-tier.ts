/** The steps of a start. The rest of this folder is loaded only by a store that has one. */
import type { Logger } from '../../engine/base/logger.ts'
import type { BuiltCounts } from '../../engine/queue/built-counts.ts'
import { orClose } from '../threads/or-close.ts'
import type { StoreListeners } from '../threads/store-listener.ts'
import type { ThreadedStoreOptions } from '../threads/threaded-store-options.ts'
import { type StoreTier, type TieredStore, type TierRole } from './store-tier.ts'

/** Gives a store its tier, if one is set. */
export async function openTier(
  store: TieredStore & { tier: StoreTier | undefined },
  listeners: StoreListeners,
  counts: BuiltCounts,
  logger: Logger,
): Promise<void> {
  if (store.config.tier === '') return
  const { Tier } = await import('./tier.ts')
  const tier = new Tier({ store, listeners, counts: counts.buffer, logger })
  store.tier = tier
  await tier.resume()
}

/** See `StoreTier.start`. Closes the store when that fails. */
export function startTier(store: TieredStore, role: TierRole): Promise<void> {
  return orClose(store, () => store.tier?.start(role))
}

/** Fills a folder without a store from the tier, if one is set and has a store. */
export async function restoreIfEmpty(
  directory: string,
  options: ThreadedStoreOptions,
  role: TierRole = 'owner',
): Promise<void> {
  if (!options.tier) return
  await (await import('./restore-at-start.ts')).restoreAtStart(directory, options, role)
}
