import { describe, expect, it } from 'vitest'
import type { LogSegment } from '../../../engine/log/log-segment.ts'
import { BLOCK_BYTES, CACHED_MS, ResidentBlocks } from '../../../engine/read/resident-blocks.ts'

const SEGMENT_BYTES = 3 * BLOCK_BYTES + 8192
const WRITTEN = 2 * SEGMENT_BYTES

/** A segment with a range that is not in memory. It records the questions asked about it. */
function segmentWithout(hole: { from: number; to: number }) {
  const asked: [start: number, lengthBytes: number][] = []
  const isResident = (start: number, lengthBytes: number): boolean => {
    asked.push([start, lengthBytes])
    return start >= hole.to || start + lengthBytes <= hole.from
  }
  const segment = { startOffset: 0, sizeBytes: SEGMENT_BYTES, region: { isResident } }
  return { segment: segment as unknown as LogSegment, asked, hole }
}

describe('the parts of a log in memory', () => {
  let now = 1000

  it('are determined once for each block, and again after some time', () => {
    const { segment, asked, hole } = segmentWithout({ from: 0, to: 0 })
    const blocks = new ResidentBlocks()
    for (const start of [0, 5000, BLOCK_BYTES - 100]) {
      expect(blocks.has(segment, start, 100, WRITTEN, now)).toBe(true)
    }
    expect(asked).toEqual([[0, BLOCK_BYTES]])
    hole.to = SEGMENT_BYTES
    now += CACHED_MS - 1
    expect(blocks.has(segment, 200, 100, WRITTEN, now)).toBe(true)
    now += 1
    expect(blocks.has(segment, 200, 100, WRITTEN, now)).toBe(false)
  })

  it('are determined for each record if a block is there in part', () => {
    const { segment, asked } = segmentWithout({ from: 4096, to: 8192 })
    const blocks = new ResidentBlocks()
    expect(blocks.has(segment, 0, 100, WRITTEN, now)).toBe(true)
    expect(blocks.has(segment, 5000, 100, WRITTEN, now)).toBe(false)
    expect(blocks.has(segment, 9000, 100, WRITTEN, now)).toBe(true)
    expect(asked).toEqual([
      [0, BLOCK_BYTES],
      [0, 100],
      [5000, 100],
      [9000, 100],
    ])
  })

  it('are known up to the first block that is missing, not asked about, or outdated', () => {
    const { segment, hole } = segmentWithout({ from: 2 * BLOCK_BYTES, to: 2 * BLOCK_BYTES + 1 })
    const blocks = new ResidentBlocks()
    const ask = (block: number) => blocks.has(segment, block * BLOCK_BYTES, 100, WRITTEN, now)
    for (const block of [0, 2, 3]) ask(block)
    expect(blocks.knownEnd(segment, 7, now)).toBe(BLOCK_BYTES)
    expect(blocks.knownEnd(segment, BLOCK_BYTES + 7, now)).toBe(BLOCK_BYTES + 7)
    now += CACHED_MS / 2
    ask(1)
    expect(blocks.knownEnd(segment, 7, now)).toBe(2 * BLOCK_BYTES)
    hole.to = 0
    ask(2)
    expect(blocks.knownEnd(segment, 7, now)).toBe(SEGMENT_BYTES)
    now += CACHED_MS / 2
    expect(blocks.knownEnd(segment, 7, now)).toBe(7)
    expect(blocks.knownEnd(segment, BLOCK_BYTES, now)).toBe(3 * BLOCK_BYTES)
  })

  it('include data from the disk as soon as it is read', () => {
    const { segment, hole } = segmentWithout({ from: 0, to: SEGMENT_BYTES })
    const blocks = new ResidentBlocks()
    expect(blocks.has(segment, BLOCK_BYTES, 100, WRITTEN, now)).toBe(false)
    hole.from = SEGMENT_BYTES
    expect(blocks.has(segment, BLOCK_BYTES, 100, WRITTEN, now)).toBe(true)
  })

  it('are determined once for the last block, however far it is written', () => {
    const { segment, asked } = segmentWithout({ from: 4096, to: SEGMENT_BYTES })
    const blocks = new ResidentBlocks()
    expect(blocks.has(segment, 0, 100, 100, now)).toBe(true)
    expect(blocks.has(segment, 9000, 100, 9100, now)).toBe(true)
    expect(asked).toEqual([[0, 100]])
  })

  it('are determined for every block of a long record, up to the end of the file', () => {
    const { segment, asked } = segmentWithout({ from: 2 * BLOCK_BYTES, to: 2 * BLOCK_BYTES + 4096 })
    const blocks = new ResidentBlocks()
    const lengthBytes = 2 * BLOCK_BYTES
    expect(blocks.has(segment, BLOCK_BYTES, lengthBytes, WRITTEN, now)).toBe(false)
    expect(blocks.has(segment, 3 * BLOCK_BYTES, 8192, WRITTEN, now)).toBe(true)
    expect(asked.at(-1)).toEqual([3 * BLOCK_BYTES, 8192])
  })
})
