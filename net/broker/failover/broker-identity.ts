/**
 * The id that a broker has got from the controller, in RocketMQ's files: `brokerIdentity` as
 * `cluster#name#id`, and `brokerIdentity-temp` with `#checkCode` until the controller has confirmed
 * it (BrokerMetadata, TempBrokerMetadata).
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance, sleep, systemClock } from '../../../engine/base/real-timers.ts'
import { removeStoreFile, replaceStoreFile } from '../../../engine/file/store-writes.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { formatAddress } from '../../remoting/address.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { ReplicationError } from '../replication/replication-error.ts'
import { ControllerRefusal, type Controllers } from './controllers.ts'

const SEPARATOR = '#'
/** Other new brokers may be faster to take an id. */
const TRIES_MAX = 20
const WAIT_MS_MAX = 30_000
const RETRY_MS = 200

type Names = Pick<BrokerConfig, 'clusterName' | 'brokerName' | 'storeDirectory'>

/**
 * The id of a broker. A new one waits for a controller to get it.
 * @throws {ReplicationError} `REPLICATION_CONTROLLER_UNREACHABLE`; `REPLICATION_REFUSED` when the
 * store belongs to another group
 */
export async function brokerIdOf(
  config: BrokerConfig,
  controllers: Pick<Controllers, 'nextId' | 'applyId'>,
  logger: Logger,
): Promise<number> {
  const [saved] = (await readIdentity(config, pathOf(config))) ?? []
  if (saved !== undefined) return Number(saved)
  const address = formatAddress(config.brokerIP1, config.listenPort)
  const endMs = performance.now() + WAIT_MS_MAX
  let isTold = false
  for (;;) {
    try {
      return await applyForId(config, address, controllers)
    } catch (error) {
      const isDown =
        error instanceof ReplicationError && error.code === 'REPLICATION_CONTROLLER_UNREACHABLE'
      if (!isDown || performance.now() > endMs) throw error
      if (!isTold) logger.warn(`waiting for a controller: ${error.message}`)
      isTold = true
      await sleep(RETRY_MS)
    }
  }
}

/** Gets an id for a new broker. @param address `host:port` for clients */
async function applyForId(
  names: Names,
  address: string,
  controllers: Pick<Controllers, 'nextId' | 'applyId'>,
): Promise<number> {
  const path = pathOf(names)
  const temporaryPath = `${path}-temp`
  let application = await readIdentity(names, temporaryPath)
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const [id = String(await controllers.nextId()), checkCode = `${address};${systemClock()}`] =
      application ?? []
    await replaceStoreFile(temporaryPath, identityText(names, id, checkCode))
    try {
      await controllers.applyId(Number(id), checkCode)
    } catch (error) {
      const isTaken =
        error instanceof ControllerRefusal &&
        error.code === ResponseCode.CONTROLLER_BROKER_ID_INVALID
      if (!isTaken) throw error
      application = undefined
      continue
    }
    await replaceStoreFile(path, identityText(names, id))
    await removeStoreFile(temporaryPath)
    return Number(id)
  }
  const message = `other brokers took ${TRIES_MAX} ids of ${names.brokerName} meanwhile`
  throw new ReplicationError('REPLICATION_REFUSED', message)
}

function pathOf({ storeDirectory }: Names): string {
  return join(storeDirectory, 'brokerIdentity')
}

function identityText({ clusterName, brokerName }: Names, ...rest: readonly string[]): string {
  return [clusterName, brokerName, ...rest].join(SEPARATOR)
}

/** What follows the names in a file; undefined without one. */
async function readIdentity(names: Names, path: string): Promise<string[] | undefined> {
  const text = await readFile(path, 'utf8').catch((error: unknown) => {
    if (systemErrorCode(error) === 'ENOENT') return ''
    throw error
  })
  const [clusterName, brokerName, ...rest] = text.trim().split(SEPARATOR)
  if (brokerName === undefined || rest.length === 0) return undefined
  if (clusterName === names.clusterName && brokerName === names.brokerName) return rest
  const message =
    `${path} belongs to the broker ${brokerName} of the cluster ${clusterName}, not to ` +
    `${names.brokerName} of ${names.clusterName}: correct brokerName and brokerClusterName`
  throw new ReplicationError('REPLICATION_REFUSED', message)
}
