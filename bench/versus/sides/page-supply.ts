import { execFileSync } from 'node:child_process'
import { readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { GIB, KIB, MIB } from '../../../engine/base/units.ts'
import { libc } from '../../../engine/file/libc.ts'
import { NotInstalledError } from './server.ts'

/** The kernel keeps about as much memory free in any case. */
const FREE_BYTES = 1.5 * GIB
const PROT_READ_WRITE = 0x3
const MAP_PRIVATE_ANONYMOUS = 0x22
const MADV_HUGEPAGE = 14
const MADV_POPULATE_WRITE = 23

/**
 * Fills the page cache, as on a machine that has run for a while. A virtual machine may have given
 * its free memory back to the host. Then each new page that a broker writes costs several
 * microseconds, and the figures depend on what ran before. Reading the holes of a sparse file is
 * cheap, and the kernel reclaims these pages first.
 */
export function useFreeMemory(directory: string): void {
  const freeKib = /^MemFree:\s*(\d+) kB$/m.exec(readFileSync('/proc/meminfo', 'latin1'))?.[1]
  const bytes = Number(freeKib) * KIB - FREE_BYTES
  if (bytes <= 0) return
  const path = join(directory, `.holes-${process.hrtime.bigint()}`)
  writeFileSync(path, '')
  truncateSync(path, bytes - (bytes % MIB))
  // Each core reads a part, since the time goes into faults of the host.
  const coreCount = availableParallelism()
  const partMib = Math.ceil(bytes / MIB / coreCount)
  const input = Array.from({ length: coreCount }, (_, core) => core * partMib).join('\n')
  const read = ['dd', `if=${path}`, 'of=/dev/null', 'bs=1M', 'skip={}', `count=${partMib}`]
  execFileSync('xargs', ['-P', String(coreCount), '-I{}', ...read], { input, stdio: 'pipe' })
}

/**
 * Writes to free memory, and frees it again. The kernel hands it out next, and for a moment the
 * host of a virtual machine still has it mapped. Huge pages take the blocks that the host would
 * get back.
 */
export function touchFreeMemory(bytes: number): void {
  const { errno, madvise, mmap, munmap } = libc()
  const address = Number(mmap(0, bytes, PROT_READ_WRITE, MAP_PRIVATE_ANONYMOUS, -1, 0))
  if (address === -1) throw new Error(`cannot map ${bytes} bytes: error ${errno()}`)
  const results = [MADV_HUGEPAGE, MADV_POPULATE_WRITE].map((one) => madvise(address, bytes, one))
  munmap(address, bytes)
  if (results.some((result) => result !== 0)) {
    throw new NotInstalledError('touching free memory needs huge pages and Linux 5.14')
  }
}
