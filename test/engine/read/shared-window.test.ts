/** When the log is read ahead by position, and for how long its regions count as verified. */
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB } from '../../../engine/base/units.ts'
import { RESIDENT_MS, RecordList } from '../../../engine/read/read-windows.ts'
import { MARGIN_BYTES } from '../../../engine/read/record-check.ts'
import { REGION_BYTES, SharedWindow } from '../../../engine/read/shared-window.ts'

const PULL_COUNT = 32
const END = 32
const QUEUES = Array.from({ length: 1024 }, () => ({}) as never)
/** Of other topics, after each burst. */
const GAP_BYTES = 40 * REGION_BYTES

/** The queues take turns in the log, and some of them are read up to the region END. */
function catchUp({
  queueCount = 4,
  readCount = queueCount,
  groupCount = 1,
  lengthBytes = KIB,
  regionMs = 0,
  corrupt = -1,
  declinedFrom = Number.POSITIVE_INFINITY,
  burstBytes = Number.POSITIVE_INFINITY,
  backlogEnd = Number.POSITIVE_INFINITY,
  hanging = -1,
  resident = -1,
  gapBytes = GAP_BYTES,
  /** From one queue that is read to the next. */
  stepCount = 1,
}: Record<string, number>) {
  const now = vi.spyOn(performance, 'now')
  onTestFinished(() => now.mockRestore())
  const loaded: number[] = []
  const window = new SharedWindow(
    (offsets, isGuess) => {
      if (isGuess && offsets.includes(resident * REGION_BYTES)) return undefined
      if (offsets.includes(hanging * REGION_BYTES)) return new Promise(() => undefined)
      loaded.push(...offsets.map((offset) => offset / REGION_BYTES))
      if (offsets[0]! >= declinedFrom * REGION_BYTES) return Promise.resolve([])
      return Promise.resolve(offsets.filter((offset) => offset !== corrupt * REGION_BYTES))
    },
    (queue, queueOffset) => offsetOf(queues.indexOf(queue as never), queueOffset),
  )
  const queues = Array.from({ length: readCount }, () => ({}) as never)
  const stride = queueCount * lengthBytes
  const offsetOf = (index: number, queueOffset: number) => {
    const own = index * stepCount * lengthBytes + queueOffset * stride
    return own + Math.floor(own / burstBytes) * gapBytes
  }
  for (let start = 0; start < END * REGION_BYTES; start += PULL_COUNT * stride) {
    now.mockReturnValue((start / REGION_BYTES) * regionMs)
    for (const [index, queue] of queues.entries()) {
      const spans = Array.from({ length: PULL_COUNT }, (_, at) => {
        return { physicalOffset: offsetOf(index, start / stride + at), lengthBytes }
      })
      const read = {
        spans,
        messageCount: PULL_COUNT,
        totalBytes: PULL_COUNT * lengthBytes,
        nextBeginOffset: start / stride + PULL_COUNT,
        maxOffset: (backlogEnd * REGION_BYTES) / stride,
      }
      for (let group = 0; group < groupCount; group += 1) {
        window.note(queue, read as never, Number.POSITIVE_INFINITY)
      }
    }
  }
  return { window, loaded }
}

it.each([
  ['one queue', { queueCount: 1 }, 4],
  ['a few queues', { queueCount: 4 }, 4],
  ['a few queues on a slow CPU', { regionMs: 33 }, 4],
  ['more queues', { queueCount: 64 }, 4],
  ['many slow queues', { queueCount: 1024, regionMs: 40 }, 8],
  ['many fast queues', { queueCount: 1024 }, 16],
  ['a quarter of many queues', { queueCount: 1024, readCount: 256, stepCount: 4 }, 16],
  ['many queues whose backlogs end', { queueCount: 1024, backlogEnd: END }, 0],
])('loads each region once, ahead of %s', (_name, load, aheadCount) => {
  const { loaded } = catchUp(load)
  expect(loaded[0]).toBeLessThanOrEqual(8)
  expect(loaded).toEqual(loaded.map((_, index) => loaded[0]! + index))
  expect(loaded.at(-1)).toBe(END + aheadCount)
})

it.each([
  ['a few queues want three quarters', { readCount: 3 }],
  ['many queues want a sixteenth', { queueCount: 1024, readCount: 64, stepCount: 16 }],
  ['they want a quarter, side by side', { queueCount: 1024, readCount: 256 }],
  ['they want a quarter, in short bursts', { queueCount: 256, burstBytes: 2e6, gapBytes: 6e6 }],
  [
    'they want a third, in large messages',
    { queueCount: 60, readCount: 20, lengthBytes: 64 * KIB },
  ],
  ['they want a fifth, in bursts', { queueCount: 1024, burstBytes: 8e6, gapBytes: 32e6 }],
  ['many groups want the same queue', { readCount: 1, groupCount: 8 }],
  ['a few queues come in short bursts', { burstBytes: 6_000_000 }],
  ['a few queues are read at 60 MB/s', { regionMs: 70 }],
  ['a few queues have large messages', { lengthBytes: 16 * KIB }],
])('loads nothing when %s', (_, load) => {
  expect(catchUp(load).loaded).toEqual([])
})

it('loads no region between the bursts of a few queues, or after their backlog', () => {
  const burstBytes = 9 * REGION_BYTES
  const { loaded } = catchUp({ queueCount: 64, burstBytes, backlogEnd: END })
  const places = loaded.map((number) => (number * REGION_BYTES) % (burstBytes + GAP_BYTES))
  expect(loaded.length).toBeGreaterThan(END / 3)
  expect(Math.max(...places)).toBeLessThan(burstBytes)
  expect(catchUp({ backlogEnd: END }).loaded.at(-1)).toBe(END - 1)
})

it('does not take the gap between two bursts for the span of many queues', () => {
  const { loaded } = catchUp({ queueCount: 300, burstBytes: 70_000_000 })
  expect(loaded.length).toBeGreaterThan(0.8 * END)
  expect(loaded.length).toBeLessThan(1.3 * END)
})

it('vouches only for verified regions, and only for a moment', async () => {
  const { window } = catchUp({ corrupt: 20 })
  const startOf = (number: number) => number * REGION_BYTES + MARGIN_BYTES
  const vouches = (offset: number, nowMs = 0) => window.verifiedEnd(offset, nowMs) > offset
  expect(vouches(startOf(15))).toBe(false)
  await nextTick()
  expect(window.verifiedEnd(startOf(15), 0)).toBe(startOf(20))
  expect([19, 20].map((number) => window.covers(startOf(number), 0))).toEqual([true, false])
  const edges = [startOf(20) - 1, startOf(20), startOf(21) - 1, startOf(21)]
  expect(edges.map((offset) => vouches(offset))).toEqual([true, false, false, true])
  expect(vouches(startOf(15), RESIDENT_MS)).toBe(false)
})

it('lets only wide reads wait, and only for a load in progress', async () => {
  const inRegion = (number: number) => number * REGION_BYTES + MARGIN_BYTES
  const { window } = catchUp({ queueCount: 1024, resident: 20 })
  expect(window.awaitedAt(0, inRegion(20))).toBeUndefined()
  expect(window.awaitedAt(inRegion(29.5), inRegion(30))).toBeUndefined()
  const awaited = window.awaitedAt(0, inRegion(30))
  expect(awaited).toBeInstanceOf(Promise)
  await awaited
  expect(window.awaitedAt(0, inRegion(30))).toBeUndefined()
  expect(window.verifiedEnd(inRegion(30), 0)).toBeGreaterThan(inRegion(30))
})

it('gives up a load that hangs, so that its readers load their own records', async () => {
  const offset = 30 * REGION_BYTES + MARGIN_BYTES
  const { window } = catchUp({ queueCount: 1024, hanging: 30 })
  expect(window.covers(offset, 0)).toBe(true)
  await window.awaitedAt(0, offset)
  expect([window.awaitedAt(0, offset), window.covers(offset, 0)]).toEqual([undefined, false])
  expect(window.verifiedEnd(offset, 0)).toBeLessThanOrEqual(offset)
})

/** The first reads of all queues miss their records. @returns the loads that they wait for */
function missAll(window: SharedWindow, { maxOffset = PULL_COUNT, isUnfiltered = true } = {}) {
  return QUEUES.flatMap((queue, index) => {
    const list = new RecordList(isUnfiltered)
    for (let at = 0; at < PULL_COUNT; at += 1) list.add((at * QUEUES.length + index) * KIB, KIB)
    list.endOffset = PULL_COUNT
    return window.noteMiss(queue, [], list, maxOffset) ?? []
  })
}

/** A window that has loaded the regions of an earlier catch-up. */
async function afterCatchUp(load: Record<string, number> = {}) {
  const { window, loaded } = catchUp(load)
  await nextTick()
  window.clear()
  loaded.length = 0
  return { window, loaded }
}

it.each([
  ['only their own span at the end of a backlog', { maxOffset: PULL_COUNT }, 8],
  ['the next span too', { maxOffset: 10 * PULL_COUNT }, 17],
])(
  'loads %s for the first reads that miss, and lets most of them wait',
  async (_name, reads, count) => {
    // The last regions of a log are incomplete. The first lists bring others into memory.
    const { window, loaded } = await afterCatchUp({ declinedFrom: END + 3, resident: 2 })
    const waits = missAll(window, reads)
    expect(loaded).toEqual(Array.from({ length: count }, (_, index) => index))
    expect(waits.length / QUEUES.length).toBeCloseTo(0.75, 1)
  },
)

it.each([
  ['that have a filter', {}, false],
  ['on an unknown disk', { readCount: 1 }, true],
  ['after three loads were declined', { declinedFrom: END + 2 }, true],
])('loads nothing for misses %s', async (_, earlier, isUnfiltered) => {
  const { window, loaded } = await afterCatchUp(earlier)
  expect([missAll(window, { isUnfiltered }), loaded]).toEqual([[], []])
})

it('lets no read wait twice for regions that hang', async () => {
  const { window } = await afterCatchUp({ hanging: 7 })
  const waits = missAll(window)
  expect(waits.length).toBeGreaterThan(0)
  await Promise.all(waits)
  window.clear()
  expect(missAll(window)).toEqual([])
})

it('ends an unverified run where the next region may be verified', async () => {
  const { window } = catchUp({ corrupt: 20 })
  await nextTick()
  const offset = 20.5 * REGION_BYTES
  expect(window.unverifiedEnd(offset, 0)).toBe(21 * REGION_BYTES + MARGIN_BYTES)
  expect(window.unverifiedEnd(offset, RESIDENT_MS)).toBe(Number.POSITIVE_INFINITY)
})

it('ignores the loads that began before the log was cut', async () => {
  const { window } = catchUp({})
  window.clear()
  await nextTick()
  expect(window.verifiedEnd(15 * REGION_BYTES, 0)).toBeLessThanOrEqual(15 * REGION_BYTES)
})
