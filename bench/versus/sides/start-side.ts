import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { HaStatus } from '../../../net/protocol/ha-status.ts'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { signerOf } from '../../../net/protocol/request-signature.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import { waitUpTo } from '../../../scripts/replicas/elections.ts'
import {
  SlowDisk,
  type SlowDiskOptions,
  whyNoSlowDisk,
} from '../../../scripts/slow-disk/slow-disk.ts'
import { fillTopics, runLoad } from '../loads/bench-command.ts'
import type { Sample } from '../metrics.ts'
import type { VersusOptions } from '../options.ts'
import type { Fill } from '../row.ts'
import { startAgena } from './agena.ts'
import { startJava } from './java.ts'
import { createProtection, type Protection } from './protection.ts'
import { NotInstalledError, type ServerName } from './server.ts'
import {
  CAPPED_DISKS,
  LARGE_READ_AHEAD_KIB,
  SEND_DISKS,
  type Side,
  type SideName,
  type SideShape,
} from './side.ts'

/** The loads of a warm-up, in which the brokers compile their code. */
const WARM_UP = [
  'send --size 1KiB',
  'send --size 128',
  'send --size 128 --connections 1 --in-flight 1',
  'consume --pull 32',
]
const COPIED_MS_MAX = 90_000
/** The warm-up of each server as a multiple of RocketMQ's. */
const WARM_UP_SHARES = { Agena: 0.2, Redis: 0.05, RocketMQ: 1, Kafka: 1.25, 'minimal server': 0.2 }

/** Starts a side in its own folder below `directory`, with the store that is there. */
export async function startSide(
  name: SideName,
  directory: string,
  shape: SideShape,
  { javaHeap, log }: VersusOptions,
): Promise<Side> {
  log(`${name} starts with ${JSON.stringify(shape)}`)
  const scratch = join(directory, name)
  const protection = shape.protection && createProtection(shape.protection, scratch)
  const disk = mountDisk(slowDiskOf(shape))
  const dataDirectory = join(disk?.path ?? scratch, 'store')
  const options = { ...shape, protection, dataDirectory, scratch }
  const side = await (name === 'RocketMQ' ? startJava(options, javaHeap) : startAgena(options))
  const copied = shape.copies && { whenCopied: () => whenCopied(side.broker, protection?.admin) }
  await copied?.whenCopied()
  const kill = () => side.kill().finally(() => disk?.[Symbol.dispose]())
  return { ...side, ...copied, kill, environment: protection?.admit(side.broker) }
}

/** Undefined for the local disk. */
function slowDiskOf({
  sendDisk,
  backlogDisk: kind = 'local',
}: SideShape): SlowDiskOptions | undefined {
  if (sendDisk !== undefined) return { flushLatencyMs: 0, ...SEND_DISKS[sendDisk] }
  if (kind === 'local') return undefined
  if (kind === 'ahead') return { readAheadKib: LARGE_READ_AHEAD_KIB }
  return kind === 'slow' ? {} : { readLimits: CAPPED_DISKS[kind] }
}

/** Its image is in memory, so that the real disk adds nothing to the latency. */
function mountDisk(options: SlowDiskOptions | undefined): SlowDisk | undefined {
  if (options === undefined) return undefined
  const why = whyNoSlowDisk()
  if (why !== '') throw new NotInstalledError(`no disk with latency${why}`)
  const disk = new SlowDisk({ gibibytes: 64, parent: '/dev/shm', ...options })
  process.once('exit', () => disk[Symbol.dispose]())
  return disk
}

/** Waits until a master sends its log to a slave that is near its end. */
export async function whenCopied(master: string, admin?: Protection['admin']): Promise<void> {
  await using client = new RemotingClient({ sign: admin && signerOf(admin) })
  await waitUpTo(COPIED_MS_MAX)('slave in sync', async () => {
    const question = createRequest(RequestCode.GET_BROKER_HA_STATUS)
    const { body } = await client.invoke(master, question, COPIED_MS_MAX)
    return decodeBody(HaStatus, body).inSyncSlaveNums > 0 || `nobody copies ${master}`
  })
}

/** Measures a side that is started for this purpose, with an empty or filled store. */
export async function withNewSide(
  name: SideName,
  options: VersusOptions,
  measure: (side: Side) => Promise<Sample>,
  fill?: Fill,
): Promise<Sample> {
  const directory = mkdtempSync(join(options.directory, 'side-'))
  const start = (): Promise<Side> => startSide(name, directory, { flush: 'async' }, options)
  if (fill !== undefined) {
    const filled = await start()
    await fillTopics(filled, fill)
    await filled.stop()
  }
  const side = await start()
  try {
    return await measure(side)
  } finally {
    await side.kill()
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Duration of a server's warm-up after its start. */
export function warmUpMsOf(name: ServerName, javaWarmupMs: number): number {
  return Math.ceil(javaWarmupMs * WARM_UP_SHARES[name])
}

/** Runs a broker under load before it is measured. */
export async function warmUp(side: Side, { javaWarmupMs }: VersusOptions): Promise<void> {
  const durationMs = Math.ceil(warmUpMsOf(side.name, javaWarmupMs) / WARM_UP.length)
  for (const load of WARM_UP) {
    await runLoad(side, `${load} --topic Warm --topics 4`.split(' '), { durationMs, warmupMs: 0 })
  }
}
