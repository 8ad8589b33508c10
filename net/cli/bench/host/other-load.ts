import { existsSync, readFileSync } from 'node:fs'

const TICKS_PER_SECOND = 100
/** Fields of /proc/PID/stat after the name: utime, stime, cutime, cstime. */
const TIME_FIELDS = [11, 12, 13, 14] as const
/** Columns in the first line of /proc/stat: user, nice, system, irq, softirq, steal. */
const BUSY_COLUMNS = [1, 2, 3, 6, 7, 8] as const

/** Measures how many cores are busy with other programs, which distort a measurement. */
export class OtherLoad {
  readonly #pids: readonly number[]
  readonly #startMs = performance.now()
  readonly #startTicks: number

  /** @param pids running processes that this one has started */
  constructor(pids: Iterable<number>) {
    this.#pids = [...pids]
    this.#startTicks = this.#otherTicks()
  }

  /** Average number of busy cores since the constructor. */
  cores(): number {
    const ticks = this.#otherTicks() - this.#startTicks
    const seconds = (performance.now() - this.#startMs) / 1000
    return Math.max(0, ticks / TICKS_PER_SECOND / seconds)
  }

  #otherTicks(): number {
    const own = ['self', ...this.#pids].map((pid) => processTicks(`/proc/${pid}/stat`))
    return busyTicks() - own.reduce((sum, ticks) => sum + ticks, 0)
  }
}

function busyTicks(): number {
  const line = readFileSync('/proc/stat', 'latin1').split('\n', 1)[0]!.split(/\s+/)
  return BUSY_COLUMNS.reduce((sum, column) => sum + Number(line[column]), 0)
}

/** CPU time of a process. Zero when it has ended, which the load reports. */
function processTicks(path: string): number {
  if (!existsSync(path)) return 0
  const fields = readFileSync(path, 'latin1')
    .replace(/^.*\) /s, '')
    .split(' ')
  return TIME_FIELDS.reduce((sum, field) => sum + Number(fields[field]), 0)
}
