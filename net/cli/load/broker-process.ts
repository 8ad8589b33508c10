import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { KIB } from '../../../engine/base/units.ts'
import { LoadError } from './errors.ts'

/** Fields of /proc/PID/stat after the command's name, which may itself contain blanks. */
const USER_TICKS_FIELD = 11
const SYSTEM_TICKS_FIELD = 12
/** Linux shows CPU time in hundredths of a second (USER_HZ), whatever its own tick is. */
const US_PER_TICK = 10_000

/** Reads the CPU time and memory of a process from /proc. */
export class BrokerProcess {
  readonly #pid: number

  /** @throws {LoadError} `LOAD_PROCESS_UNKNOWN` for an unknown process */
  constructor(pid: number) {
    this.#pid = pid
    this.usedUs()
  }

  /** CPU time in microseconds, in steps of 10 ms. */
  usedUs(): number {
    return this.#usOf(this.#read('stat'))
  }

  /** CPU time of each thread in microseconds, by its id. @param name the start of their names */
  threadsUs(name = ''): Map<string, number> {
    const threads = new Map<string, number>()
    for (const id of this.#reading(() => readdirSync(`/proc/${this.#pid}/task`))) {
      try {
        const stat = readFileSync(`/proc/${this.#pid}/task/${id}/stat`, 'latin1')
        if (stat.startsWith(`${id} (${name}`)) threads.set(id, this.#usOf(stat))
      } catch (error) {
        if (!hasEnded(error)) throw error
      }
    }
    return threads
  }

  /** Anonymous memory: heaps and stacks, but no mapped files. */
  rssAnonBytes(): number {
    return Number(/^RssAnon:\s*(\d+) kB$/m.exec(this.#read('status'))?.[1]) * KIB
  }

  /** The bytes that it has had read from a disk so far; 0 where the kernel does not count them. */
  readBytes(): number {
    if (!existsSync('/proc/self/io')) return 0
    return Number(/^read_bytes: (\d+)$/m.exec(this.#read('io'))?.[1])
  }

  #usOf(stat: string): number {
    const fields = stat.replace(/^.*\) /s, '').split(' ')
    return (Number(fields[USER_TICKS_FIELD]) + Number(fields[SYSTEM_TICKS_FIELD])) * US_PER_TICK
  }

  #read(name: string): string {
    return this.#reading(() => readFileSync(`/proc/${this.#pid}/${name}`, 'latin1'))
  }

  #reading<T>(read: () => T): T {
    try {
      return read()
    } catch (cause) {
      const name = `the process ${this.#pid}`
      if (hasEnded(cause)) throw new LoadError('LOAD_PROCESS_UNKNOWN', `${name} is not running`)
      throw new LoadError('LOAD_PROCESS_UNKNOWN', `cannot read ${name}`, { cause })
    }
  }
}

function hasEnded(error: unknown): boolean {
  return ['ENOENT', 'ESRCH'].includes(systemErrorCode(error) ?? '')
}

/** Measures a group of processes since its construction. Times are in microseconds. */
export class ProcessMeter {
  readonly #pids: readonly number[]
  readonly #processes: readonly BrokerProcess[]
  readonly #startUs: number
  readonly #threadsStartUs: ReadonlyMap<string, number>

  /** @throws {LoadError} `LOAD_PROCESS_UNKNOWN`, as do all methods */
  constructor(pids: readonly number[]) {
    this.#pids = pids
    this.#processes = pids.map((pid) => new BrokerProcess(pid))
    this.#startUs = this.#sum((one) => one.usedUs())
    this.#threadsStartUs = new Map(this.#processes.flatMap((one) => [...one.threadsUs()]))
  }

  usedUs(): number {
    return this.#sum((one) => one.usedUs()) - this.#startUs
  }

  /** The main threads run the event loops. Theirs is undefined if they were idle, as in a JVM. */
  threads(): { readonly loopUs: number | undefined; readonly busiestUs: number } {
    let loopUs = 0
    let busiestUs = 0
    for (const [id, us] of this.#processes.flatMap((one) => [...one.threadsUs()])) {
      const usedUs = us - (this.#threadsStartUs.get(id) ?? 0)
      busiestUs = Math.max(busiestUs, usedUs)
      if (this.#pids.includes(Number(id))) loopUs += usedUs
    }
    return { loopUs: loopUs === 0 ? undefined : loopUs, busiestUs }
  }

  /** The time of each of Agena's network threads. */
  networkThreadsUs(): number[] {
    const threads = this.#processes.flatMap((one) => [...one.threadsUs('network-')])
    return threads.map(([id, us]) => us - (this.#threadsStartUs.get(id) ?? 0))
  }

  rssAnonBytes(): number {
    return this.#sum((one) => one.rssAnonBytes())
  }

  #sum(read: (process: BrokerProcess) => number): number {
    return this.#processes.reduce((sum, one) => sum + read(one), 0)
  }
}
