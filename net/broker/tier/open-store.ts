/** Opens a broker's store. With a tier, one that may lead first restores an empty disk. */
import { resolve } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { ThreadedStore, type ThreadedStoreOptions } from '../../../workers/store/threaded-store.ts'
import { orClose } from '../../../workers/threads/or-close.ts'
import { restoreIfEmpty, startTier } from '../../../workers/tier/open-tier.ts'
import type { GuardRecord } from '../access/guard-record.ts'
import { byteCountText } from '../base/java-text.ts'
import type { BrokerSettings } from '../options/broker-settings.ts'
import { assertProtected } from '../options/guards.ts'
import { withRetention } from '../topics/library-store.ts'
import { savedBatchTopics } from '../topics/saved-batch-topics.ts'

/** A single letter is a drive of Windows. */
const SCHEME = /^[a-z][\w+.-]+:/i

/** Brokers and shards can share a prefix. The replicas of one broker share its name and tier. */
export function tierOfBroker(tier: string, brokerName: string): string {
  if (tier === '') return ''
  // The program may change its directory before a thread opens the folder.
  return SCHEME.test(tier) ? `${tier.replace(/\/+$/, '')}/${brokerName}` : resolve(tier, brokerName)
}

/**
 * @throws {StoreError} as {@link ThreadedStore.open}; why a master cannot claim its tier
 * @throws {BrokerOptionError} `BROKER_UNPROTECTED`
 */
export async function openBrokerStore(
  settings: Pick<BrokerSettings, 'live' | 'load'>,
  extras: ThreadedStoreOptions & { readonly logger: Logger },
  isOwnerReady: () => boolean,
  guards: Pick<GuardRecord, 'check'>,
): Promise<ThreadedStore> {
  const config = settings.live
  const { storeDirectory: directory } = config
  const tier = tierOfBroker(config.store.tier ?? '', config.brokerName)
  const role = config.brokerRole === 'SLAVE' ? 'replica' : 'owner'
  if (role === 'owner' || config.enableControllerMode) {
    await restoreIfEmpty(directory, { ...config.store, ...extras, tier }, role)
  }
  // A restore brings saved settings, and retention must not begin without them.
  await settings.load()
  guards.check()
  assertProtected(config)
  const options = { ...withRetention(config, extras.logger), ...extras, tier }
  const batchTopics = savedBatchTopics(storeLayout(directory).config)
  const store = await ThreadedStore.open(directory, options, batchTopics, false, isOwnerReady)
  if (config.enableLmq) await orClose(store, () => store.openLightQueues())
  await startTier(store, role)
  extras.logger.info(`the data is in ${resolve(directory)}; ${growthText(store)}`)
  return store
}

function growthText({ config, log }: ThreadedStore): string {
  const size = byteCountText(log.segments.segmentBytes)
  return config.fileAccess === 'native'
    ? `its log reserves ${size} of disk space at a time`
    : `its log grows in files of ${size}`
}
