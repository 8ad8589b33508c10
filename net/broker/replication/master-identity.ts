import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { replaceStoreFile } from '../../../engine/file/store-writes.ts'
import {
  formatJavaProperties,
  parseJavaProperties,
  propertiesToMap,
} from '../../protocol/java-properties.ts'
import { loadTls } from '../../remoting/tls/load-tls.ts'
import { AccessTables } from '../access/access-tables.ts'
import { BrokerClient } from '../access/broker-client.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { Master } from './master.ts'
import { ReplicationError } from './replication-error.ts'

/** Settings that a slave shares with its master. */
const SHARED_KEYS = ['brokerName', 'brokerClusterName', 'mappedFileSizeCommitLog']

/**
 * The settings of a slave with the names and the segment length of its master. They are saved in
 * `agena/master.properties`, so that the slave also starts while the master is down.
 * @throws {ReplicationError} `REPLICATION_MASTER_UNKNOWN` when this master never answered;
 * `REPLICATION_REFUSED` when it is a slave itself
 */
export async function withMasterIdentity(
  config: BrokerConfig,
  logger: Logger,
): Promise<BrokerConfig> {
  if (config.slaveOf === '') return config
  const settings = await sharedSettings(config, logger)
  const segmentBytes = Number(settings.get('mappedFileSizeCommitLog'))
  return Object.freeze({
    ...config,
    brokerName: settings.get('brokerName') ?? config.brokerName,
    clusterName: settings.get('brokerClusterName') ?? config.clusterName,
    store: Object.freeze({ ...config.store, segmentBytes }),
  })
}

/** Warns when a store that was a slave starts as a master with another name. */
export async function warnOfOtherName(config: BrokerConfig, logger: Logger): Promise<void> {
  const copied = (await readSaved(pathOf(config)))?.get('brokerName')
  if (copied === undefined || copied === config.brokerName) return
  logger.warn(
    `this store was a slave of ${copied}, and starts as ${config.brokerName}: clients find their ` +
      `offsets only with brokerName=${copied}`,
  )
}

function pathOf({ storeDirectory }: BrokerConfig): string {
  return join(storeLayout(storeDirectory).work, 'master.properties')
}

async function sharedSettings(
  config: BrokerConfig,
  logger: Logger,
): Promise<ReadonlyMap<string, string>> {
  const { slaveOf, storeDirectory } = config
  const path = pathOf(config)
  const tls = await loadTls(config.tls, logger)
  const access = () => new AccessTables(storeLayout(storeDirectory).work)
  await using client = new BrokerClient({ config, access, tls: tls.client })
  try {
    const all = await new Master(config, client).settings()
    const shared = [...all].filter(([key]) => SHARED_KEYS.includes(key))
    await replaceStoreFile(path, formatJavaProperties([...shared, ['slaveOf', slaveOf]]))
    return new Map(shared)
  } catch (cause) {
    if (cause instanceof ReplicationError) throw cause
    const saved = await readSaved(path)
    if (saved?.get('slaveOf') === slaveOf) return saved
    const earlier = saved?.get('slaveOf')
    const other = earlier === undefined ? '' : ` (this store is a copy of ${earlier})`
    const message = `the master ${slaveOf} has never responded${other}`
    const why = `${message}: ${describeError(cause)}`
    throw new ReplicationError('REPLICATION_MASTER_UNKNOWN', why, { cause })
  } finally {
    await tls.close()
  }
}

async function readSaved(path: string): Promise<ReadonlyMap<string, string> | undefined> {
  try {
    return propertiesToMap(parseJavaProperties(await readFile(path, 'utf8')))
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
}
