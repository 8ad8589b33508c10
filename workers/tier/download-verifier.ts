/** Verifies downloaded records on the reading thread. The event loop checks all that it omits. */
import { KIB } from '../../engine/base/units.ts'
import { RECORD_MIN_BYTES } from '../../engine/format/record-format.ts'
import { isIntact, recordBytesAt } from '../../engine/read/record-check.ts'
import { ChecksumBuffer } from '../../engine/simd/checksum-buffer.ts'
import { BLOCK_BYTES } from './tier-blocks.ts'

/** A block begins within a record. To search through a long one costs more than it saves. */
const SEARCHED_BYTES_MAX = 16 * KIB

export class DownloadVerifier {
  readonly #buffer = new ChecksumBuffer(BLOCK_BYTES)

  /** @returns the distances from `physicalOffset` of intact records that lie within one block */
  verify(physicalOffset: number, blocks: readonly Uint8Array[]): Uint32Array {
    const { bytes } = this.#buffer
    const starts: number[] = []
    let base = 0
    for (const block of blocks) {
      // From shared memory, only `fill` is a memcpy.
      bytes.fill(block, 0, block.length)
      for (let at = 0; at + RECORD_MIN_BYTES <= block.length;) {
        const end = at + recordBytesAt(bytes, at, physicalOffset + base + at)
        if (end > block.length || (end === at && at >= SEARCHED_BYTES_MAX)) break
        if (end > at && isIntact(this.#buffer, at, end)) starts.push(base + at)
        at = Math.max(end, at + 1)
      }
      base += block.length
    }
    return new Uint32Array(starts)
  }
}
