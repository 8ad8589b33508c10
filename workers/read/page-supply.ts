/**
 * Keeps the folios of sweeps small where large ones are slow. A virtual machine may return its
 * large free blocks to the host, and the next access to each of their pages then traps. Folios of
 * 16 to 64 KiB mostly come from fragments that it has kept. Elsewhere they only cost CPU time.
 */
import { systemErrorCode } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'

/** A miss in all caches takes a tenth of this, and a trap about three times as much. */
const TRAP_MS = 0.005
/** So many traps must outweigh the quick accesses, since an interrupt looks the same. */
const TRAP_COUNT_MIN = 8
const QUICK_WEIGHT = 1 / 4
/** Small folios hide most traps, so large ones are tried again after this time. */
export const SMALL_MS = 60_000
/** Without a use of its byte, the compiler would drop the read. */
const accessed = new Uint8Array(1)

export class PageSupply {
  readonly #files: FileSystem
  #trapCount = 0
  #smallUntilMs = 0
  #hasSwept = false

  constructor(files: FileSystem) {
    this.#files = files
  }

  /** Times the first access to a page that was just mapped, once after each sweep. */
  probe(mapped: Uint8Array, position: number): void {
    if (!this.#hasSwept) return
    this.#hasSwept = false
    const startMs = performance.now()
    accessed[0] = mapped[position]!
    const endMs = performance.now()
    const change = endMs - startMs >= TRAP_MS ? 1 : -QUICK_WEIGHT
    this.#trapCount = Math.max(this.#trapCount + change, 0)
    if (this.#trapCount < TRAP_COUNT_MIN) return
    this.#trapCount = 0
    this.#smallUntilMs = endMs + SMALL_MS
  }

  /**
   * Runs a sweep, with a new descriptor if its folios should be small: recent kernels enlarge them
   * with each window of a descriptor.
   */
  withDescriptor(fd: number, sweep: (fd: number) => void): void {
    this.#hasSwept = true
    const own = performance.now() < this.#smallUntilMs ? reopen(this.#files, fd) : undefined
    try {
      sweep(own ?? fd)
    } finally {
      if (own !== undefined) this.#files.close(own)
    }
  }
}

/** @returns undefined without `/proc`, or when no descriptor is left */
function reopen(files: FileSystem, fd: number): number | undefined {
  try {
    return files.open(`/proc/self/fd/${fd}`, 'read')
  } catch (error) {
    if (systemErrorCode(error) === undefined) throw error
    return undefined
  }
}
