/** How much to read around the records that a reader waits for. */
import { KIB, MIB, PAGE_BYTES } from '../../engine/base/units.ts'

/** A block has at least this many times the wanted bytes, up to the largest block size. */
const BLOCK_SHARE = 8
const BLOCK_BYTES_MAX = MIB
/**
 * Two records with at most this gap between them are read together: that takes about as long as a
 * seek.
 */
export const GAP_BYTES_MAX = 64 * KIB

/** The size is a power of two, so smaller blocks never cross the border of a larger one. */
export function blockBytesFor(lengthBytes: number): number {
  let blockBytes = PAGE_BYTES
  while (blockBytes < lengthBytes * BLOCK_SHARE && blockBytes < BLOCK_BYTES_MAX) blockBytes *= 2
  return blockBytes
}
