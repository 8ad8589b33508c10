import { closeSync, fdatasyncSync, fsyncSync, openSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { pid } from 'node:process'
import { performance } from '../../../engine/base/real-timers.ts'
import { PAGE_BYTES, US_PER_MS } from '../../../engine/base/units.ts'

/** The latency of small durable writes on a disk. */
export interface SyncProbe {
  /** Median for 4 KiB, written to allocated blocks, with fdatasync. */
  readonly p50Us: number
  readonly p99Us: number
  readonly sampleCount: number
}

const PAGE_COUNT = 256
const DURATION_MS_MAX = 1000

/** Measures in `directory` for at most a second; its file is removed. @throws a system error */
export function probeSync(directory: string): SyncProbe {
  const path = join(directory, `.agena-sync-probe-${pid}`)
  const fd = openSync(path, 'w')
  try {
    // Writing the blocks first, as a broker does, leaves the file system's journal out.
    writeSync(fd, Buffer.alloc(PAGE_COUNT * PAGE_BYTES), 0, PAGE_COUNT * PAGE_BYTES, 0)
    fsyncSync(fd)
    const samplesMs = measure(fd)
    const at = (share: number): number =>
      samplesMs[Math.floor((samplesMs.length - 1) * share)]! * US_PER_MS
    return { p50Us: at(0.5), p99Us: at(0.99), sampleCount: samplesMs.length }
  } finally {
    closeSync(fd)
    rmSync(path)
  }
}

/** The samples in ms, ascending. */
function measure(fd: number): number[] {
  const page = Buffer.alloc(PAGE_BYTES, 1)
  const samplesMs: number[] = []
  const endMs = performance.now() + DURATION_MS_MAX
  for (let index = 0; index < PAGE_COUNT; index++) {
    const startMs = performance.now()
    if (startMs >= endMs && samplesMs.length > 0) break
    writeSync(fd, page, 0, PAGE_BYTES, index * PAGE_BYTES)
    fdatasyncSync(fd)
    samplesMs.push(performance.now() - startMs)
  }
  return samplesMs.sort((left, right) => left - right)
}
