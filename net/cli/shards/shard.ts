import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import type { BrokerConfig, BrokerOptions } from '../../broker/options/broker-options.ts'
import { withOptions } from '../../broker/options/settings-table.ts'
import type { HealthCheck } from '../../protocol/health.ts'
import { ShardError } from './errors.ts'
import { RestartPolicy, type RestartTimes } from './restart-policy.ts'
import type { ShardAddress, ShardSettings } from './shard-messages.ts'
import { ShardProcess } from './shard-process.ts'

/** A frozen broker must not hold up the reload of the others for longer. */
const SETTINGS_WAIT_MS = 4_000

/** Callbacks and options of a shard, apart from the settings of its broker. */
export interface ShardExtras {
  readonly logger: Logger
  readonly restartTimes: RestartTimes
  /** Called with each of its processes, as soon as that is created. @default nothing */
  readonly onProcess?: (process: ShardProcess) => void
  /** Settings that replace those of the constructor at a start. @default none */
  readonly changedOptions?: () => BrokerOptions
  /** Called when it has ended too often and is not restarted. */
  readonly onGivenUp: (reason: ShardError) => void
}

/** One broker in its own process, which is restarted when it ends unexpectedly. */
export class Shard {
  #settings: ShardSettings
  readonly #extras: ShardExtras
  readonly #restarts: RestartPolicy
  #process: ShardProcess
  #address: ShardAddress | undefined
  #isStopping = false
  /** Ends the delay of a restart. */
  #endPause: () => void = () => undefined

  /** Starts the first process; {@link started} waits for it. */
  constructor(settings: ShardSettings, extras: ShardExtras) {
    this.#settings = settings
    this.#extras = extras
    this.#restarts = new RestartPolicy(extras.restartTimes)
    this.#process = this.#fork()
  }

  /** Undefined until it is ready for the first time. */
  get address(): ShardAddress | undefined {
    return this.#address
  }

  /** Undefined if the process could not be created. */
  get pid(): number | undefined {
    return this.#process.pid
  }

  /** Resolves when the broker accepts requests, and restarts it from then on; rejects if it cannot
   *  start. */
  async started(): Promise<void> {
    this.#address = await this.#process.ready
    void this.#supervise()
  }

  /** The settings of its next start, and those that it runs with if it responds. */
  async configs(): Promise<readonly BrokerConfig[]> {
    const { calls, title } = this.#process
    try {
      const present = await within(SETTINGS_WAIT_MS, calls.remote.config())
      if (present === undefined) throw new ShardError('SHARD_FAILED', 'it does not respond')
      return [this.#settings.config, present]
    } catch (error) {
      this.#extras.logger.warn(`cannot read the settings of ${title}: ${describeError(error)}`)
      return [this.#settings.config]
    }
  }

  /** Changes settings that may change while the broker runs, also for later starts. */
  configure(options: BrokerOptions): void {
    this.#settings = { ...this.#settings, config: withOptions(this.#settings.config, options) }
    const { calls, title } = this.#process
    calls.remote.configure(options).catch((error: unknown) => {
      this.#extras.logger.warn(`${title} gets settings at its next start: ${describeError(error)}`)
    })
  }

  healthChecks(): readonly HealthCheck[] {
    return this.#process.healthChecks()
  }

  /** Stops the broker, and waits for the end of its process. @returns why its stop has failed */
  stop(): Promise<Error | undefined> {
    this.#isStopping = true
    this.#endPause()
    return this.#process.stop()
  }

  /** Ends the process at once. */
  kill(): void {
    this.#process.kill()
  }

  async #supervise(): Promise<void> {
    const { logger, onGivenUp } = this.#extras
    for (;;) {
      const how = await this.#process.ended
      if (this.#isStopping) return
      const name = `${this.#process.title} (pid ${this.pid}) ${how}`
      const waitMs = this.#restarts.afterEnd(this.#process.ranMs)
      if (waitMs === undefined) {
        const message = `${name}; it has exited too often to be restarted`
        onGivenUp(new ShardError('SHARD_FAILED', message))
        return
      }
      logger.error(`${name}; restarting it in ${waitMs} ms`)
      await this.#pause(waitMs)
      if (this.#isStopping) return
      await this.#startAgain()
    }
  }

  async #startAgain(): Promise<void> {
    this.#process = this.#fork()
    const ready = this.#process.ready
    // If it fails, the next round of #supervise() logs the reason.
    this.#address = (await ready.catch(() => undefined)) ?? this.#address
    if (this.#process.ranMs === 0) return
    const { pid, title } = this.#process
    const where = this.#address?.listenAddress
    this.#extras.logger.info(`${title} is ready again at ${where}, pid ${pid}`)
  }

  #fork(): ShardProcess {
    const { changedOptions, onProcess } = this.#extras
    const config = withOptions(this.#settings.config, changedOptions?.() ?? {})
    const forked = new ShardProcess({ ...this.#settings, config })
    onProcess?.(forked)
    return forked
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms)
      this.#endPause = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }
}
