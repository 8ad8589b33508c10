/** Where `agena namesrv` keeps the changes for which its settings name no file. */
import { accessSync, constants, cpSync, existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import process from 'node:process'

const USUAL_PORT = 9876
const KV_CONFIG_FILE = 'kvConfig.json'

/**
 * RocketMQ's folder, so that its table of ordered topics stays. Several name servers can share a
 * user, so those on other ports get a subfolder.
 * @returns undefined without a writable folder, and for a server on a free port, whose next start
 *   is another server
 */
export function nameServerHome(port = USUAL_PORT): string | undefined {
  const [own, working] = [resolve('agena-data'), process.cwd()]
  const home = userHome()
  if (port === 0 || ![home, own, working].some(isWritable)) return undefined
  const shared = join(isWritable(home) ? home : own, 'namesrv')
  return port === USUAL_PORT ? shared : join(shared, `port-${port}`)
}

/**
 * The file of a server's KV configs.
 * @param hasFile whether it has a settings file, as each of RocketMQ on another port has. It then
 *   begins with a copy of the table that these share.
 */
export function kvConfigPathOf(port: number | undefined, hasFile: boolean): string | undefined {
  const javaPath = join(userHome(), 'namesrv', KV_CONFIG_FILE)
  const isUsual = (port ?? USUAL_PORT) === USUAL_PORT
  const hasJavaTable = userHome() !== '' && (isUsual || hasFile) && existsSync(javaPath)
  const folder = nameServerHome(port)
  if (folder === undefined) return hasJavaTable ? javaPath : undefined
  const path = join(folder, KV_CONFIG_FILE)
  if (hasJavaTable && !existsSync(path)) cpSync(javaPath, path)
  return path
}

/** `homedir` throws for a user without a home, as in many containers. */
function userHome(): string {
  return process.env['HOME'] ?? process.env['USERPROFILE'] ?? ''
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK)
    return true
  } catch {
    // Whatever the reason, the next folder is tried.
    return false
  }
}
