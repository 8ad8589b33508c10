/** The number of shards for `--shards auto`. */
import { existsSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { GIB, MIB } from '../../../engine/base/units.ts'
import { diskSpace } from '../../../engine/file/plain-calls.ts'
import { parseStoreOptions } from '../../../engine/store/store-options.ts'
import type { BrokerConfig } from '../../broker/options/broker-options.ts'
import { SHARD_COUNT_MAX, type ShardCount } from '../broker-arguments.ts'
import { allowedCpus, cpuQuotaOf, memoryLimitOf } from '../process-limits.ts'
import { ShardError } from './errors.ts'
import { ledgerPath } from './ledger-file.ts'
import { shardsWithData } from './shard-directories.ts'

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

/**
 * The given number, or the one that fits this process, which is logged.
 * @throws {ShardError} `SHARDS_TOO_FEW`
 */
export async function shardCountOf(
  given: ShardCount,
  config: BrokerConfig,
  logger: Logger,
): Promise<number> {
  const { store, storeDirectory } = config
  const tieredCount = await restorableCount(config)
  if (given !== 'auto') {
    if (given >= tieredCount) return given
    const message = `the tier has ${tieredCount} shards: restore them with --shards ${tieredCount}`
    throw new ShardError('SHARDS_TOO_FEW', message)
  }
  const { cores, memoryBytes } = usableResources()
  const freeBytes = freeBytesAt(resolve(store.logDirectories?.[0] ?? storeDirectory))
  const freeSegments = freeBytes / parseStoreOptions(store).segmentBytes
  const existingCount = Math.max(tieredCount - 1, ...(await shardsWithData(storeDirectory))) + 1
  const count = fittingCount({ cores, memoryBytes, freeSegments, existingCount })
  const gib = (bytes: number) => `${(bytes / GIB).toFixed(1)} GiB`
  const limits = `cores: ${Number(cores.toFixed(2))}, memory: ${gib(memoryBytes)}`
  const facts = `${limits}, free disk space: ${gib(freeBytes)}, shards with data: ${existingCount}`
  if (count <= supportedCount({ cores, memoryBytes })) {
    logger.info(`--shards auto is ${count} (${facts})`)
  } else logger.warn(`--shards auto is ${count}, more than fit, to serve all messages (${facts})`)
  return count
}

/** The number of shards in the tier. Only a first start asks, so later ones survive an outage. */
async function restorableCount({
  brokerName,
  store,
  storeDirectory,
}: BrokerConfig): Promise<number> {
  if (!store.tier || existsSync(ledgerPath(storeDirectory))) return 0
  const { FORMAT_KEY } = await import('../../../engine/tier/manifest.ts')
  const { openObjects } = await import('../../../workers/tier/objects/open-objects.ts')
  const access = parseStoreOptions(store)
  const objects = openObjects(access, { retryMs: access.tierTimeoutMs })
  try {
    let count = 0
    while ((await objects.versionOf(`${brokerName}-${count}/${FORMAT_KEY}`)) !== undefined)
      count += 1
    return count
  } finally {
    objects.close()
  }
}

/** @param root the folder that has `proc` and `sys` */
export function usableResources(root = '/'): Pick<ShardResources, 'cores' | 'memoryBytes'> {
  const folder = join(root, 'proc/self')
  const cpuCount = allowedCpus(folder).length || availableParallelism()
  const [, quota] = cpuQuotaOf(folder, root)
  const [, memoryLimit] = memoryLimitOf(folder, root)
  // The affinity may list processors that are offline.
  const cores = Math.min(cpuCount, quota, root === '/' ? availableParallelism() : cpuCount)
  return { cores, memoryBytes: Math.min(memoryLimit, totalmem()) }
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
