/** Sets of queue offsets, as ascending ranges that neither touch nor overlap. */
import { int64, list, object } from './json-shape.ts'

export interface OffsetRange {
  readonly from: number
  /** The offset after its last one. */
  readonly to: number
}

export const OffsetRanges = list(object<OffsetRange>({ from: int64, to: int64 }))

export function sizeOf(ranges: Iterable<OffsetRange>): number {
  let size = 0
  for (const { from, to } of ranges) size += to - from
  return size
}

export function hasOffset(ranges: readonly OffsetRange[], offset: number): boolean {
  return (ranges[firstEndingAfter(ranges, offset)]?.from ?? Number.POSITIVE_INFINITY) <= offset
}

/** Adds a range in place. An empty one changes nothing. */
export function addRange(ranges: OffsetRange[], { from, to }: OffsetRange): void {
  if (to <= from) return
  const start = firstEndingAfter(ranges, from - 1)
  let end = start
  while (end < ranges.length && ranges[end]!.from <= to) end += 1
  const first = end > start ? Math.min(from, ranges[start]!.from) : from
  const last = end > start ? Math.max(to, ranges[end - 1]!.to) : to
  ranges.splice(start, end - start, { from: first, to: last })
}

/** The parts of a range that the set lacks. */
export function* gapsIn(
  ranges: readonly OffsetRange[],
  { from, to }: OffsetRange,
): Generator<OffsetRange, void, undefined> {
  let next = from
  for (let at = firstEndingAfter(ranges, from); next < to; at += 1) {
    const range = ranges[at] ?? { from: to, to }
    if (next < range.from) yield { from: next, to: Math.min(range.from, to) }
    next = range.to
  }
}

/** The parts of the set that lie in a range. */
export function within(ranges: readonly OffsetRange[], { from, to }: OffsetRange): OffsetRange[] {
  return ranges
    .map((range) => ({ from: Math.max(range.from, from), to: Math.min(range.to, to) }))
    .filter((range) => range.from < range.to)
}

function firstEndingAfter(ranges: readonly OffsetRange[], offset: number): number {
  let [low, high] = [0, ranges.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (ranges[middle]!.to > offset) high = middle
    else low = middle + 1
  }
  return low
}
