/** Advice on many mapped ranges in one system call (process_madvise), which needs Linux 6.15. */
import { release } from 'node:os'
import { alignDown } from '../base/units.ts'
import { ADVISED_BYTES_MAX, MADV_POPULATE_READ } from './hints.ts'
import { addressOf, libc } from './libc.ts'
import { setVector, VECTORS_MAX, WORDS_PER_VECTOR } from './send-ranges.ts'

/** The same on all architectures. */
const PROCESS_MADVISE = 440
const PIDFD_SELF = -10_000
const MADV_WILLNEED = 3

export class MappedRanges {
  readonly #words = new Uint32Array(VECTORS_MAX * WORDS_PER_VECTOR)
  readonly #address = addressOf(new Uint8Array(this.#words.buffer))
  #count = 0
  #bytes = 0

  /** @returns undefined where the kernel or a sandbox rejects the call */
  static create(): MappedRanges | undefined {
    // An older host may have a filter that ends the process for a call that it does not know.
    const [major = 0, minor = 0] = release().split(/\D/, 2).map(Number)
    if (major < 6 || (major === 6 && minor < 15)) return undefined
    const ranges = new MappedRanges()
    ranges.add(ranges.#address, 1)
    return ranges.populate() ? ranges : undefined
  }

  add(address: number, lengthBytes: number): void {
    const end = address + lengthBytes
    for (let at = alignDown(address, libc().pageBytes); at < end; at += ADVISED_BYTES_MAX) {
      const bytes = Math.min(end - at, ADVISED_BYTES_MAX)
      if (this.#count < VECTORS_MAX) setVector(this.#words, this.#count++, at, bytes)
      this.#bytes += bytes
    }
  }

  /** Like `announceRead`, and empties the list. @returns false unless all ranges were accepted */
  announce(): boolean {
    return this.#advise(MADV_WILLNEED)
  }

  /** Like `tryPopulate`, and empties the list. @returns false unless all ranges are mapped */
  populate(): boolean {
    return this.#advise(MADV_POPULATE_READ)
  }

  #advise(advice: number): boolean {
    const done = libc().syscall(PROCESS_MADVISE, PIDFD_SELF, this.#address, this.#count, advice, 0)
    const isWhole = Number(done) === this.#bytes
    this.#count = this.#bytes = 0
    return isWhole
  }
}
