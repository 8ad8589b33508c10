/** Decides whether a start with an empty folder restores the tier's store, and does that. */
import { describeError, StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { type Logger, silentLogger } from '../../engine/base/logger.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { requestFileAccess } from '../../engine/file/file-access.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { storeLayout } from '../../engine/file/store-layout.ts'
import { withStoreCode } from '../../engine/file/system-failure.ts'
import { parseStoreOptions, STORE_DEFAULTS } from '../../engine/store/store-options.ts'
import { restoringPath } from '../../engine/store/tier-mark.ts'
import type { Manifest } from '../../engine/tier/manifest.ts'
import type { ThreadedStoreOptions } from '../threads/threaded-store-options.ts'
import { waitForLeaseExpiry } from './lease.ts'
import type { ObjectStore } from './object-store.ts'
import { openObjects } from './objects/open-objects.ts'
import { isRestorable, type Restore, restoreLatest } from './restore.ts'
import { SharedManifest } from './shared-manifest.ts'
import type { TierRole } from './store-tier.ts'

const REPORT_MS = 5_000

/**
 * @param role a `replica` may be elected. It copies from a master that runs, and otherwise
 * restores: an election in a group without disks must not find an empty log.
 * @throws {StoreError} `STORE_TIER_FENCED` for an owner while the writer runs; as `restoreStore`
 */
export async function restoreAtStart(
  directory: string,
  options: ThreadedStoreOptions,
  role: TierRole,
): Promise<void> {
  const { logger = silentLogger } = options
  const known = Object.entries(options).filter(([name]) => name in STORE_DEFAULTS)
  const config = parseStoreOptions(Object.fromEntries(known))
  const { tier } = config
  const layout = storeLayout(directory, config)
  requestFileAccess(config.fileAccess)
  const files = nodeFileSystem()
  const objects = openObjects(config, { retryMs: config.tierTimeoutMs })
  try {
    if (!isRestorable(files, layout)) return
    // A trial does not care whether the writer runs.
    const isDecided =
      config.tierReadOnly || (role === 'replica' && files.exists(restoringPath(layout)))
    const found = isDecided ? new SharedManifest(objects).load() : abandoned(objects, tier, logger)
    const manifest = await (role === 'owner' || isDecided ? found : orFromMaster(found, logger))
    if (manifest === undefined && config.tierReadOnly) {
      throw new StoreError(
        'STORE_LOG_MISSING',
        `there is no tier in ${tier} to restore for a trial`,
      )
    }
    if (manifest === undefined) return
    if (role === 'owner' && !isDecided && manifest.progress?.isReplicated === true)
      throw replicatedError(tier)
    logger.info(`${directory} has no store: restoring it from ${tier}`)
    if (!config.tierReadOnly && role === 'owner') {
      logger.info(`this store takes the tier over from ${manifest.writer.place}`)
    }
    const onProgress = progressLog(logger)
    const { endOffset } = await restoreLatest({ objects, manifest, layout, onProgress })
    logger.info(`restored the store up to offset ${endOffset} of the log`)
  } catch (error) {
    throw withStoreCode(error, 'restore the store in', directory)
  } finally {
    objects.close()
  }
}

/** The manifest, once its writer has stopped or died. @throws as {@link waitForLeaseExpiry} */
async function abandoned(
  objects: ObjectStore,
  tier: string,
  logger: Logger,
): Promise<Manifest | undefined> {
  const shared = new SharedManifest(objects)
  for (let endedTerm = 0; ;) {
    const manifest = await shared.load()
    if (manifest === undefined || manifest.writer.term === endedTerm) return manifest
    logger.info(`checking whether ${manifest.writer.place} still uses ${tier}`)
    await waitForLeaseExpiry(objects, manifest.writer, tier)
    endedTerm = manifest.writer.term
  }
}

function orFromMaster(
  found: Promise<Manifest | undefined>,
  logger: Logger,
): Promise<Manifest | undefined> {
  return found.catch((error: unknown) => {
    if (systemErrorCode(error) === 'STORE_TIER_FENCED') return undefined
    logger.warn(`this member starts with an empty log: ${describeError(error)}`)
    return undefined
  })
}

function progressLog(logger: Logger): Restore['onProgress'] {
  let reportMs = performance.now() + REPORT_MS
  return (doneBytes, totalBytes) => {
    if (performance.now() < reportMs) return
    reportMs = performance.now() + REPORT_MS
    logger.info(`restored ${doneBytes} of ${totalBytes} bytes`)
  }
}

function replicatedError(tier: string): StoreError {
  return new StoreError(
    'STORE_TIER_FENCED',
    `the broker of ${tier} had replicas, which may have later messages than the tier. Promote ` +
      'one of them. If all are lost, restore this broker with "agena store tier fetch"',
  )
}
