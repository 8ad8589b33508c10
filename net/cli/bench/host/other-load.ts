import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { allowedCpus, cpuQuotaOf, textOf } from '../../../../engine/base/control-groups.ts'
import { performance } from '../../../../engine/base/real-timers.ts'
import { sumOf } from '../statistics.ts'

const TICKS_PER_SECOND = 100
/** Fields of /proc/PID/stat after the name: utime, stime, cutime, cstime. */
const TIME_FIELDS = [11, 12, 13, 14]
/** Columns in a line of /proc/stat: user, nice, system, irq, softirq, steal. */
const BUSY_COLUMNS = [1, 2, 3, 6, 7, 8]

/**
 * Measures how many cores other programs take from this process and others, which distorts a
 * measurement. Cores that these may not use, by their affinity or their CPU quota, do not count.
 */
export class OtherLoad {
  /** The cores that the processes can use together. */
  readonly coreCount: number
  readonly #folders: readonly string[]
  readonly #cpus: ReadonlySet<string>
  readonly #root: string
  readonly #startMs = performance.now()
  readonly #startTicks: number

  /** @param root the folder that has `proc` and `sys` */
  constructor(pids: Iterable<number>, root = '/') {
    this.#root = root
    this.#folders = ['self', ...pids].map((pid) => join(root, 'proc', String(pid)))
    this.#cpus = new Set(this.#folders.flatMap(allowedCpus))
    const running = this.#folders.filter((folder) => existsSync(folder))
    const quotas = new Map(running.map((folder) => cpuQuotaOf(folder, root)))
    this.coreCount = Math.min(this.#cpus.size, sumOf([...quotas.values()]))
    this.#startTicks = this.#otherTicks()
  }

  /** Average number of cores since the constructor. */
  cores(): number {
    const ticks = this.#otherTicks() - this.#startTicks
    const seconds = (performance.now() - this.#startMs) / 1000
    const busyCores = Math.min(ticks / TICKS_PER_SECOND / seconds, this.#cpus.size)
    return Math.max(0, busyCores - (this.#cpus.size - this.coreCount))
  }

  #otherTicks(): number {
    const lines = textOf(this.#root, 'proc/stat').split('\n')
    const rows = lines.map((line) => line.split(/ +/)).filter(([name]) => this.#cpus.has(name!))
    const busy = rows.flatMap((row) => BUSY_COLUMNS.map((column) => Number(row[column])))
    const own = this.#folders.flatMap((folder) => {
      const fields = textOf(folder, 'stat').split(') ').at(-1)!.split(' ')
      return TIME_FIELDS.map((field) => Number(fields[field] ?? 0))
    })
    return sumOf(busy) - sumOf(own)
  }
}
