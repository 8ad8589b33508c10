/** Writes in place of `fallocate`, for file systems that cannot reserve or zero a range. */
import { readSync, writeSync } from 'node:fs'
import { alignUp, MIB, PAGE_BYTES } from '../base/units.ts'

const BYTES_PER_WRITE = MIB

/** Gives every part of a range its blocks by writing its current contents. */
export function rewrite(fd: number, start: number, end: number): void {
  const chunk = Buffer.alloc(Math.min(BYTES_PER_WRITE, Math.max(0, end - start)))
  for (let at = start; at < end;) {
    const count = readSync(fd, chunk, 0, Math.min(chunk.length, end - at), at)
    if (count === 0) return
    for (let done = 0; done < count;) done += writeSync(fd, chunk, done, count - done, at + done)
    at += count
  }
}

export function writeZeros(fd: number, start: number, end: number): void {
  const zeros = Buffer.alloc(Math.min(BYTES_PER_WRITE, Math.max(0, end - start)))
  for (let at = start; at < end;) {
    at += writeSync(fd, zeros, 0, Math.min(zeros.length, end - at), at)
  }
}

/** Zeros only the pages of a range that have data, so that holes stay and no block is needed. */
export function clearRange(fd: number, start: number, lengthBytes: number): void {
  const chunk = Buffer.allocUnsafe(Math.min(BYTES_PER_WRITE, lengthBytes))
  const zeros = Buffer.alloc(chunk.length)
  const hasData = (from: number, to: number) => zeros.compare(chunk, from, to, from, to) !== 0
  for (let at = start, end = start + lengthBytes; at < end;) {
    const count = readSync(fd, chunk, 0, Math.min(chunk.length, end - at), at)
    if (count === 0) return
    for (let from = hasData(0, count) ? 0 : count; from < count;) {
      const to = Math.min(alignUp(at + from + 1, PAGE_BYTES) - at, count)
      if (hasData(from, to)) writeZeros(fd, at + from, at + to)
      from = to
    }
    at += count
  }
}
