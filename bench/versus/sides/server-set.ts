import { execFileSync, spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { GIB } from '../../../engine/base/units.ts'
import type { GrpcRequest } from '../grpc/official-clients.ts'
import type { LoadTimes } from '../loads/bench-command.ts'
import { runPeer } from '../loads/child-report.ts'
import type { Sample } from '../metrics.ts'
import type { VersusOptions } from '../options.ts'
import { type GrpcWork, type SendShape, USUAL_SEND } from '../row.ts'
import type { StreamRequest } from '../streams/stream-peer.ts'
import { startKafka } from './kafka.ts'
import { useFreeMemory } from './page-supply.ts'
import { isJava, type Server } from './server.ts'
import type { Side, SideName, SideShape } from './side.ts'
import { startMinimal, startRedis } from './single-process.ts'
import { startSide, warmUp, warmUpMsOf } from './start-side.ts'

/** A server with its settings. Equal plans share one process. */
export type ServerPlan =
  | ({ readonly name: SideName; readonly store: string | undefined } & SideShape)
  | { readonly name: 'Redis'; readonly isSynced: boolean }
  | { readonly name: 'Kafka' }
  | { readonly name: 'minimal server'; readonly isLogging: boolean }

/** A server with a larger store is replaced between two rows. In Java, that costs a warm-up. */
const STORED_BYTES_MAX = { java: 16 * GIB, other: 3 * GIB }
/** Small batches run all of Kafka's code, without filling the disk. */
const STREAM_WARM_UP = { bodyBytes: 128, batch: 4, connections: 16, inFlight: 4 }
/** With the warm-up of its first row, Apache's proxy gets the 100 s of load that it needs. */
const GRPC_WARM_UP_SHARE = 3.5

interface Started {
  readonly directory: string
  /** A server that did not start has its error instead. */
  readonly server: Server | Error
}

/** The servers of the comparison, on the same disk. All are paused but the one that is measured. */
export class ServerSet {
  readonly #options: VersusOptions
  /** By {@link keyOf}. */
  readonly #started = new Map<string, Started>()
  #startCount = 0

  constructor(options: VersusOptions) {
    this.#options = options
  }

  /** Starts the servers that do not run yet, with empty stores, and warms them up. */
  async start(plans: readonly ServerPlan[]): Promise<void> {
    const countBefore = this.#startCount
    for (const plan of plans) {
      if (this.#started.has(keyOf(plan))) continue
      const directory = join(this.#options.directory, `server-${this.#startCount++}`)
      const server = await this.#start(plan, directory).catch((error: Error) => error)
      this.#started.set(keyOf(plan), { directory, server })
    }
    if (this.#startCount > countBefore) useFreeMemory(this.#options.directory)
  }

  /**
   * Resumes one server for a measurement, after all dirty pages are on the disk.
   * @throws the error with which the server failed to start
   */
  async withServer<T>(plan: ServerPlan, run: (side: Side) => Promise<T>): Promise<T> {
    const { server } = this.#started.get(keyOf(plan))!
    if (server instanceof Error) throw server
    execFileSync('sync')
    server.resume()
    try {
      // A master and its slave drop their connection after a long pause.
      await (server as Side).whenCopied?.()
      return await run(server as Side)
    } finally {
      server.pause()
    }
  }

  /** Kills all other servers, and those whose stores have grown large, and removes their stores. */
  async keepOnly(plans: readonly ServerPlan[]): Promise<void> {
    const byKey = new Map(plans.map((plan) => [keyOf(plan), plan]))
    for (const [key, { directory, server }] of this.#started) {
      const isRunning = !(server instanceof Error)
      const plan = byKey.get(key)
      // Later rows read the same backlog.
      if (isRunning && plan !== undefined && ('backlogDisk' in plan || !isLarge(server))) continue
      if (isRunning) await server.kill()
      rmSync(directory, { recursive: true, force: true })
      this.#started.delete(key)
    }
  }

  async #start(plan: ServerPlan, directory: string): Promise<Server> {
    const options = this.#options
    if (plan.name === 'minimal server')
      return pausedAfter(await startMinimal(directory, plan.isLogging))
    if (!('flush' in plan)) {
      options.log(`${plan.name} starts and warms up`)
      const server = await (plan.name === 'Redis'
        ? startRedis(directory, plan.isSynced)
        : startKafka(directory))
      const times = { warmupMs: 0, durationMs: warmUpMsOf(plan.name, options.javaWarmupMs) }
      return pausedAfter(server, measureStreams(server, STREAM_WARM_UP, times))
    }
    const { name, store: _store, ...shape } = plan
    const side = await startSide(name, directory, shape, options)
    if (shape.hasGrpc !== true) return pausedAfter(side, warmUp(side, options))
    const work = { ...USUAL_SEND, kind: 'grpc', call: 'send', isEncrypted: false } as const
    const durationMs = GRPC_WARM_UP_SHARE * warmUpMsOf(name, options.javaWarmupMs)
    return pausedAfter(side, measureGrpc(side, work, { durationMs, warmupMs: 0 }))
  }
}

/** Sends the realistic mix to Redis or Kafka. */
export function measureStreams(
  server: Server,
  shape: SendShape,
  times: LoadTimes,
): Promise<Sample> {
  const place = { server: server.name, address: server.broker, pid: server.brokerPid }
  return runPeer<StreamRequest>('streams/stream', { ...shape, ...times, ...place })
}

export function measureGrpc(side: Side, work: GrpcWork, times: LoadTimes): Promise<Sample> {
  const place = { endpoint: side.grpcEndpoint!, broker: side.broker, pid: side.brokerPid }
  return runPeer<GrpcRequest>('grpc/grpc', { ...times, ...place, work })
}

/** The same for equal plans. */
export function keyOf(plan: ServerPlan): string {
  return JSON.stringify(plan, Object.keys(plan).sort())
}

async function pausedAfter(server: Server, warmingUp?: Promise<unknown>): Promise<Server> {
  try {
    await warmingUp
  } catch (error) {
    await server.kill()
    throw error
  }
  server.pause()
  return server
}

function isLarge({ name, dataDirectory }: Server): boolean {
  const bytes = Number.parseInt(spawnSync('du', ['-sB1', dataDirectory]).stdout.toString(), 10)
  return bytes > STORED_BYTES_MAX[isJava(name) ? 'java' : 'other']
}
