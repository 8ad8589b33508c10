import type { Socket } from 'node:net'
import { KIB } from '../../../engine/base/units.ts'

const BYTES_FIRST = 4 * KIB

/** Collects the frames of one connection, which then leave with one write. */
export class LoadOutput {
  /** Changes with {@link reserve}. */
  buffer: Buffer = Buffer.allocUnsafeSlow(BYTES_FIRST)
  /** The collected frames are at `start..end`. The socket may still need the bytes before. */
  #start = 0
  #end = 0
  #socket: Pick<Socket, 'writableLength'> | undefined

  /** Adds room for `bytes` to the collected frames, and returns its position in {@link buffer}. */
  reserve(bytes: number): number {
    // Only now, since an encrypted socket never finishes a write at once.
    if (this.#start === this.#end && this.#socket?.writableLength === 0) this.#start = this.#end = 0
    if (this.#end + bytes > this.buffer.length) {
      const collected = this.collected()
      this.buffer = Buffer.allocUnsafeSlow(
        Math.max(this.buffer.length, 2 * (collected.length + bytes)),
      )
      this.buffer.set(collected)
      this.#start = 0
      this.#end = collected.length
    }
    this.#end += bytes
    return this.#end - bytes
  }

  collected(): Buffer {
    return this.buffer.subarray(this.#start, this.#end)
  }

  /** Writes the collected frames. */
  flush(socket: Pick<Socket, 'write' | 'writableLength'>): void {
    if (this.#start === this.#end) return
    socket.write(this.collected())
    this.#socket = socket
    this.#start = this.#end
  }
}
