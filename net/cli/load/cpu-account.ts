import { clearInterval, setInterval } from '../../../engine/base/real-timers.ts'
import { ProcessMeter } from './broker-process.ts'

const MEMORY_INTERVAL_MS = 250

/** CPU time since {@link CpuAccount.start}. */
export interface CpuFigures {
  /** CPU time of the broker's processes; undefined without any. */
  readonly brokerUs: number | undefined
  /** The part of their event loops. */
  readonly brokerLoopUs: number | undefined
  /** The part of each network thread. */
  readonly brokerNetworkUs: readonly number[]
  /** CPU time of this process. */
  readonly generatorUs: number
}

/** Measures the CPU time of the broker and of this process, the load generator. */
export class CpuAccount {
  readonly #pids: readonly number[]
  #broker: ProcessMeter
  #generatorStart = process.cpuUsage()
  #generatorUs = 0
  #rssAnonBytesMax = 0
  #memoryTimer: NodeJS.Timeout | undefined

  /** @throws {LoadError} `LOAD_PROCESS_UNKNOWN` */
  constructor(pids: readonly number[]) {
    this.#pids = pids
    this.#broker = new ProcessMeter(pids)
  }

  /** The most anonymous memory of the broker's processes since the start; undefined without any. */
  get brokerRssAnonBytes(): number | undefined {
    if (this.#pids.length === 0) return undefined
    return Math.max(this.#rssAnonBytesMax, this.#broker.rssAnonBytes())
  }

  start(): void {
    this.#broker = new ProcessMeter(this.#pids)
    this.#generatorStart = process.cpuUsage()
    this.#rssAnonBytesMax = 0
    this.#memoryTimer ??= setInterval(() => this.#sampleMemory(), MEMORY_INTERVAL_MS).unref()
  }

  /** Ends the measurement of this process; the broker may still be busy. */
  stopGenerator(): void {
    const { user, system } = process.cpuUsage(this.#generatorStart)
    this.#generatorUs = user + system
    clearInterval(this.#memoryTimer)
    this.#memoryTimer = undefined
  }

  figures(): CpuFigures {
    const brokerLoopUs = this.#broker.threads().loopUs
    const brokerUs = this.#pids.length === 0 ? undefined : this.#broker.usedUs()
    const brokerNetworkUs = this.#broker.networkThreadsUs()
    return { brokerUs, brokerLoopUs, brokerNetworkUs, generatorUs: this.#generatorUs }
  }

  #sampleMemory(): void {
    try {
      this.#rssAnonBytesMax = this.brokerRssAnonBytes ?? 0
    } catch {
      // The process has ended. The load reports its lost connections.
      clearInterval(this.#memoryTimer)
    }
  }
}
