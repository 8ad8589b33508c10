import { MIB } from '../../../engine/base/units.ts'
import { OUTPUT_CHUNK_BYTES } from '../../remoting/shared-output.ts'
import type { OutgoingMessage } from './outgoing-message.ts'

const FREE_BYTES_MAX = 8 * MIB

/**
 * Whether a socket would refer to the application's buffer, even after the send has timed out.
 * The connection itself copies a body that fits into a chunk.
 */
export function needsCopy({ body, isBatch, source, sysFlag }: OutgoingMessage): boolean {
  if (body.length <= OUTPUT_CHUNK_BYTES) return false
  return !isBatch && sysFlag === 0 && typeof source?.[0]?.body === 'object'
}

/** Reuses the memory for copies of large bodies: new memory costs more than the copy. */
export class BodyCopies {
  readonly #free: ArrayBufferLike[] = []
  #freeBytes = 0

  copy(body: Buffer): Buffer {
    const memory = this.#free.pop()
    const bytes = memory?.byteLength ?? 0
    this.#freeBytes -= bytes
    const fits = bytes >= body.length && bytes <= 2 * body.length
    const copy = fits ? Buffer.from(memory!, 0, body.length) : Buffer.allocUnsafeSlow(body.length)
    copy.set(body)
    return copy
  }

  /** Takes a copy back that no socket refers to. */
  recycle({ buffer }: Buffer): void {
    if (this.#freeBytes + buffer.byteLength > FREE_BYTES_MAX) return
    this.#freeBytes += buffer.byteLength
    this.#free.push(buffer)
  }
}
