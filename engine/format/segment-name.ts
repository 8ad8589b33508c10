/**
 * Segments of the commit log and files of consume queues are named after the offset of their first
 * byte, as 20 decimal digits (RocketMQ's `UtilAll.offset2FileName`).
 */

import { assert } from '../base/assert.ts'

const NAME_DIGITS = 20
const NAME_PATTERN = /^\d{20}$/

/** Whether a number can be an offset. One that was read from a corrupt file may have any value. */
export function isOffset(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0
}

/** The name of the segment that starts at this offset, in bytes. */
export function segmentName(startOffset: number): string {
  assert(isOffset(startOffset), 'not an offset')
  return String(startOffset).padStart(NAME_DIGITS, '0')
}

/** Start offset of the segment with this name, in bytes; undefined for other names. */
export function parseSegmentName(name: string): number | undefined {
  if (!NAME_PATTERN.test(name)) return undefined
  const startOffset = Number(name)
  return Number.isSafeInteger(startOffset) ? startOffset : undefined
}
