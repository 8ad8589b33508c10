/** Where `agena namesrv` keeps the changes for which its settings name no file. */
import { accessSync, constants, existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import process from 'node:process'

const USUAL_PORT = 9876
const KV_CONFIG_FILE = 'kvConfig.json'

export interface NameServerHome {
  /** Undefined for a server on a free port, whose next start is another server. */
  readonly folder: string | undefined
  readonly kvConfigPath: string | undefined
}

/**
 * RocketMQ's folder, so that its table of ordered topics stays. Several name servers can share a
 * user, so those on other ports get a subfolder.
 */
export function nameServerHome(port = USUAL_PORT): NameServerHome {
  // `homedir` throws for a user without a home, as in many containers.
  const home = process.env['HOME'] ?? process.env['USERPROFILE'] ?? ''
  const shared = join(isWritable(home) ? home : resolve('agena-data'), 'namesrv')
  const own = port === USUAL_PORT ? shared : join(shared, `port-${port}`)
  const folder = port === 0 ? undefined : own
  const ownTable = folder && join(folder, KV_CONFIG_FILE)
  const tables = [ownTable, home && join(home, 'namesrv', KV_CONFIG_FILE)]
  return { folder, kvConfigPath: tables.find((path) => path && existsSync(path)) ?? ownTable }
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK)
    return true
  } catch {
    // Whatever the reason, the working directory is the alternative.
    return false
  }
}
