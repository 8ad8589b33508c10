import { performance } from '../../../../engine/base/real-timers.ts'
import { US_PER_MS } from '../../../../engine/base/units.ts'
import { ProcessMeter } from '../../load/broker-process.ts'
import { DiskAccount } from '../../load/disk-account.ts'
import { OtherLoad } from './other-load.ts'

/**
 * The resources that a measurement used. CPU time is in cores: 1 is one core that is never idle.
 */
export interface Usage {
  /** Undefined without the process ids of the broker. */
  readonly broker: ProcessUsage | undefined
  readonly generator: ProcessUsage
  /** Other programs and kernel threads, and the time that a hypervisor took. */
  readonly otherCores: number
  /** The cores that broker and load generator may use. @default those of the host */
  readonly availableCores?: number
  /** Writes of all processes to the disk of the data; undefined where the kernel counts none. */
  readonly diskBytesPerSecond: number | undefined
}

export interface ProcessUsage {
  readonly cores: number
  readonly busiestThreadCores: number
  /** The main threads, which run the event loops; undefined if they were idle, as in a JVM. */
  readonly loopCores?: number | undefined
  /** Each network thread. Missing in older files. */
  readonly networkCores?: readonly number[]
  /** `RssAnon` at the end, which leaves out the page cache. */
  readonly memoryBytes: number
}

/** The processes and the disk to measure. */
export interface UsageSources {
  readonly brokerPids: readonly number[]
  readonly generatorPids: readonly number[]
  readonly directory: string
}

/** Measures the usage since its construction. */
export class UsageMeter {
  readonly #startMs = performance.now()
  readonly #broker: ProcessMeter | undefined
  readonly #generator: ProcessMeter
  readonly #others: OtherLoad
  readonly #disk: DiskAccount

  /** @throws {LoadError} `LOAD_PROCESS_UNKNOWN` */
  constructor({ brokerPids, generatorPids, directory }: UsageSources) {
    this.#broker = brokerPids.length === 0 ? undefined : new ProcessMeter(brokerPids)
    this.#generator = new ProcessMeter(generatorPids)
    this.#others = new OtherLoad([...brokerPids, ...generatorPids])
    this.#disk = new DiskAccount(directory)
  }

  read(): Usage {
    const elapsedMs = performance.now() - this.#startMs
    const disk = this.#disk.figures()
    return {
      broker: this.#broker && usageOf(this.#broker, elapsedMs),
      generator: usageOf(this.#generator, elapsedMs),
      otherCores: this.#others.cores(),
      availableCores: this.#others.coreCount,
      diskBytesPerSecond: disk && (disk.writtenBytes * 1000) / elapsedMs,
    }
  }

  /** CPU time of the broker in microseconds; undefined without its process ids. */
  brokerUs(): number | undefined {
    return this.#broker?.usedUs()
  }
}

function usageOf(meter: ProcessMeter, elapsedMs: number): ProcessUsage {
  const elapsedUs = elapsedMs * US_PER_MS
  const { loopUs, busiestUs } = meter.threads()
  return {
    cores: meter.usedUs() / elapsedUs,
    busiestThreadCores: busiestUs / elapsedUs,
    loopCores: loopUs && loopUs / elapsedUs,
    networkCores: meter.networkThreadsUs().map((us) => us / elapsedUs),
    memoryBytes: meter.rssAnonBytes(),
  }
}
