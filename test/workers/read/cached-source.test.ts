/** The source of the portable mode, on a log in memory and with small budgets. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { assert } from '../../../engine/base/assert.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import type { CommitLog } from '../../../engine/log/commit-log.ts'
import type { LogSegments } from '../../../engine/log/log-segments.ts'
import { BlockBudget } from '../../../engine/read/block-memory.ts'
import { copyOf, type LogRange, type LogSpan } from '../../../engine/read/log-span.ts'
import { ReadFailures } from '../../../engine/read/read-failures.ts'
import { CachedSource } from '../../../workers/read/cached-source.ts'
import { SegmentLoader } from '../../../workers/read/segment-loader.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SEGMENT_BYTES = 3_000_001
const BUDGET_BYTES = 2 * MIB
/** Its period divides no block size. */
const CONTENTS = Buffer.alloc(4 * SEGMENT_BYTES, new SeededRandom(1).bytes(10_007))

class Log {
  writeObserver: CommitLog['writeObserver']
  readonly segments = { segmentBytes: SEGMENT_BYTES }
  readonly loads: LogRange[] = []
  readonly budgets = {
    written: new BlockBudget(BUDGET_BYTES, 'oldest'),
    loaded: new BlockBudget(BUDGET_BYTES),
    singles: new BlockBudget(BUDGET_BYTES),
  }
  readonly startOffset = 0
  readonly source = new CachedSource(this as unknown as CommitLog, this, this.budgets)
  writtenOffset = 0
  badOffset = -1
  isQuick = false
  readCount = 0

  write(lengthBytes: number): void {
    this.writeObserver!(this.writtenOffset, CONTENTS.subarray(this.writtenOffset), lengthBytes)
    this.writtenOffset += lengthBytes
  }

  async load(range: LogRange, room: () => Buffer): Promise<void> {
    const { physicalOffset: start, lengthBytes } = range
    const end = start + lengthBytes
    this.loads.push(range)
    assert(end <= Math.min(this.writtenOffset, segmentEnd(start)), 'a written range of a segment')
    await nextTick()
    if (start <= this.badOffset && this.badOffset < end) throw new Error('a bad sector')
    CONTENTS.copy(room(), 0, start, end)
  }

  readNow({ physicalOffset, lengthBytes }: LogRange, target: Buffer, start: number): boolean {
    this.readCount += 1
    return CONTENTS.copy(target, start, physicalOffset, physicalOffset + lengthBytes) > 0
  }

  async read(physicalOffset: number, lengthBytes: number): Promise<LogSpan> {
    const span = this.source.find(physicalOffset, lengthBytes)
    if (span !== undefined) return span
    await this.source.load([{ physicalOffset, lengthBytes }])
    return this.source.find(physicalOffset, lengthBytes)!
  }
}

function segmentEnd(offset: number): number {
  return offset - (offset % SEGMENT_BYTES) + SEGMENT_BYTES
}

function isRight(span: LogSpan): boolean {
  const { physicalOffset, lengthBytes } = span
  return copyOf([span]).equals(CONTENTS.subarray(physicalOffset, physicalOffset + lengthBytes))
}

function oldLog(): Log {
  return Object.assign(new Log(), { writtenOffset: 3 * SEGMENT_BYTES })
}

it('serves recent writes without a load, however much else is read', async () => {
  const log = oldLog()
  const start = log.writtenOffset
  for (let count = 0; count < 10; count += 1) log.write(100_000)
  for (let at = 0; at < 2 * SEGMENT_BYTES; at += 700_000) await log.read(at, 200_000)
  expect(isRight(log.source.find(start + 100, 1000)!)).toBe(true)
  expect(isRight(log.source.find(start, 1_000_000)!)).toBe(true)
  expect(log.source.trustedOffset).toBeLessThanOrEqual(start)
})

it('has everything verified that comes from the loader', async () => {
  const log = oldLog()
  log.source.verified.add(5000, 0)
  await log.read(5000, 100)
  expect(log.source.trustedOffset).toBeGreaterThanOrEqual(5100)
  expect(log.source.verified.has(5000, 0)).toBe(false)
})

it('keeps to its budgets, and never changes leased memory (seeded)', async () => {
  const random = new SeededRandom()
  const log = new Log()
  const leased: LogSpan[] = []
  const readOne = async (): Promise<void> => {
    const start = random.below(log.writtenOffset)
    const end = Math.min(log.writtenOffset, segmentEnd(start))
    const span = await log.read(start, 1 + random.below(Math.min(end - start, 20 * KIB)))
    expect(isRight(span), `seed ${random.seed}`).toBe(true)
    if (random.below(4) > 0) return
    span.memory.retain()
    leased.push(span)
  }
  while (log.writtenOffset < 3 * SEGMENT_BYTES) {
    const room = segmentEnd(log.writtenOffset) - log.writtenOffset
    log.write(Math.min(room, 1 + random.below(300 * KIB)))
    log.isQuick = random.below(2) === 0
    await Promise.all([readOne(), readOne(), readOne()])
    await nextTick()
    for (const budget of Object.values(log.budgets)) {
      expect(budget.usedBytes, `seed ${random.seed}`).toBeLessThanOrEqual(BUDGET_BYTES)
    }
  }
  expect(leased.every(isRight), `seed ${random.seed}`).toBe(true)
})

it('serves a record that is larger than its budget, and then returns to that', async () => {
  const log = oldLog()
  expect(isRight(await log.read(10, SEGMENT_BYTES - 10))).toBe(true)
  await log.read(SEGMENT_BYTES, 10)
  expect(log.budgets.loaded.usedBytes).toBeLessThanOrEqual(BUDGET_BYTES)
})

it('reads distant records singly and close ones together, while that is quick', () => {
  const log = Object.assign(oldLog(), { isQuick: true })
  const [first, second] = [0, 100_000].map((offset) => log.source.find(offset, 1000)!)
  expect(first!.start + first!.lengthBytes).not.toBe(second!.start)
  expect(log.source.reachOf(second!)).toBe(0)
  const run = Array.from({ length: 60 }, (_, at) => log.source.find(101_000 + at * 1000, 1000)!)
  expect([first!, second!, ...run].every(isRight)).toBe(true)
  expect([log.readCount, log.loads.length]).toEqual([3, 0])
  expect(log.source.trustedOffset).toBe(log.writtenOffset)
})

it('loads a block once for all who wait for it', async () => {
  const log = oldLog()
  await Promise.all([log.read(100, 100), log.read(300, 100)])
  expect(log.loads).toHaveLength(1)
})

it('fails only the reads that need a bad sector', async () => {
  const log = Object.assign(oldLog(), { badOffset: 5000 })
  expect(isRight(await log.read(100, 100))).toBe(true)
  await expect(log.read(4990, 100)).rejects.toThrow('a bad sector')
})

it('forgets its copies, also those that are on their way', async () => {
  const log = oldLog()
  log.write(100)
  const loading = log.source.load([{ physicalOffset: 0, lengthBytes: 100 }])
  log.source.forget()
  await loading
  expect(log.source.find(0, 100)).toBeUndefined()
  expect(log.source.find(3 * SEGMENT_BYTES, 100)).toBeUndefined()
  expect(log.budgets.written.usedBytes + log.budgets.loaded.usedBytes).toBe(0)
})

it('reads a local segment, and reports one that is too short', async () => {
  using folder = temporaryFolder('loader')
  const segment = { startOffset: 100, path: join(folder.path, 'segment') }
  writeFileSync(segment.path, 'abcdef')
  const segments = { find: () => segment } as unknown as LogSegments
  const loader = new SegmentLoader(segments, new ReadFailures(silentLogger))
  const target = Buffer.alloc(4)
  await loader.load({ physicalOffset: 101, lengthBytes: 2 }, () => target)
  expect(loader.readNow({ physicalOffset: 104, lengthBytes: 2 }, target, 2)).toBe(true)
  expect(target.toString()).toBe('bcef')
  const beyond = { physicalOffset: 104, lengthBytes: 4 }
  expect(loader.readNow(beyond, target, 0)).toBe(false)
  await expect(loader.load(beyond, () => target)).rejects.toHaveProperty('code', 'STORE_IO_FAILED')
})
