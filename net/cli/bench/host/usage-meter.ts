import { BrokerProcess } from '../../load/broker-process.ts'
import { DiskAccount } from '../../load/disk-account.ts'
import { sumOf } from '../statistics.ts'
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
  /** Writes of all processes to the disk of the data; undefined where the kernel counts none. */
  readonly diskBytesPerSecond: number | undefined
}

export interface ProcessUsage {
  readonly cores: number
  readonly busiestThreadCores: number
  /** `RssAnon` at the end, which leaves out the page cache. */
  readonly memoryBytes: number
}

/** The processes and the disk to measure. */
export interface UsageSources {
  readonly brokerPids: readonly number[]
  readonly generatorPids: readonly number[]
  readonly directory: string
}

const US_PER_MS = 1000

/** Measures the usage since its construction. */
export class UsageMeter {
  readonly #startMs = performance.now()
  readonly #broker: GroupMeter | undefined
  readonly #generator: GroupMeter
  readonly #others: OtherLoad
  readonly #disk: DiskAccount

  /** @throws {LoadError} `LOAD_PROCESS_UNKNOWN` */
  constructor({ brokerPids, generatorPids, directory }: UsageSources) {
    this.#broker = brokerPids.length === 0 ? undefined : new GroupMeter(brokerPids)
    this.#generator = new GroupMeter(generatorPids)
    this.#others = new OtherLoad([...brokerPids, ...generatorPids])
    this.#disk = new DiskAccount(directory)
    this.#disk.start()
  }

  read(): Usage {
    const elapsedMs = performance.now() - this.#startMs
    const disk = this.#disk.figures()
    return {
      broker: this.#broker?.read(elapsedMs),
      generator: this.#generator.read(elapsedMs),
      otherCores: this.#others.cores(),
      diskBytesPerSecond: disk && (disk.writtenBytes * 1000) / elapsedMs,
    }
  }

  /** CPU time of the broker in microseconds; undefined without its process ids. */
  brokerUs(): number | undefined {
    return this.#broker?.usedUs()
  }
}

class GroupMeter {
  readonly #processes: readonly BrokerProcess[]
  readonly #startUs: number
  readonly #threadsStartUs: ReadonlyMap<string, number>

  constructor(pids: readonly number[]) {
    this.#processes = pids.map((pid) => new BrokerProcess(pid))
    this.#startUs = this.#totalUs()
    this.#threadsStartUs = new Map(this.#threadsUs())
  }

  usedUs(): number {
    return this.#totalUs() - this.#startUs
  }

  read(elapsedMs: number): ProcessUsage {
    const elapsedUs = elapsedMs * US_PER_MS
    const cores = this.usedUs() / elapsedUs
    const threads = this.#threadsUs().map(([id, us]) => us - (this.#threadsStartUs.get(id) ?? 0))
    return {
      cores,
      busiestThreadCores: Math.max(0, ...threads) / elapsedUs,
      memoryBytes: sumOf(this.#processes.map((one) => one.rssAnonBytes())),
    }
  }

  #totalUs(): number {
    return sumOf(this.#processes.map((one) => one.usedUs()))
  }

  #threadsUs(): [string, number][] {
    return this.#processes.flatMap((one) => [...one.threadsUs()])
  }
}
