import { describeError } from '../../../engine/base/errors.ts'
import type { Closable } from '../../../engine/base/lifecycle.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { within } from '../../../engine/base/within.ts'
import { BrokerWeb } from '../../broker/metrics/broker-web.ts'
import { labelsOf } from '../../broker/metrics/metrics.ts'
import type { BrokerConfig } from '../../broker/options/broker-options.ts'
import type { ShardRoutesOptions } from '../../metrics/shard-routes.ts'
import type { ThreadServerOptions } from '../../web/thread-messages.ts'
import type { ShardProcess } from './shard-process.ts'

/** Longest wait of a new server for the shards, so that its first scrape has them. */
const OPEN_MS_MAX = 3000

/**
 * Serves the metrics of all shards. A thread gets them from the shards' own threads, so a scrape
 * takes no time from an event loop. Until the first server opens, no shard collects metrics.
 */
export class ShardMetrics implements Closable {
  readonly #options: ShardRoutesOptions
  readonly #logger: Logger
  readonly #web: BrokerWeb
  /** The last process of each shard. */
  readonly #processes: ShardProcess[] = []
  #opened: Promise<void> | undefined

  constructor(configs: readonly BrokerConfig[], logger: Logger) {
    const memory = new SharedArrayBuffer(configs.length * Int32Array.BYTES_PER_ELEMENT)
    this.#options = { ports: new Int32Array(memory), labels: configs.map((one) => labelsOf(one)) }
    this.#logger = logger
    this.#web = new BrokerWeb(logger)
  }

  /** Call it with each new process of a shard. */
  follow(index: number, forked: ShardProcess): void {
    this.#processes[index] = forked
    void forked.ended.then(() => Atomics.store(this.#options.ports, index, 0))
    if (this.#opened !== undefined) void this.#open(forked, index)
  }

  /** As `BrokerWeb.serve`. */
  async serve(options: ThreadServerOptions): Promise<number> {
    this.#opened ??= Promise.all(
      this.#processes.map((forked, index) => this.#open(forked, index)),
    ).then(() => undefined)
    await within(OPEN_MS_MAX, this.#opened)
    const module = new URL('../../metrics/shard-routes.js', import.meta.url).href
    return this.#web.serve(options, { module, options: this.#options })
  }

  close(): Promise<void> {
    return this.#web.close()
  }

  async #open(forked: ShardProcess, index: number): Promise<void> {
    try {
      Atomics.store(this.#options.ports, index, await forked.calls.remote.serveMetrics())
    } catch (error) {
      if (forked.isRunning) this.#logger.error(`no metrics: ${describeError(error)}`)
    }
  }
}
