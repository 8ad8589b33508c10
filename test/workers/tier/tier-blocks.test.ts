/** The blocks of history, over a log in which each byte follows from its offset. */
import { setImmediate as nextTick } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { GIB, MIB } from '../../../engine/base/units.ts'
import type { LogSpan } from '../../../engine/read/log-span.ts'
import { BLOCK_BYTES, TierBlocks } from '../../../workers/tier/tier-blocks.ts'

const CACHED_COUNT = 16
/** A prime number, so neighbouring blocks differ. */
const PERIOD = 251

function patternAt(offset: number): Uint8Array {
  return Uint8Array.from({ length: PERIOD }, (_, at) => (offset + at) % PERIOD)
}

function isRight({ memory, start, physicalOffset, lengthBytes }: LogSpan): boolean {
  const expected = Buffer.alloc(lengthBytes, patternAt(physicalOffset))
  return expected.equals(memory.bytes.subarray(start, start + lengthBytes))
}

class Reader {
  readonly blocks: TierBlocks
  readonly requests: [startOffset: number, endOffset: number][] = []
  readonly memories = new Set<ArrayBufferLike>()
  isAway = false
  missCount = 0

  constructor(segmentBytes = GIB) {
    const download = async (startOffset: number, targets: readonly Buffer[]): Promise<void> => {
      await Promise.resolve()
      if (this.isAway) throw new Error('away')
      let offset = startOffset
      for (const target of targets) {
        this.memories.add(target.fill(patternAt(offset)).buffer)
        offset += target.length
      }
      this.requests.push([startOffset, offset])
    }
    this.blocks = new TierBlocks({ segmentBytes, cacheBytes: CACHED_COUNT * BLOCK_BYTES, download })
  }

  async read(physicalOffset: number, lengthBytes = 100): Promise<LogSpan> {
    if (this.blocks.find(physicalOffset, lengthBytes) === undefined) {
      this.missCount += 1
      await this.blocks.load([{ physicalOffset, lengthBytes }])
    }
    const span = this.blocks.find(physicalOffset, lengthBytes)!
    if (!isRight(span)) throw new Error(`wrong bytes at ${physicalOffset}`)
    return span
  }

  /** Reads from each block in a range of them. */
  async replay(first: number, end: number, step = 1): Promise<void> {
    for (let block = first; block < end; block += step) {
      this.blocks.noteRead(await this.read(block * BLOCK_BYTES), end * BLOCK_BYTES)
      await nextTick()
    }
  }

  get downloadedCount(): number {
    return this.requests.reduce((sum, [start, end]) => sum + end - start, 0) / BLOCK_BYTES
  }
}

describe('TierBlocks', () => {
  it('joins adjacent blocks and simultaneous readers into one request', async () => {
    const reader = new Reader()
    await Promise.all([reader.read(BLOCK_BYTES - 50), reader.read(7), reader.read(BLOCK_BYTES)])
    expect(reader.requests).toEqual([[0, 2 * BLOCK_BYTES]])
  })

  it('serves a read that exceeds the cache and a request', async () => {
    const reader = new Reader()
    await reader.read(0, 9 * MIB)
    expect(reader.requests.flat()).toEqual([0, 8 * MIB, 8 * MIB, 9 * MIB])
  })

  it('reads ahead of a replay, each block once and not beyond the limit', async () => {
    const reader = new Reader()
    await reader.replay(0, 50)
    expect([reader.missCount, reader.downloadedCount]).toEqual([2, 50])
  })

  it('does not read ahead of scattered reads', async () => {
    const reader = new Reader()
    await reader.replay(0, 50, 10)
    expect(reader.downloadedCount).toBe(5)
  })

  it('needs little more memory than the cache, however much is read', async () => {
    const reader = new Reader()
    await reader.replay(0, 30 * CACHED_COUNT)
    expect(reader.memories.size).toBeLessThanOrEqual(1.5 * CACHED_COUNT)
  })

  it.each(['evicted', 'cleared'])('never reuses a leased block that was %s', async (how) => {
    const reader = new Reader()
    const span = await reader.read(0)
    span.memory.retain()
    if (how === 'cleared') reader.blocks.clear()
    await reader.replay(1, 50)
    expect(isRight(span)).toBe(true)
  })

  it('rejects all readers of a failed download, and repeats it for the next', async () => {
    const reader = new Reader()
    reader.isAway = true
    await Promise.all([0, 7].map((at) => expect(reader.read(at)).rejects.toThrow('away')))
    reader.isAway = false
    await reader.read(0)
    expect(reader.downloadedCount).toBe(1)
  })

  it('reads ahead again after that has failed', async () => {
    const reader = new Reader()
    const span = await reader.read(BLOCK_BYTES - 50)
    reader.isAway = true
    reader.blocks.noteRead(span, GIB)
    await nextTick()
    reader.isAway = false
    await reader.replay(2, 20)
    expect([reader.missCount, reader.downloadedCount]).toEqual([2, 20])
  })

  it.each([1000, BLOCK_BYTES + 1, 700_001])(
    'keeps requests within segments of %i bytes',
    async (size) => {
      const reader = new Reader(size)
      for (let at = 0; at < 20 * size; at += size) {
        reader.blocks.noteRead(await reader.read(at, size), 20 * size)
        await nextTick()
      }
      expect(reader.requests.filter(([start, end]) => (start % size) + end - start > size)).toEqual(
        [],
      )
      expect(reader.downloadedCount * BLOCK_BYTES).toBe(20 * size)
    },
  )
})
