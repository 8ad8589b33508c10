/** The multiplier of the generator, 2,862,933,555,777,941,757, in words of 32 bits. */
const MULTIPLIER_HIGH = 0x27bb_2ee6
const MULTIPLIER_LOW = 0x87b0_b0fd
const WORD_RANGE = 2 ** 32
const RANGE = 2 ** 31

/**
 * Lamping and Veach's jump consistent hash, with the results of Guava's `Hashing.consistentHash`.
 * RocketMQ's proxy uses that, so message groups keep their queue when a cluster moves over.
 * @param key an int32
 */
export function jumpHash(key: number, bucketCount: number): number {
  // The state has 64 bits. A BigInt would cost more than the rest of a send.
  let high = key >> 31
  let low = key >>> 0
  let bucket = 0
  for (;;) {
    const nextLow = (Math.imul(low, MULTIPLIER_LOW) + 1) >>> 0
    // The product is rounded by far less than a word, so the division restores its upper half.
    const carry = Math.round((low * MULTIPLIER_LOW - nextLow) / WORD_RANGE)
    high = (Math.imul(high, MULTIPLIER_LOW) + Math.imul(low, MULTIPLIER_HIGH) + carry) | 0
    low = nextLow
    const random = (((high >>> 1) + 1) | 0) / RANGE
    const next = Math.trunc((bucket + 1) / random)
    if (next < 0 || next >= bucketCount) return bucket
    bucket = next
  }
}
