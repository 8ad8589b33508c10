/** The requests that the loader's thread makes, and their order. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { sumOf } from '../../../net/cli/bench/statistics.ts'
import { BLOCK_BYTES, DenseBlocks, TAKEN_MS } from '../../../workers/read/dense-blocks.ts'
import {
  DiskLimits,
  IN_FLIGHT_BYTES_MAX,
  IN_FLIGHT_COUNT_MAX,
} from '../../../workers/read/disk-limits.ts'
import { LoadPipeline, type LoadReport } from '../../../workers/read/load-pipeline.ts'
import { EXTENT_BYTES_MAX, extentsOf, type FileRanges } from '../../../workers/read/load-plan.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

function spread(count: number, stride: number, first = 0, path = 'log'): FileRanges {
  const ranges = Array.from({ length: count }, (_, at) => [first + at * stride, KIB]).flat()
  return { path, ranges }
}

function run(loads: readonly FileRanges[], badPosition = -1) {
  // A pause of the test would pass for a sample of the disk's speed.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(1)
  onTestFinished(() => clock.mockRestore())
  const seen = {
    announced: [] as number[],
    reports: [] as LoadReport[],
    depth: 0,
    bytesAheadMax: 0,
    opens: 0,
    waits: 0,
  }
  let [waitedCount, waitedBytes, closes] = [0, 0, 0]
  const pipeline = new LoadPipeline(
    {
      open(path) {
        if (path === 'gone') throw Object.assign(new Error('no such file'), { code: 'ENOENT' })
        return ++seen.opens
      },
      close: () => {
        closes += 1
      },
      has: () => true,
      announce: (ranges) => void seen.announced.push(...ranges.map((one) => one.lengthBytes)),
      sweep: (range) => void seen.announced.push(range.lengthBytes),
      map(ranges) {
        seen.depth = Math.max(seen.depth, seen.announced.length - waitedCount)
        seen.bytesAheadMax = Math.max(seen.bytesAheadMax, sumOf(seen.announced) - waitedBytes)
        waitedBytes += sumOf(ranges.map((one) => one.lengthBytes))
        seen.waits += 1
        waitedCount += ranges.length
        return ranges.every(({ position }) => position !== badPosition)
      },
      read({ position }) {
        if (position === badPosition) throw Object.assign(new Error('bad'), { code: 'EIO' })
        return true
      },
    },
    (report) => seen.reports.push(report),
  )
  for (const [id, file] of loads.entries()) pipeline.add({ id, files: [file] })
  while (pipeline.step());
  expect(closes).toBe(seen.opens)
  return seen
}

it('keeps many distant records in flight, reads nothing else, and reports once', () => {
  expect(run([spread(500, 50 * KIB)])).toMatchObject({
    announced: Array(500).fill(KIB),
    reports: [{ id: 0, isVerified: false }],
    depth: IN_FLIGHT_COUNT_MAX,
    // The first requests end together, because the disk is still unknown.
    opens: 2,
    waits: 32,
  })
})

it('bounds the bytes that a flush finds ahead of it', () => {
  const { bytesAheadMax } = run([{ path: 'log', ranges: [0, 64 * MIB] }])
  // The rest of a sweep follows the request that has started it.
  expect(bytesAheadMax).toBeGreaterThanOrEqual(IN_FLIGHT_BYTES_MAX)
  expect(bytesAheadMax).toBeLessThanOrEqual(1.5 * IN_FLIGHT_BYTES_MAX)
})

it('serves look-ups and pulls before long loads have ended', () => {
  const counts = [1000, 1000, 32, 1]
  const { reports } = run(counts.map((count, at) => spread(count, MIB, 0, `file ${at}`)))
  expect(reports.map(({ id }) => id)).toEqual([3, 2, 0, 1])
})

it('does not let look-ups starve a long load', () => {
  const lookUps = Array.from({ length: 100 }, (_, at) => spread(1, 0, at * MIB))
  const { reports } = run([spread(64, MIB), ...lookUps])
  expect(reports.findIndex(({ id }) => id === 0)).toBeLessThan(3)
})

it('reads blocks whole for many queues, but not for many groups of one queue', () => {
  const blockCount = (distance: number): number => {
    const loads = Array.from({ length: 100 }, (_, at) => spread(8, BLOCK_BYTES, at * distance))
    return sumOf(run(loads).announced.filter((bytes) => bytes >= BLOCK_BYTES)) / BLOCK_BYTES
  }
  expect([blockCount(5 * KIB), blockCount(0)]).toEqual([8, 0])
})

it('lets neither a sweep nor the kernel read beyond the log', () => {
  const writtenBytes = 16 * MIB
  const extents = extentsOf([{ ...spread(800, 20 * KIB), writtenBytes }])
  const limits = new DiskLimits()
  limits.update(1)
  const blocks = new DenseBlocks(limits)
  blocks.add(extents, 1)
  blocks.take(extents[0]!, 1)
  const sweeps = extents.flatMap((extent) => blocks.sweep(extent, 1) ?? [])
  const reaches = sweeps.map((one) => one.position + one.lengthBytes + 2 * one.windowBytesMax)
  expect(Math.max(...reaches)).toBe(writtenBytes)
  expect(sweeps[0]!.windowBytesMax).toBe(MIB)
})

it('maps the records of a sweep in few steps', () => {
  const loads = [0, 1, 2, 3].map((queue) => spread(400, 40 * KIB, queue * 10 * KIB))
  expect(run(loads).waits).toBeLessThan((4 * 400) / 20)
})

it.each([
  { bytesPerMs: 250_000, step: 1, isSwept: true },
  { bytesPerMs: 250_000, step: 2, isSwept: false },
  { bytesPerMs: 1_000_000, step: 2, isSwept: true },
])('reads the blocks between dense ones only with ample bandwidth: %o', (row) => {
  const limits = new DiskLimits()
  limits.note([{ askedBytes: 100 * row.bytesPerMs, holeCount: 0 }], 100, 1)
  const blocks = new DenseBlocks(limits)
  const inBlock = (number: number) => extentsOf([spread(20, 20 * KIB, number * BLOCK_BYTES)])
  for (let count = 0; count < 16; count += 1) blocks.add(inBlock(count * row.step), 1)
  expect(blocks.sweep(inBlock(0)[0]!, 1) !== undefined).toBe(row.isSwept)
})

it.each([
  { runMib: 128, bytesPerMs: 2_000_000, leadMib: 10 },
  { runMib: 32, bytesPerMs: 2_000_000, leadMib: 4 },
  { runMib: 8, bytesPerMs: 2_000_000, leadMib: 0 },
  { runMib: 128, bytesPerMs: 250_000, leadMib: 0 },
  { runMib: 128, bytesPerMs: 2_000_000, leadMib: 0, flushes: 'occasional' as const },
  { runMib: 128, bytesPerMs: 2_000_000, leadMib: 0, checks: 'regions' as const },
])('sweeps ahead of the requests only in a long run on a very fast disk: %o', (row) => {
  const limits = new DiskLimits()
  limits.flushes = row.flushes
  limits.note([{ askedBytes: 100 * row.bytesPerMs, holeCount: 0 }], 100, 1)
  const blocks = new DenseBlocks(limits)
  let [position, leadBytes] = [0, 0]
  for (; position < row.runMib * MIB; position += BLOCK_BYTES) {
    const extents = extentsOf([{ ...spread(20, 20 * KIB, position), checks: row.checks }])
    blocks.add(extents, 1)
    if (!blocks.covers(extents[0]!, 1)) blocks.take(extents[0]!, 1)
    const sweep = blocks.lead(extents[1]!, 1)
    if (sweep !== undefined) leadBytes = sweep.position + sweep.lengthBytes - position
  }
  expect(Math.ceil(leadBytes / MIB)).toBe(row.leadMib)
})

it.each([
  { writtenBytes: undefined, isBeyond: true },
  { writtenBytes: 128 * MIB, isBeyond: false },
])('asks the disk for the lead, as far as the log is written: %o', ({ writtenBytes, isBeyond }) => {
  using update = vi.spyOn(DiskLimits.prototype, 'update')
  update.mockImplementation(function (this: DiskLimits) {
    this.sweepBytes = MIB
    this.leadBytes = 8 * MIB
  })
  const { announced, bytesAheadMax } = run([{ path: 'log', ranges: [0, 128 * MIB], writtenBytes }])
  expect(bytesAheadMax).toBeGreaterThan(8 * MIB)
  expect(sumOf(announced) > 128 * MIB).toBe(isBeyond)
})

it('fails only the loads with a bad sector or a missing file', () => {
  const loads = [spread(9, MIB), spread(9, MIB, 0, 'gone'), spread(9, MIB, 100 * KIB), spread(0, 0)]
  const reports = run(loads, 3 * MIB).reports.sort((left, right) => left.id - right.id)
  expect(reports.map(({ failure }) => failure && [failure.code, failure.position])).toEqual([
    ['EIO', 3 * MIB],
    ['ENOENT', 0],
    undefined,
    undefined,
  ])
})

it('covers ranges of any order and size before it counts them as read (seeded)', () => {
  const random = new SeededRandom()
  expect(extentsOf([spread(32, 8 * KIB)])).toHaveLength(1)
  for (let round = 0; round < 200; round += 1) {
    const pairOf = () => [random.below(600), 1 + random.below(2 ** random.below(10))]
    const kib = Array.from({ length: 12 }, pairOf).flat()
    const read = new Uint8Array(2048)
    let index = 0
    for (const extent of extentsOf([{ path: 'log', ranges: kib.map((count) => count * KIB) }])) {
      expect(extent.lengthBytes).toBeLessThanOrEqual(EXTENT_BYTES_MAX)
      read.fill(1, extent.position / KIB, (extent.position + extent.lengthBytes) / KIB)
      for (; index < extent.rangesEnd; index += 2) {
        const own = read.subarray(kib[index], kib[index]! + kib[index + 1]!)
        expect(own.includes(0), `seed ${random.seed}`).toBe(false)
      }
    }
    expect(index).toBe(kib.length)
  }
})

it('requests nothing within a block that was just taken, and takes it again later', () => {
  const blocks = new DenseBlocks(new DiskLimits())
  const extents = extentsOf([spread(25, 20 * KIB)])
  const [first, second] = [extents[0]!, extents[1]!]
  const [across] = extentsOf([spread(1, 0, BLOCK_BYTES - 1)])
  for (const nowMs of [0, TAKEN_MS]) {
    expect(blocks.covers(second, nowMs)).toBe(false)
    blocks.add(extents, nowMs)
    expect([blocks.take(first, nowMs), blocks.take(second, nowMs)]).toEqual([0, undefined])
    expect([blocks.covers(second, nowMs), blocks.covers(across!, nowMs)]).toEqual([true, false])
  }
})

it('forgets a taken block also if no other one was asked for', () => {
  const blocks = new DenseBlocks(new DiskLimits())
  const extents = extentsOf([spread(25, 20 * KIB)])
  blocks.add(extents, 0)
  blocks.take(extents[0]!, 0)
  expect([0, TAKEN_MS].map((nowMs) => blocks.covers(extents[1]!, nowMs))).toEqual([true, false])
})

it.each([
  { servedCount: 40, isTaken: false },
  { servedCount: 20, isTaken: true },
])('keeps a block that was read in pieces dense only for waiting requests: %o', (row) => {
  const blocks = new DenseBlocks(new DiskLimits())
  const extents = extentsOf([spread(20, 24 * KIB), spread(20, 24 * KIB, 8 * KIB)])
  for (const extent of extents.slice(0, row.servedCount)) {
    blocks.add([extent], 1)
    blocks.takeAlone(extent, true, 1)
  }
  blocks.add(extents.slice(row.servedCount), 1)
  const [sparse] = extentsOf([spread(1, KIB, 500 * KIB)])
  blocks.add([sparse!], 60_000)
  expect(blocks.takeAlone(sparse!, false, 60_000)).toBe(!row.isTaken)
})

it('keeps its verdicts when a volume is about as it was guessed', () => {
  const limits = new DiskLimits()
  const blocks = new DenseBlocks(limits)
  const extents = extentsOf([spread(1000, 256 * KIB)])
  // 100 requests per second, and then 20 MB. The records of other queues are not known yet.
  limits.note(new Array(16).fill({ askedBytes: KIB, holeCount: 0 }), 160, 1)
  blocks.add(extents, 1)
  limits.note(new Array(8).fill({ askedBytes: BLOCK_BYTES, holeCount: 0 }), 210, 2)
  blocks.review(2)
  expect(blocks.takeAlone(extents[500]!, false, 2)).toBe(false)
})

it.each([
  { spacing: 160 * KIB, isTaken: false },
  { spacing: 20 * KIB, isTaken: true },
])('judges blocks again when a volume has less bandwidth than usual: %o', (row) => {
  const limits = new DiskLimits()
  const blocks = new DenseBlocks(limits)
  const extents = extentsOf([spread(1000, row.spacing)])
  // 200 requests per second, and then 10 MB.
  limits.note(new Array(20).fill({ askedBytes: KIB, holeCount: 0 }), 100, 1)
  blocks.add(extents, 1)
  expect(blocks.take(extents[0]!, 1)).toBe(0)
  limits.note(new Array(8).fill({ askedBytes: BLOCK_BYTES, holeCount: 0 }), 420, 2)
  blocks.review(2)
  expect(blocks.take(extents[500]!, 2) !== undefined).toBe(row.isTaken)
})

it('loads regions in their order, and lets a pull pass them', () => {
  const regions = [16, 4, 4].map((count, at) => {
    return { path: 'log', ranges: [at * 16 * MIB, count * MIB], checks: 'regions' as const }
  })
  const { reports } = run([...regions, spread(32, MIB, 0, 'other')])
  expect(reports.map(({ id }) => id)).toEqual([3, 0, 1, 2])
})

it('declines regions on a slow disk, and loads the rest', () => {
  using update = vi.spyOn(DiskLimits.prototype, 'update')
  update.mockImplementation(function (this: DiskLimits) {
    this.isFast = false
  })
  const region = { path: 'log', ranges: [0, 4 * MIB], checks: 'regions' as const }
  const { announced, reports } = run([region, spread(2, MIB)])
  expect(announced).toEqual([KIB, KIB])
  expect(reports.map(({ isDeclined }) => isDeclined)).toEqual([true, undefined])
})

it('has no bandwidth to spare on a slow disk, also after a pause', () => {
  const limits = new DiskLimits()
  expect(limits.hasBandwidthToSpare).toBe(true)
  limits.note([{ askedBytes: 12 * MIB, holeCount: 0 }], 100, 100)
  limits.update(60_000)
  expect(limits.hasBandwidthToSpare).toBe(false)
})
