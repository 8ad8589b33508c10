import { execFileSync } from 'node:child_process'
import { rmSync, statSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { GIB } from '../../../engine/base/units.ts'
import type { Sample } from '../measures/metrics.ts'
import type { VersusOptions } from '../options.ts'
import { measureStreams } from '../streams/stream-load.ts'
import { startKafka } from './kafka.ts'
import { useFreeMemory } from './page-supply.ts'
import { startRedis } from './redis.ts'
import type { Server } from './server.ts'
import type { Side, SideName, SideShape } from './side.ts'
import { startSample, startSide, warmUp, warmUpMsOf } from './start-side.ts'

/** A server with its settings. Equal plans share one process. */
export type ServerPlan = SidePlan | { readonly name: 'Redis' | 'Kafka' }
export type SidePlan = { readonly name: SideName } & SideShape

/** A server with a larger store is replaced between two rows. */
const STORED_BYTES_MAX = 12 * GIB
/** Unit of `stat.blocks` on every file system. */
const STAT_BLOCK_BYTES = 512
/** Small batches run all of Kafka's code, without filling the disk. */
const STREAM_WARM_UP = { bodyBytes: 128, batch: 4, connections: 16, inFlight: 4 }

interface Started {
  readonly directory: string
  /** A server that did not start has its error instead. */
  readonly server: Server | Error
}

/** The servers of the comparison, on the same disk. All are paused but the one that is measured. */
export class ServerSet {
  /** Start times and memory of the brokers with the usual settings and empty stores. */
  readonly starts = new Map<SideName, Sample[]>()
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
  withServer<T>(plan: SidePlan, run: (side: Side) => Promise<T>): Promise<T>
  withServer<T>(plan: ServerPlan, run: (server: Server) => Promise<T>): Promise<T>
  async withServer<T>(plan: ServerPlan, run: (side: Side) => Promise<T>): Promise<T> {
    const { server } = this.#started.get(keyOf(plan))!
    if (server instanceof Error) throw server
    execFileSync('sync')
    server.resume()
    try {
      return await run(server as Side)
    } finally {
      server.pause()
    }
  }

  /** Kills all other servers, and those whose stores have grown large, and removes their stores. */
  async keepOnly(plans: readonly ServerPlan[]): Promise<void> {
    const keys = new Set(plans.map(keyOf))
    for (const [key, { directory, server }] of this.#started) {
      const isRunning = !(server instanceof Error)
      if (isRunning && keys.has(key) && (await storedBytes(directory)) <= STORED_BYTES_MAX) continue
      if (isRunning) await server.kill()
      rmSync(directory, { recursive: true, force: true })
      this.#started.delete(key)
    }
  }

  async #start(plan: ServerPlan, directory: string): Promise<Server> {
    const options = this.#options
    if (!('flush' in plan)) {
      options.log(`${plan.name} starts and warms up`)
      const server = await (plan.name === 'Redis' ? startRedis : startKafka)(directory)
      const times = { warmupMs: 0, durationMs: warmUpMsOf(plan.name, options.javaWarmupMs) }
      return pausedAfter(server, measureStreams(server, STREAM_WARM_UP, times))
    }
    const { name, ...shape } = plan
    const side = await startSide(name, directory, shape, options)
    if (Object.keys(shape).length === 1) {
      this.starts.set(name, [...(this.starts.get(name) ?? []), startSample(side)])
    }
    // Rows of gRPC warm up with their own load, which takes longer.
    return pausedAfter(side, shape.hasGrpc === true ? Promise.resolve() : warmUp(side, options))
  }
}

/** The same for equal plans. */
export function keyOf(plan: ServerPlan): string {
  return JSON.stringify(plan, Object.keys(plan).sort())
}

async function pausedAfter(server: Server, warmingUp: Promise<unknown>): Promise<Server> {
  try {
    await warmingUp
  } catch (error) {
    await server.kill()
    throw error
  }
  server.pause()
  return server
}

async function storedBytes(directory: string): Promise<number> {
  const sizes = (await readdir(directory, { recursive: true })).map((name) => {
    const stat = statSync(join(directory, name), { throwIfNoEntry: false })
    return stat?.isFile() === true ? stat.blocks * STAT_BLOCK_BYTES : 0
  })
  return sizes.reduce((sum, size) => sum + size, 0)
}
