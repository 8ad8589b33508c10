import { NS_PER_MS } from '../../../engine/base/units.ts'

/**
 * Identifies a multiset of messages, whatever their order. Each body begins with the time when its
 * send was due, so producers and consumers can both add up a hash of that time.
 */
export interface Tally {
  readonly count: number
  /** The sum of the hashes, modulo 2^32. */
  readonly checksum: number
}

export class MessageTally implements Tally {
  count = 0
  checksum = 0

  add(stampMs: number): void {
    const low = (stampMs * NS_PER_MS) | 0
    const mixed = Math.imul(low ^ (low >>> 16), 0x7feb_352d)
    this.count += 1
    this.checksum = (this.checksum + Math.imul(mixed ^ (mixed >>> 15), 0x846c_a68b)) | 0
  }
}

/** Adds `right` to `left`, or subtracts it with a `factor` of -1. */
export function addTally(left: Tally, right: Tally, factor = 1): Tally {
  return {
    count: left.count + factor * right.count,
    checksum: (left.checksum + Math.imul(factor, right.checksum)) | 0,
  }
}

export const EMPTY_TALLY: Tally = { count: 0, checksum: 0 }
