/** The shards that exist, and their number for `--shards auto`. */
import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import { usableCores, usableMemory } from '../../../engine/base/host.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { MIB } from '../../../engine/base/units.ts'
import { byteText } from '../../../engine/base/written-units.ts'
import { diskSpace } from '../../../engine/file/plain-calls.ts'
import { parseStoreOptions } from '../../../engine/store/store-options.ts'
import type { BrokerConfig } from '../../broker/options/broker-options.ts'
import { SHARD_COUNT_MAX, type ShardCount } from '../broker-arguments.ts'
import { ShardError } from './errors.ts'
import { holdsFirstStore, ledgerPath, shardsWithData } from './shard-directories.ts'
import { shardName } from './shard-plan.ts'

/** For the process, and the page cache from which its consumers read. */
const SHARD_MEMORY_BYTES = 512 * MIB
/** A store preallocates two segments. Those of new shards may take half of the free space. */
const FREE_SEGMENTS_PER_SHARD = 4

export interface ShardResources {
  readonly cores: number
  readonly memoryBytes: number
  /** The free space of the log's disk, in segments. */
  readonly freeSegments: number
  /** Number of shards that are needed to serve all existing messages. */
  readonly existingCount: number
}

export interface ExistingShards extends Pick<ShardResources, 'existingCount'> {
  /** Whether the first one is, or was, a single broker. */
  readonly isConverted: boolean
  readonly tieredCount: number
}

/** Only a first start or a restore asks the tier, so other starts survive its outage. */
export async function existingShardsOf(config: BrokerConfig): Promise<ExistingShards> {
  const { store, storeDirectory } = config
  const isInRoot = await holdsFirstStore(storeDirectory)
  const isKnown = isInRoot !== undefined && existsSync(ledgerPath(storeDirectory))
  const { isConverted = false, tieredCount } =
    store.tier && !isKnown
      ? await tieredShards(config, isInRoot)
      : { isConverted: isInRoot, tieredCount: 0 }
  const last = Math.max(isConverted ? 0 : -1, ...(await shardsWithData(storeDirectory)))
  return { isConverted, tieredCount, existingCount: Math.max(tieredCount, last + 1) }
}

/**
 * The given number, or the one that fits this process, which is logged.
 * @throws {ShardError} `SHARDS_TOO_FEW`
 */
export function shardCountOf(
  given: ShardCount,
  config: BrokerConfig,
  { existingCount, tieredCount }: ExistingShards,
  logger: Logger,
): number {
  const { store, storeDirectory } = config
  if (given !== 'auto') {
    if (given >= tieredCount) return given
    const message = `the tier has ${tieredCount} shards: restore them with --shards ${tieredCount}`
    throw new ShardError('SHARDS_TOO_FEW', message)
  }
  const { cores, memoryBytes } = usableResources()
  const freeBytes = freeBytesAt(resolve(store.logDirectories?.[0] ?? storeDirectory))
  const freeSegments = freeBytes / parseStoreOptions(store).segmentBytes
  const count = fittingCount({ cores, memoryBytes, freeSegments, existingCount })
  const limits = `cores: ${Number(cores.toFixed(2))}, memory: ${byteText(memoryBytes)}`
  const disk = `free disk space: ${byteText(freeBytes)}`
  const facts = `${limits}, ${disk}, shards with data: ${existingCount}`
  if (count <= supportedCount({ cores, memoryBytes })) {
    logger.info(`--shards auto is ${count} (${facts})`)
  } else logger.warn(`--shards auto is ${count}, more than fit, to serve all messages (${facts})`)
  return count
}

/** For a start without shards. It only warns: `NAME-1` may be a broker of its own. */
export async function warnOfTieredShards(config: BrokerConfig, logger: Logger): Promise<void> {
  if ((await holdsFirstStore(config.storeDirectory)) !== undefined) return
  try {
    // The store waits for its tier next.
    const { isConverted, tieredCount } = await tieredShards(config, undefined, 0)
    if (tieredCount <= (isConverted ? 1 : 0)) return
    const last = shardName(config.brokerName, tieredCount - 1, isConverted)
    logger.warn(
      `the tier also has ${last}, whose messages this start leaves out: if that is a shard of ` +
        `this broker, restore into a new folder with --shards ${tieredCount}`,
    )
  } catch (error) {
    logger.info(`cannot look for shards in the tier: ${describeError(error)}`)
  }
}

async function tieredShards(
  { brokerName, store }: BrokerConfig,
  isInRoot: boolean | undefined,
  retryMs?: number,
): Promise<Omit<ExistingShards, 'existingCount'>> {
  const { FORMAT_KEY } = await import('../../../engine/tier/manifest.ts')
  const { openObjects } = await import('../../../workers/tier/objects/open-objects.ts')
  const access = parseStoreOptions(store)
  const objects = openObjects(access, { retryMs: retryMs ?? access.tierTimeoutMs })
  const has = async (index: number, isConverted: boolean) => {
    const key = `${shardName(brokerName, index, isConverted)}/${FORMAT_KEY}`
    return (await objects.versionOf(key)) !== undefined
  }
  try {
    const isConverted = isInRoot ?? (!(await has(0, false)) && (await has(0, true)))
    let tieredCount = 0
    while (await has(tieredCount, isConverted)) tieredCount += 1
    return { isConverted, tieredCount }
  } finally {
    objects.close()
  }
}

/** @param root the folder that has `proc` and `sys` */
export function usableResources(root = '/'): Pick<ShardResources, 'cores' | 'memoryBytes'> {
  return { cores: usableCores(root), memoryBytes: usableMemory(root) }
}

/** Never fewer than there are, since their messages would be out of reach. */
export function fittingCount(resources: ShardResources): number {
  const { existingCount, freeSegments } = resources
  const byDisk = existingCount + Math.floor(freeSegments / FREE_SEGMENTS_PER_SHARD)
  return Math.max(1, existingCount, Math.min(supportedCount(resources), byDisk))
}

function supportedCount(limits: Pick<ShardResources, 'cores' | 'memoryBytes'>): number {
  const count = Math.min(limits.cores, limits.memoryBytes / SHARD_MEMORY_BYTES, SHARD_COUNT_MAX)
  return Math.max(1, Math.floor(count))
}

function freeBytesAt(path: string): number {
  if (!existsSync(path)) return freeBytesAt(dirname(path))
  return diskSpace(path).availableBytes
}
