/**
 * Tells `agena health --local` where the servers of a container listen. Flags, variables and files
 * all set ports, so the command that runs them writes the result to `AGENA_ADDRESS_FILE`.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import process from 'node:process'
import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { formatAddress, parseAddress } from '../../remoting/address.ts'

export interface LocalServers {
  readonly nameServers: readonly string[]
  readonly brokers: readonly string[]
}

const STANDARD: LocalServers = { nameServers: ['127.0.0.1:9876'], brokers: ['127.0.0.1:10911'] }

/** An address at which this machine reaches a server that listens on `address`. */
export function reachable(address: string): string {
  const { host, port } = parseAddress(address)
  return host === '0.0.0.0' || host === '::' ? formatAddress('127.0.0.1', port) : address
}

/** @param facts of the ready line. Of several brokers the first counts, which names its shards. */
export function noteLocalServers(
  {
    namesrv,
    brokers,
    broker = brokers?.split(',')[0],
  }: Readonly<Record<string, string | undefined>>,
  logger: Logger,
): void {
  const path = process.env['AGENA_ADDRESS_FILE']
  if (!path || (namesrv ?? broker) === undefined) return
  try {
    writeFileSync(`${path}.next`, `namesrv=${namesrv ?? ''}\nbroker=${broker ?? ''}\n`)
    renameSync(`${path}.next`, path)
  } catch (error) {
    logger.warn(`cannot write AGENA_ADDRESS_FILE for agena health --local: ${describeError(error)}`)
  }
}

/** The standard ports, unless a command has noted others. */
export function localServers(): LocalServers {
  const path = process.env['AGENA_ADDRESS_FILE']
  if (!path) return STANDARD
  try {
    const text = readFileSync(path, 'utf8')
    const nameServers = text.match(/(?<=^namesrv=).+/gm)?.map(reachable) ?? []
    const brokers = text.match(/(?<=^broker=).+/gm)?.map(reachable) ?? []
    return nameServers.length + brokers.length > 0 ? { nameServers, brokers } : STANDARD
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return STANDARD
    throw error
  }
}
