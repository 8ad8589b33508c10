/** Consumers of a backlog on a simulated disk, with loads that the test completes. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { KIB, MIB, PAGE_BYTES } from '../../../engine/base/units.ts'
import type { ColdRange } from '../../../engine/file/cold-range.ts'
import { MemoryDisk } from '../../../engine/file/memory-file-system.ts'
import { hostOf } from '../../../engine/format/host.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import { BlockVerifier } from '../../../engine/read/block-verifier.ts'
import { GetStatus } from '../../../engine/read/get-status.ts'
import { LOAD_BYTES, type LogBlock } from '../../../engine/read/read-ahead.ts'
import { CACHED_MS } from '../../../engine/read/resident-blocks.ts'
import { messagesOf, SteppedStore } from '../../helpers/stepped-store.ts'

const OPTIONS = {
  segmentBytes: 8 * MIB,
  messageBytesMax: 2 * MIB,
  consumeQueueFileBytes: 20 * 1000,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}
const COUNT = 800
const V6_HOST = hostOf('2001:db8::7', 4711)
const CORRUPT = expect.objectContaining({ code: 'STORE_RECORD_CORRUPT' })

function variedBody(index: number): string {
  if (index === 400) return 'large'.repeat(240 * KIB)
  return index % 50 === 0 ? '' : `订单 ${index} `.repeat(1 + ((index * 7919) % 900))
}

/** A store of one segment that was opened again, and of which nothing is in memory. */
class Backlog {
  readonly disk = new MemoryDisk()
  readonly stepped: SteppedStore
  readonly offsets: number[] = []
  readonly loaded: LogBlock[] = []
  readonly pages = new Set<number>()
  readonly verifier = new BlockVerifier(this.disk)
  isFailing = false
  /** Runs after a block was verified. */
  afterLoad: (block: LogBlock) => void = () => undefined
  #nowMs = performance.now()

  constructor(queueOf: (index: number) => number = () => 0) {
    const filled = new SteppedStore(this.disk, '/store', OPTIONS)
    for (let index = 0; index < COUNT; index += 1) {
      const bornHost = index % 3 === 0 ? V6_HOST : undefined
      this.offsets.push(
        filled.append({ body: variedBody(index), queueId: queueOf(index), bornHost }),
      )
    }
    filled.reput()
    filled.flush()
    filled.kill()
    this.stepped = new SteppedStore(this.disk, '/store', OPTIONS)
    this.stepped.reput()
    const now = vi.spyOn(performance, 'now').mockImplementation(() => this.#nowMs)
    onTestFinished(() => now.mockRestore())
    this.segment.region.isResident = (position, lengthBytes) =>
      pagesOf({ position, lengthBytes }).every((page) => this.pages.has(page))
    this.stepped.store.reader.parts.source.readAhead.loader = {
      prepare: () => true,
      load: (block) => Promise.resolve().then(() => this.#load(block)),
    }
  }

  get segment(): NonNullable<SteppedStore['store']['log']['segments']['first']> {
    return this.stepped.store.log.segments.first!
  }

  /** Flips a bit of the last byte of a record's body or topic. */
  corrupt(index: number, part: 'bodyEnd' | 'topicEnd'): void {
    const { bytes } = this.segment.region
    const view = createRecordView()
    readRecord(bytes, this.offsets[index]!, bytes.length, view, { checkCrc: false })
    bytes[view[part] - 1]! ^= 1
  }

  evict(): void {
    this.pages.clear()
    this.#nowMs += 100 * CACHED_MS
  }

  /** Reads queue 0 to its end, and adds the bodies to `bodies`. */
  async consume(bodies: string[] = []): Promise<string[]> {
    const readAhead = this.stepped.store.reader.parts.source.readAhead
    for (let offset = 0; ; ) {
      const result = this.stepped.get(offset, { messageCountMax: 16 })
      if (result.status === GetStatus.OFFSET_OVERFLOW_ONE) return bodies
      offset = result.nextBeginOffset
      if (result.status === GetStatus.FOUND) {
        bodies.push(...messagesOf(result).map(({ body }) => body.toString()))
      }
      const loads = new Set<Promise<boolean>>()
      for (const range of result.coldRanges) {
        if (!readAhead.collectLoads(range, loads)) this.#read(range)
      }
      await Promise.all(loads)
    }
  }

  #load(block: LogBlock): Uint32Array | undefined {
    this.loaded.push(block)
    if (this.isFailing) return undefined
    this.#read(block)
    const starts = this.verifier.verify(this.segment.fd, block)
    this.afterLoad(block)
    return starts
  }

  #read(range: ColdRange): void {
    for (const page of pagesOf(range)) this.pages.add(page)
  }
}

function pagesOf({ position, lengthBytes }: Omit<ColdRange, 'path'>): number[] {
  const first = Math.floor(position / PAGE_BYTES)
  const length = Math.ceil((position + lengthBytes) / PAGE_BYTES) - first
  return Array.from({ length }, (_, index) => first + index)
}

const ALL_BODIES = Array.from({ length: COUNT }, (_, index) => variedBody(index))

describe('a block verifier', () => {
  it('finds exactly the intact records, whatever their size', () => {
    const backlog = new Backlog()
    const { segment, offsets, verifier } = backlog
    backlog.corrupt(123, 'bodyEnd')
    segment.region.bytes.fill(0, offsets[700], offsets[700]! + 40)
    const limit = backlog.stepped.store.log.writtenOffset
    const found: number[] = []
    for (let position = 0; position < limit; position += LOAD_BYTES) {
      const lengthBytes = Math.min(LOAD_BYTES, limit - position)
      const block = { path: segment.path, position, lengthBytes, physicalOffset: position, limit }
      for (const start of verifier.verify(segment.fd, block)) found.push(position + start)
    }
    expect(found).toEqual(offsets.filter((_, index) => index !== 123 && index !== 700))
  })
})

describe('read-ahead', () => {
  it('loads each block of a backlog once, from the second on', async () => {
    const backlog = new Backlog()
    expect(await backlog.consume()).toEqual(ALL_BODIES)
    const blockCount = Math.ceil(backlog.stepped.store.log.writtenOffset / LOAD_BYTES)
    expect(backlog.loaded.map(({ position }) => position / LOAD_BYTES)).toEqual(
      Array.from({ length: blockCount - 1 }, (_, index) => index + 1),
    )
  })

  it('leaves no checksum of a loaded block to the reader', async () => {
    const backlog = new Backlog()
    // Only a second verification could notice this change.
    backlog.afterLoad = ({ position }) => {
      const at = backlog.offsets[601]! - position
      if (at >= 0 && at < LOAD_BYTES) backlog.corrupt(601, 'bodyEnd')
    }
    const bodies = await backlog.consume()
    expect(bodies).toHaveLength(COUNT)
    expect(bodies[601]).not.toBe(ALL_BODIES[601])
  })

  it.each([
    [601, 'bodyEnd'],
    [601, 'topicEnd'],
    [400, 'bodyEnd'],
  ] as const)('stops at record %i with a wrong %s that was intact before', async (index, part) => {
    const backlog = new Backlog()
    await backlog.consume()
    backlog.evict()
    backlog.corrupt(index, part)
    const bodies: string[] = []
    await expect(backlog.consume(bodies)).rejects.toEqual(CORRUPT)
    expect(bodies).toEqual(ALL_BODIES.slice(0, index))
  })

  it('falls back to reads on demand when loads fail', async () => {
    const backlog = new Backlog()
    backlog.isFailing = true
    backlog.corrupt(601, 'bodyEnd')
    const bodies: string[] = []
    await expect(backlog.consume(bodies)).rejects.toEqual(CORRUPT)
    expect([bodies.length, backlog.loaded.length > 0]).toEqual([601, true])
  })

  it('loads nothing for a queue with few records in the log', async () => {
    const backlog = new Backlog((index) => (index % 100 === 1 ? 0 : 1))
    expect(await backlog.consume()).toHaveLength(COUNT / 100)
    expect(backlog.loaded).toEqual([])
  })

  it('loads nothing that is in memory', async () => {
    const backlog = new Backlog()
    backlog.segment.region.isResident = () => true
    expect(await backlog.consume()).toHaveLength(COUNT)
    expect(backlog.loaded).toEqual([])
  })
})
