/** The servers that are one process without a name server: Redis, and the minimal server. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { groupOf, guardedPids } from './paused-processes.ts'
import { NotInstalledError, type Server, whenListening } from './server.ts'

const COMMAND = 'redis-server'
const SETTINGS = {
  bind: '127.0.0.1',
  appendonly: 'yes',
  // No snapshots and no rewrites, which would run in processes whose CPU time is not counted.
  save: '',
  'auto-aof-rewrite-percentage': '0',
}

/** The version of Redis on this machine; undefined without one. */
export function redisVersion(): string | undefined {
  const { stdout } = spawnSync(COMMAND, ['--version'], { encoding: 'utf8' })
  return / v=(\S+)/.exec(stdout ?? '')?.[1]
}

/**
 * Starts Redis with its files in `scratch`.
 * @param isSynced has the durability of a broker with sync flush, instead of async flush
 * @throws {NotInstalledError}
 */
export async function startRedis(scratch: string, isSynced = false): Promise<Server> {
  if (redisVersion() === undefined) throw new NotInstalledError(`no ${COMMAND} on this machine`)
  const settings = {
    ...SETTINGS,
    appendfsync: isSynced ? 'always' : 'everysec',
    dir: scratch,
    logfile: 'redis.log',
  }
  const words = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value])
  return start('Redis', scratch, COMMAND, [...words, '--port'])
}

/** @param isLogging whether it writes sends to a file, instead of keeping them for pulls */
export function startMinimal(scratch: string, isLogging: boolean): Promise<Server> {
  const script = fileURLToPath(new URL('./minimal-server.js', import.meta.url))
  return start('minimal server', scratch, process.execPath, [
    script,
    isLogging ? join(scratch, 'log') : '',
  ])
}

/** The port follows `words`. */
async function start(
  name: Server['name'],
  dataDirectory: string,
  command: string,
  words: readonly string[],
): Promise<Server> {
  mkdirSync(dataDirectory, { recursive: true })
  const port = await freePort()
  const child = spawn(command, [...words, String(port)], { stdio: 'ignore' })
  const exited = once(child, 'exit')
  await once(child, 'spawn')
  const pid = child.pid!
  guardedPids.add(pid)
  await whenListening(port, exited)
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL')
    await exited
  }
  const place = { broker: `127.0.0.1:${port}`, brokerPid: pid, dataDirectory }
  return { name, ...place, ...groupOf([{ pid, stop: kill, kill }]) }
}
