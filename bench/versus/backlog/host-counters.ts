/** Linux's counters of the cores and a disk. They show which resource a load has waited for. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { diskFolderOf } from '../../../engine/file/block-device.ts'
import type { Sample } from '../metrics.ts'

/** Fields of a disk's `stat`: a number of requests, and their total time. */
const DiskField = { WRITES: 4, WRITES_MS: 7, FLUSHES: 15, FLUSHES_MS: 16 } as const

export interface Counters {
  readonly nowMs: number
  readonly idleMs: number
  /** For how long the event loop was runnable without a core. */
  readonly loopWaitMs: number
  /** See {@link DiskField}. Empty without a block device. */
  readonly disk: readonly number[]
}

export function countersOf(pid: number, directory: string): Counters {
  const folder = diskFolderOf(statSync(directory, { bigint: true }).dev)
  return {
    nowMs: performance.now(),
    idleMs: hostIdleMs(),
    loopWaitMs: numbersIn(`/proc/${pid}/task/${pid}/schedstat`)[1]! / 10 ** 6,
    disk: folder === undefined ? [] : numbersIn(join(folder, 'stat')),
  }
}

/** The disk's times are `w_await` and `f_await` of `iostat`. */
export function waitsBetween(start: Counters, end: Counters): Sample {
  const elapsedMs = end.nowMs - start.nowMs
  const growthOf = (field: number): number => (end.disk[field] ?? 0) - (start.disk[field] ?? 0)
  const meanUs = (total: number, count: number): number | undefined =>
    growthOf(count) === 0 ? undefined : (1000 * growthOf(total)) / growthOf(count)
  return {
    idleCores: (end.idleMs - start.idleMs) / elapsedMs,
    loopWaitPercent: (100 * (end.loopWaitMs - start.loopWaitMs)) / elapsedMs,
    diskWriteUs: meanUs(DiskField.WRITES_MS, DiskField.WRITES),
    diskFlushUs: meanUs(DiskField.FLUSHES_MS, DiskField.FLUSHES),
  }
}

/** The sum of all cores, including their waits for the disk. */
export function hostIdleMs(): number {
  const [idle, waiting] = readFileSync('/proc/stat', 'latin1').split(/ +/, 6).slice(4)
  return (Number(idle) + Number(waiting)) * 10
}

/** CPU times by thread id. A pass may be shorter than the steps of 10 ms in which `stat` counts. */
export function threadsUsOf(pid: number): Map<number, number> {
  const threads = new Map<number, number>()
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    try {
      threads.set(Number(id), numbersIn(`/proc/${pid}/task/${id}/schedstat`)[0]! / 1000)
    } catch (error) {
      if (!['ENOENT', 'ESRCH'].includes(systemErrorCode(error) ?? '')) throw error
    }
  }
  return threads
}

function numbersIn(path: string): number[] {
  return readFileSync(path, 'latin1').trim().split(/\s+/).map(Number)
}
