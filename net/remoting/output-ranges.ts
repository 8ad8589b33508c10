/** Larger lists are freed after use. */
const REUSED_COUNT_MAX = 4096

/**
 * Ranges of memory to send, in order. They are kept by address: V8 copies out of a shared mapping
 * word by word, and a `Buffer` for each record costs as much as that copy.
 */
export class OutputRanges {
  buffers: Buffer[] = []
  starts: number[] = []
  lengths: number[] = []
  count = 0
  /** Whether a range may be copied when the socket does not take it at once. */
  #mayCopy: boolean[] = []

  add(buffer: Buffer, start: number, lengthBytes: number, mayCopy: boolean): void {
    const index = this.count
    this.buffers[index] = buffer
    this.starts[index] = start
    this.lengths[index] = lengthBytes
    this.#mayCopy[index] = mayCopy
    this.count = index + 1
  }

  mayCopy(index: number): boolean {
    return this.#mayCopy[index] ?? false
  }

  clear(): void {
    if (this.buffers.length > REUSED_COUNT_MAX) {
      this.buffers = []
      this.starts = []
      this.lengths = []
      this.#mayCopy = []
    }
    // Truncating the array would free its memory too, and `fill` is slow for a few items.
    const end = Math.min(this.count, this.buffers.length)
    for (let index = 0; index < end; index += 1) this.buffers[index] = NOTHING
    this.count = 0
  }
}

const NOTHING = Buffer.alloc(0)

/**
 * Writes ranges to a socket in as few system calls as possible, without blocking and without a copy
 * in user space.
 * @returns the number of bytes that the socket took, 0 also after an error: the next write by Node
 *   reports it.
 */
export type RangeSender = (descriptor: number, ranges: OutputRanges) => number

/** Leaves all output to Node's sockets. */
export const sendNoRanges: RangeSender = () => 0
