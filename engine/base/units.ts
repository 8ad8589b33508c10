/** Sizes in bytes. */
export const KIB = 1024
export const MIB = 1024 * KIB
export const GIB = 1024 * MIB

/** Durations in milliseconds. */
export const SECOND_MS = 1000
export const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
export const DAY_MS = 86_400_000

export const US_PER_MS = 1000
export const NS_PER_MS = 1_000_000

/** The page size that segments, padding and mappings are aligned to, in bytes. */
export const PAGE_BYTES = 4 * KIB

/** A disk writes this many bytes completely or not at all. */
export const DISK_BLOCK_BYTES = 512

/** Widths of the integers in RocketMQ's formats, in bytes. */
export const I8_BYTES = 1
export const I16_BYTES = 2
export const I32_BYTES = 4
export const I64_BYTES = 8

/** 2^32: the weight of the high word when a 64-bit integer is read as two halves. */
export const HIGH_WORD = 0x1_0000_0000

/** Smallest multiple of `unit` that is not below `value`. */
export function alignUp(value: number, unit: number): number {
  const rest = value % unit
  return rest === 0 ? value : value + unit - rest
}

/** Largest multiple of `unit` that is not above `value`, which is not negative. */
export function alignDown(value: number, unit: number): number {
  // The operator % is slow for doubles, such as addresses and the positions from another thread.
  return Math.trunc(value / unit) * unit
}
