import { KIB } from '../../../engine/base/units.ts'
import type { ObjectContent } from '../object-store.ts'
import { combineCrcs } from './combine-crcs.ts'
import type { PartBuffers } from './part-buffers.ts'
import { CLOSED, unavailable } from './unavailable.ts'

/** Small enough to be still in the processor's cache for the checksum. */
const SLICE_BYTES = 512 * KIB

export interface Part {
  readonly bytes: Buffer
  readonly crc: number
}

/** Cuts the content of a put into parts, and checksums each byte once. */
export class ContentReader implements Disposable {
  readonly #content: Buffer | ObjectContent
  readonly #action: string
  readonly #closed: AbortSignal
  readonly #buffers: PartBuffers
  readonly #taken: Buffer[] = []
  remainingBytes: number
  /** CRC-32 of all parts so far. */
  crc = 0

  constructor(
    content: Buffer | ObjectContent,
    action: string,
    closed: AbortSignal,
    buffers: PartBuffers,
  ) {
    this.#content = content
    this.#action = action
    this.#closed = closed
    this.#buffers = buffers
    this.remainingBytes = 'sizeBytes' in content ? content.sizeBytes : content.length
  }

  /** @param spare the bytes of an earlier part that is no longer in use */
  async next(bytesMax: number, spare?: Buffer): Promise<Part> {
    const content = this.#content
    const sizeBytes = Math.min(bytesMax, this.remainingBytes)
    const space =
      'sizeBytes' in content
        ? (spare ?? this.#take(sizeBytes))
        : content.subarray(content.length - this.remainingBytes)
    const bytes = space.subarray(0, sizeBytes)
    let crc = 0
    for (let at = 0; at < sizeBytes; at += SLICE_BYTES) {
      const slice = bytes.subarray(at, at + SLICE_BYTES)
      if ('sizeBytes' in content) await this.#fill(content, slice)
      crc = combineCrcs(crc, this.#buffers.crcOf(slice), slice.length)
    }
    this.remainingBytes -= sizeBytes
    this.crc = combineCrcs(this.crc, crc, sizeBytes)
    return { bytes, crc }
  }

  /** No part may be in use any more. */
  [Symbol.dispose](): void {
    for (const buffer of this.#taken.splice(0)) this.#buffers.release(buffer)
  }

  #take(sizeBytes: number): Buffer {
    const buffer = this.#buffers.take(sizeBytes)
    this.#taken.push(buffer)
    return buffer
  }

  /** Content with a rate limit may take long, and closing must not wait for it. */
  #fill(content: ObjectContent, slice: Buffer): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#closed.aborted) throw unavailable(this.#action, CLOSED)
      const abort = (): void => reject(unavailable(this.#action, CLOSED))
      content
        .read(slice)
        .finally(() => this.#closed.removeEventListener('abort', abort))
        .then(resolve, reject)
      this.#closed.addEventListener('abort', abort)
    })
  }
}
