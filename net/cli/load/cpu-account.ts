import { BrokerProcess } from './broker-process.ts'

const MEMORY_INTERVAL_MS = 250

/** CPU time since {@link CpuAccount.start}. */
export interface CpuFigures {
  /** CPU time of the broker's processes; undefined without any. */
  readonly brokerUs: number | undefined
  /** CPU time of this process. */
  readonly generatorUs: number
}

/** Measures the CPU time of the broker and of this process, the load generator. */
export class CpuAccount {
  readonly #processes: readonly BrokerProcess[]
  #brokerStartUs = 0
  #generatorStart = process.cpuUsage()
  #generatorUs = 0
  #rssAnonBytesMax = 0
  #memoryTimer: NodeJS.Timeout | undefined

  /** @throws {LoadError} `LOAD_PROCESS_UNKNOWN` */
  constructor(pids: readonly number[]) {
    this.#processes = pids.map((pid) => new BrokerProcess(pid))
  }

  /** Whether the broker's processes are known. */
  get hasBroker(): boolean {
    return this.#processes.length > 0
  }

  /** The most anonymous memory of the broker's processes since the start; undefined without any. */
  get brokerRssAnonBytes(): number | undefined {
    if (!this.hasBroker) return undefined
    return Math.max(this.#rssAnonBytesMax, this.#rssAnonBytes())
  }

  start(): void {
    this.#generatorStart = process.cpuUsage()
    this.#brokerStartUs = this.#brokerUs()
    this.#rssAnonBytesMax = 0
    if (this.hasBroker)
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
    const brokerUs = this.hasBroker ? this.#brokerUs() - this.#brokerStartUs : undefined
    return { brokerUs, generatorUs: this.#generatorUs }
  }

  #sampleMemory(): void {
    try {
      this.#rssAnonBytesMax = Math.max(this.#rssAnonBytesMax, this.#rssAnonBytes())
    } catch {
      // The process has ended. The load reports its lost connections.
      clearInterval(this.#memoryTimer)
    }
  }

  #rssAnonBytes(): number {
    return this.#processes.reduce((sum, broker) => sum + broker.rssAnonBytes(), 0)
  }

  #brokerUs(): number {
    return this.#processes.reduce((sum, broker) => sum + broker.usedUs(), 0)
  }
}
