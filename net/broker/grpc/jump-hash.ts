const MULTIPLIER = 2_862_933_555_777_941_757n
const STATE_BITS = 64
const DROPPED_BITS = 33n
const RANGE = 2 ** 31

/**
 * Lamping and Veach's jump consistent hash, with the results of Guava's `Hashing.consistentHash`.
 * RocketMQ's proxy uses that, so message groups keep their queue when a cluster moves over.
 */
export function jumpHash(key: number, bucketCount: number): number {
  let state = BigInt(key)
  let bucket = 0
  for (;;) {
    state = BigInt.asUintN(STATE_BITS, state * MULTIPLIER + 1n)
    const random = ((Number(state >> DROPPED_BITS) + 1) | 0) / RANGE
    const next = Math.trunc((bucket + 1) / random)
    if (next < 0 || next >= bucketCount) return bucket
    bucket = next
  }
}
