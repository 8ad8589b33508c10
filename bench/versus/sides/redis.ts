import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { guard, pauseProcesses, release, resumeProcesses } from './paused-processes.ts'
import { NotInstalledError, type Server, whenListening } from './server.ts'

const COMMAND = 'redis-server'
const SETTINGS = {
  bind: '127.0.0.1',
  // The durability of a broker with async flush.
  appendonly: 'yes',
  appendfsync: 'everysec',
  // No snapshots and no rewrites, which would run in processes whose CPU time is not counted.
  save: '',
  'auto-aof-rewrite-percentage': '0',
}

/** The version of Redis on this machine; undefined without one. */
export function redisVersion(): string | undefined {
  const { stdout } = spawnSync(COMMAND, ['--version'], { encoding: 'utf8' })
  return / v=(\S+)/.exec(stdout ?? '')?.[1]
}

/** Starts Redis with its files in `scratch`. @throws {NotInstalledError} */
export async function startRedis(scratch: string): Promise<Server> {
  if (redisVersion() === undefined) throw new NotInstalledError(`no ${COMMAND} on this machine`)
  const dataDirectory = join(scratch, 'store')
  mkdirSync(dataDirectory, { recursive: true })
  const port = await freePort()
  const settings = { ...SETTINGS, port, dir: dataDirectory, logfile: join(scratch, 'redis.log') }
  const words = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)])
  const child = spawn(COMMAND, words, { stdio: 'ignore' })
  const exited = once(child, 'exit')
  await once(child, 'spawn')
  const pid = child.pid!
  guard(pid)
  await whenListening(port, exited)
  return {
    name: 'Redis',
    broker: `127.0.0.1:${port}`,
    brokerPid: pid,
    dataDirectory,
    resume: () => resumeProcesses([{ pid }]),
    pause: () => pauseProcesses([{ pid }]),
    kill: async () => {
      child.kill('SIGKILL')
      await exited
      release(pid)
    },
  }
}
