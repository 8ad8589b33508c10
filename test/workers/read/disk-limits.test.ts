/**
 * Goal: a backlog is read about as fast as its volume allows, whichever limit that has.
 *
 * Method: the pipeline runs on a simulated volume, with a simulated clock.
 */
import { expect, onTestFinished, test, vi } from 'vitest'
import { assert } from '../../../engine/base/assert.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB, MIB, PAGE_BYTES } from '../../../engine/base/units.ts'
import { DiskLimits, SAMPLE_VALID_MS } from '../../../workers/read/disk-limits.ts'
import { type Disk, LoadPipeline } from '../../../workers/read/load-pipeline.ts'
import { RequestProbe } from '../../../workers/read/request-probe.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const QUEUE_COUNT = 4
const LIST_COUNT = 32

/** Serves its requests in order. Each 256 KiB count as one, and pages in memory split a range. */
class Volume implements Disk {
  nowMs = 1
  readBytes = 0
  sweptBytes = 0
  windowBytesMax = 0
  badPosition = -1
  /** The wait of a flush, after the first two seconds. */
  queuedMsMax = 0
  /** While it returns a number, the volume has only so many IOPS. */
  dip = (_nowMs: number): number | undefined => undefined
  /** The volume saves the unused requests of this time, and limits bytes separately. */
  burstMs = 0
  #requestsFreeMs = 0
  #freeMs = 0
  readonly #readyMs = new Map<number, number>()
  readonly #limits: { iops: number; bytesPerSecond: number }

  constructor(iops: number, bytesPerSecond: number) {
    this.#limits = { iops, bytesPerSecond }
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => this.nowMs)
    onTestFinished(() => clock.mockRestore())
  }

  open = () => 1
  close = () => undefined
  has = ({ position }: { position: number }) => this.#readyMs.has(Math.floor(position / PAGE_BYTES))

  limitBandwidth(bytesPerSecond: number) {
    this.#limits.bytesPerSecond = bytesPerSecond
  }

  evict() {
    this.#readyMs.clear()
  }

  announce(ranges: readonly { position: number; lengthBytes: number }[]) {
    for (const range of ranges) {
      const pages = pagesOf(range).filter((page) => !this.#readyMs.has(page))
      if (pages.length === 0) continue
      const bytes = pages.length * PAGE_BYTES
      const { bytesPerSecond } = this.#limits
      const iops = this.dip(this.nowMs) ?? this.#limits.iops
      const pieceCount = pages.filter((page, at) => pages[at - 1] !== page - 1).length
      const count = Math.max(pieceCount, Math.ceil(bytes / (256 * KIB)))
      const startMs = Math.max(this.#freeMs, this.nowMs)
      this.#requestsFreeMs =
        Math.max(this.#requestsFreeMs, startMs - this.burstMs) + (1000 * count) / iops
      this.#freeMs = Math.max(this.#requestsFreeMs, startMs + (1000 * bytes) / bytesPerSecond)
      for (const page of pages) this.#readyMs.set(page, this.#freeMs)
      this.readBytes += bytes
    }
    if (this.nowMs > 2000) this.queuedMsMax = Math.max(this.queuedMsMax, this.#freeMs - this.nowMs)
  }

  sweep(range: { position: number; lengthBytes: number; windowBytesMax: number }) {
    this.windowBytesMax = Math.max(this.windowBytesMax, range.windowBytesMax)
    const isSequel = this.#readyMs.has(range.position / PAGE_BYTES - 1) || range.position === 0
    assert(isSequel && !this.#readyMs.has(pagesOf(range).at(-1)!), 'a sweep continues the log')
    this.sweptBytes += range.lengthBytes
    this.announce([range])
  }

  read({ position }: { position: number }) {
    if (position === this.badPosition) throw new Error('bad sector')
    return true
  }

  map(ranges: readonly { position: number; lengthBytes: number }[]) {
    // A fault reads only its own page.
    for (const page of ranges.flatMap(pagesOf))
      this.announce([{ position: page * PAGE_BYTES, lengthBytes: 1 }])
    this.nowMs = Math.max(
      this.nowMs,
      ...ranges.flatMap(pagesOf).map((at) => this.#readyMs.get(at)!),
    )
    return ranges.every(({ position }) => position !== this.badPosition)
  }
}

function pagesOf({ position, lengthBytes }: { position: number; lengthBytes: number }): number[] {
  const first = Math.floor(position / PAGE_BYTES)
  const length = Math.ceil((position + lengthBytes) / PAGE_BYTES) - first
  return Array.from({ length }, (_, at) => first + at)
}

/** Each queue keeps two loads in flight. A call returns messages per second in its second half. */
function catchUps(volume: Volume, size: number, share: number, count: number) {
  const stride = Math.round(size / share)
  const listCount = count / LIST_COUNT
  const request = (id: number) => {
    const first = Math.floor(id / QUEUE_COUNT) * QUEUE_COUNT * LIST_COUNT + (id % QUEUE_COUNT)
    const list = Array.from({ length: LIST_COUNT }, (_, at) => first + at * QUEUE_COUNT)
    const ranges = list.flatMap((number) => [number * stride, size])
    if (id < listCount) pipeline.add({ id, files: [{ path: 'log', ranges }] })
  }
  let endsMs: number[] = []
  const pipeline = new LoadPipeline(volume, ({ id }) => {
    endsMs.push(volume.nowMs)
    request(id + 2 * QUEUE_COUNT)
  })
  return () => {
    endsMs = []
    for (let id = 0; id < 2 * QUEUE_COUNT; id += 1) request(id)
    while (pipeline.step());
    return (count / 2 / (volume.nowMs - endsMs[listCount / 2 - 1]!)) * 1000
  }
}

const catchUp = (...backlog: Parameters<typeof catchUps>) => catchUps(...backlog)()

const VOLUMES = [
  [100, 20e6, 4096],
  [3000, 125e6, 4096],
  [3000, 20e6, 4096],
] as const
const BACKLOGS = [KIB, 16 * KIB].flatMap((size) =>
  [0.02, 0.2].map((share) => [size, share] as const),
)

test.each(VOLUMES.flatMap((volume) => BACKLOGS.map((backlog) => [...volume, ...backlog] as const)))(
  'with %i IOPS and %i bytes per second, %i messages of %i bytes that are %f of the log',
  (iops, bytesPerSecond, count, size, share) => {
    const oneByOne = Math.min(iops, bytesPerSecond / (size + PAGE_BYTES))
    const wholeLog = bytesPerSecond / (size / share)
    const volume = new Volume(iops, bytesPerSecond)
    expect(catchUp(volume, size, share, count) / Math.max(oneByOne, wholeLog)).toBeGreaterThan(0.9)
    expect(volume.queuedMsMax).toBeLessThan(200)
  },
)

test.each([
  [0, 300],
  [1000, 1300],
  [0, 5000],
  [1000, 9000],
])('a sparse backlog regains its speed after few IOPS from %i to %i ms', (fromMs, untilMs) => {
  const volume = new Volume(3000, 20e6)
  volume.dip = (nowMs) => (nowMs >= fromMs && nowMs < untilMs ? 100 : undefined)
  const count = 16_384
  catchUp(volume, KIB, 0.02, count)
  const singlyMs = untilMs - fromMs + count / 3
  expect(volume.nowMs - singlyMs).toBeLessThan(2000)
})

test.each([1000, 12_000, 1e6])('tests a low request rate that is %i ms old', (pauseMs) => {
  const volume = new Volume(3000, 20e6)
  const again = catchUps(volume, KIB, 0.02, 2048)
  volume.dip = () => 100
  again()
  volume.dip = () => undefined
  volume.evict()
  volume.nowMs += 2000 + pauseMs
  volume.readBytes = 0
  again()
  expect(volume.readBytes / (2048 * 50 * KIB)).toBeLessThan(0.15)
})

test.each([0, 100, 1000])(
  'probes cost little if a volume saves the requests of %i ms',
  (burstMs) => {
    const [count, stride] = [8192, 50 * KIB]
    const volume = Object.assign(new Volume(100, 20e6), { burstMs })
    expect(catchUp(volume, KIB, KIB / stride, count) / (20e6 / stride)).toBeGreaterThan(0.85)
  },
)

test('loads of a few records also correct a low request rate', () => {
  const volume = new Volume(3000, 20e6)
  const pipeline = new LoadPipeline(volume, () => undefined)
  const read = (id: number, length: number) => {
    const ranges = Array.from({ length }, (_, at) => [id * 4 * MIB + at * 100 * KIB, KIB]).flat()
    pipeline.add({ id, files: [{ path: 'log', ranges }] })
    while (pipeline.step());
  }
  volume.dip = () => 100
  read(0, 32)
  volume.dip = () => undefined
  volume.nowMs += 60_000
  volume.readBytes = 0
  for (let id = 1; id <= 200; id += 1) read(id, 4)
  expect(volume.readBytes).toBeLessThan(5 * MIB)
})

test.each([100, 300].flatMap((iops) => [64 * KIB, 256 * KIB, MIB].map((size) => [iops, size])))(
  'corrects a rate of %i IOPS beside a backlog with messages of %i bytes',
  (iops, size) => {
    const [volume, loadCount] = [new Volume(3000, 20e6), 400]
    volume.dip = (nowMs) => (nowMs < 1000 ? iops : undefined)
    const sparse = (id: number) =>
      Array.from({ length: LIST_COUNT }, (_, at) => [(id * LIST_COUNT + at) * 50 * KIB, KIB]).flat()
    const request = (id: number) => {
      const isLarge = id % 2 === 1
      if (isLarge) largeBytes += size
      const ranges = isLarge ? [1024 * MIB + id * 2 * size, size] : sparse(id / 2)
      pipeline.add({ id, files: [{ path: 'log', ranges }] })
    }
    const pipeline = new LoadPipeline(volume, ({ id }) => id < loadCount && request(id + 8))
    let largeBytes = 0
    for (let id = 0; id < 8; id += 2) request(id)
    while (volume.nowMs < 900) pipeline.step()
    for (let id = 1; id < 8; id += 2) request(id)
    while (pipeline.step());
    const spannedBytes = (loadCount / 2) * LIST_COUNT * 50 * KIB
    expect((volume.readBytes - largeBytes) / spannedBytes).toBeLessThan(0.3)
  },
)

test.each([
  [100, 300],
  [130, 1400],
  [3000, 300],
])('with %i IOPS after 100, a probe holds a large look-up for less than %i ms', (iops, msMax) => {
  const [volume, queueCount] = [new Volume(iops, 20e6), 16]
  volume.dip = (nowMs) => (nowMs < 3000 ? 100 : undefined)
  const sparse = (id: number) =>
    Array.from({ length: LIST_COUNT }, (_, at) => [(id * LIST_COUNT + at) * 50 * KIB, KIB]).flat()
  const request = (id: number) => pipeline.add({ id, files: [{ path: 'log', ranges: sparse(id) }] })
  const lookUp = (id: number) => {
    startMs = volume.nowMs
    pipeline.add({ id, files: [{ path: 'log', ranges: [1024 * MIB - id * MIB, 256 * KIB] }] })
  }
  let startMs = 0
  const waitsMs: number[] = []
  const pipeline = new LoadPipeline(volume, ({ id }) => {
    if (id >= 0) return request(id + queueCount)
    waitsMs.push(volume.nowMs - startMs)
    lookUp(id - 1)
  })
  for (let id = 0; id < queueCount; id += 1) request(id)
  while (volume.nowMs < 2000) pipeline.step()
  lookUp(-1)
  while (volume.nowMs < 12_000) pipeline.step()
  expect(Math.max(...waitsMs, volume.nowMs - startMs)).toBeLessThan(msMax)
})

test.each([1, 2, 3])('each load ends once, whatever a probe finds waiting (seed %i)', (seed) => {
  const random = new SeededRandom(seed)
  const volume = new Volume(3000, 20e6)
  volume.dip = (nowMs) => (nowMs % 4000 < 2000 ? 100 : undefined)
  const ended: number[] = []
  const pipeline = new LoadPipeline(volume, ({ id }) => ended.push(id))
  let [id, end] = [0, 0]
  while (id < 400) {
    for (let count = 1 + random.below(4); count > 0; count -= 1) {
      const size = random.below(3) === 0 ? 300 * KIB : KIB
      const length = 1 + random.below(size === KIB ? 40 : 3)
      const ranges = Array.from({ length }, () => [(end += 50 * KIB + size), size]).flat()
      end += size
      pipeline.add({ id: id++, files: [{ path: 'log', ranges }] })
    }
    while (pipeline.step());
    expect([ended.length, new Set(ended).size]).toEqual([id, id])
  }
})

test('records in memory do not make a probe raise the request rate', () => {
  const volume = new Volume(100, 20e6)
  const again = catchUps(volume, KIB, 0.02, 2048)
  again()
  const noteRound = vi.spyOn(RequestProbe.prototype, 'noteRound')
  onTestFinished(() => noteRound.mockRestore())
  volume.nowMs += 6000
  again()
  expect(noteRound.mock.results.map(({ value }) => value)).toEqual([undefined])
})

test.each([600, 2000])('reads a backlog as fast %i ms after its eviction', (pauseMs) => {
  const volume = new Volume(100, 20e6)
  const again = catchUps(volume, 16 * KIB, 0.2, 512)
  again()
  const firstMs = volume.nowMs
  volume.evict()
  volume.nowMs += pauseMs
  again()
  expect(volume.nowMs - pauseMs - firstMs).toBeLessThan(1.1 * firstMs)
})

test('reads whole blocks where an earlier reader has taken its messages one by one', () => {
  const [count, size, stride] = [128, 16 * KIB, 80 * KIB]
  const volume = new Volume(100, 20e6)
  const pipeline = new LoadPipeline(volume, () => undefined)
  const read = (first: number, length: number) => {
    const ranges = Array.from({ length }, (_, at) => [(first + at) * stride, size]).flat()
    pipeline.add({ id: first, files: [{ path: 'log', ranges }] })
    while (pipeline.step());
  }
  // The requests of another backlog tell the limits.
  read(10 * count, 32)
  for (let number = 0; number < count; number += 1) read(number, 1)
  volume.evict()
  volume.nowMs += 6000
  const startMs = volume.nowMs
  read(0, count)
  const wholeLogMs = (1000 * count * stride) / 20e6
  expect((volume.nowMs - startMs) / wholeLogMs).toBeLessThan(1.2)
})

test.each([5e6, 10e6, 20e6])(
  'does not take a fall to %i bytes per second for a lack of IOPS',
  (bytesPerSecond) => {
    const volume = new Volume(3000, 100e6)
    let positions = Array.from({ length: 1536 }, (_, at) => at * 64 * KIB)
    let size = 64 * KIB
    const request = (id: number) => {
      const first = (id - (id % QUEUE_COUNT)) * LIST_COUNT + (id % QUEUE_COUNT)
      const list = Array.from({ length: LIST_COUNT }, (_, at) => first + at * QUEUE_COUNT)
      const ranges = list.flatMap((number) => [positions[number]!, size])
      if (first < positions.length) pipeline.add({ id, files: [{ path: 'log', ranges }] })
    }
    const pipeline = new LoadPipeline(volume, ({ id }) => request(id + 2 * QUEUE_COUNT))
    const read = () => {
      for (let id = 0; id < 2 * QUEUE_COUNT; id += 1) request(id)
      while (pipeline.step());
    }
    read()
    // Dense and sparse stretches alternate, so each sample has both kinds of requests.
    let end = 100 * MIB
    positions = Array.from({ length: 8192 }, (_, at) => (end += at % 300 < 100 ? 2400 : 48_000))
    size = 1200
    volume.limitBandwidth(bytesPerSecond)
    volume.readBytes = 0
    read()
    expect(volume.readBytes / (end - 100 * MIB)).toBeLessThan(0.3)
  },
)

test('reads only the pages of a sparse backlog on a fast disk', () => {
  const volume = new Volume(100_000, 1e9)
  catchUp(volume, KIB, 0.02, 4096)
  expect(volume.readBytes).toBeLessThanOrEqual(4096 * 2 * PAGE_BYTES)
})

test.each([4e6, 6e6, 8e6, 10e6])(
  'reads little besides a sparse backlog of many queues, with %i bytes per second',
  (bytesPerSecond) => {
    const [queueCount, stride] = [64, 41_000]
    const volume = new Volume(500, bytesPerSecond)
    const pipeline = new LoadPipeline(volume, () => undefined)
    for (let id = 0; id < queueCount; id += 1) {
      const list = Array.from({ length: LIST_COUNT }, (_, at) => id + at * queueCount)
      const ranges = list.flatMap((number) => [number * stride, 4 * KIB])
      pipeline.add({ id, files: [{ path: 'log', ranges }] })
    }
    while (pipeline.step());
    expect(volume.readBytes / (queueCount * LIST_COUNT * stride)).toBeLessThan(0.35)
  },
)

test.each([
  [500, 6e6, 4 * KIB, 0.02],
  [500, 6e6, 16 * KIB, 0.02],
  [500, 20e6, 4 * KIB, 0.05],
  [3000, 20e6, KIB, 0.02],
  [3000, 20e6, 16 * KIB, 0.1],
])(
  'with %i IOPS and %i bytes per second, scattered messages of %i bytes take no longer than singly',
  (iops, bytesPerSecond, size, share) => {
    const [count, queueCount] = [8192, 16]
    const random = new SeededRandom(1)
    let end = 0
    const gapBytesMax = 2 * (size / share - size)
    const positions = Array.from({ length: count }, () => (end += size + random.below(gapBytesMax)))
    const volume = new Volume(iops, bytesPerSecond)
    const request = (id: number) => {
      const first = (id - (id % queueCount)) * LIST_COUNT + (id % queueCount)
      const list = Array.from({ length: LIST_COUNT }, (_, at) => first + at * queueCount)
      const ranges = list.flatMap((number) => [positions[number]!, size])
      if (first < count) pipeline.add({ id, files: [{ path: 'log', ranges }] })
    }
    const pipeline = new LoadPipeline(volume, ({ id }) => request(id + queueCount))
    for (let id = 0; id < queueCount; id += 1) request(id)
    while (pipeline.step());
    const singlyMs = (1000 * count) / Math.min(iops, bytesPerSecond / (size + PAGE_BYTES))
    expect(volume.nowMs / singlyMs).toBeLessThan(1.15)
  },
)

test.each([20e6, 125e6].flatMap((rate) => [[33, rate] as const, [0, rate] as const]))(
  'reads little besides a sparse backlog from %i MiB after a dense one, with %i bytes per second',
  (startMib, bytesPerSecond) => {
    const volume = new Volume(3000, bytesPerSecond)
    const pipeline = new LoadPipeline(volume, () => undefined)
    const add = (id: number, start: number, length: number, stride: number) => {
      const ranges = Array.from({ length }, (_, at) => [start + at * stride, 4 * KIB]).flat()
      pipeline.add({ id, files: [{ path: 'log', ranges }] })
    }
    for (let id = 0; id < 8; id += 1) add(id, id * 4 * KIB, 1024, 32 * KIB)
    while (pipeline.step());
    volume.evict()
    volume.nowMs += 600
    volume.readBytes = 0
    add(8, startMib * MIB, 32, MIB)
    while (pipeline.step());
    expect(volume.readBytes).toBeLessThan(5 * MIB)
  },
)

test('reads a dense backlog in blocks, however long its loads wait', () => {
  const volume = new Volume(3000, 6e6)
  const announce = vi.spyOn(volume, 'announce')
  const pipeline = new LoadPipeline(volume, () => undefined)
  for (let id = 0; id < 8; id += 1) {
    const ranges = Array.from({ length: 2048 }, (_, at) => [(8 * at + id) * 4 * KIB, 4 * KIB])
    pipeline.add({ id, files: [{ path: 'log', ranges: ranges.flat() }] })
  }
  while (volume.nowMs < 5500) pipeline.step()
  pipeline.add({ id: 8, files: [{ path: 'log', ranges: [100 * MIB, KIB] }] })
  while (pipeline.step());
  const singles = announce.mock.calls.flat(2).filter(({ lengthBytes }) => lengthBytes === 4 * KIB)
  expect(singles.length / (8 * 2048)).toBeLessThan(0.05)
})

test('a pause of a fast disk does not make it read the whole log for long', () => {
  const volume = new Volume(50_000, 500e6)
  const map = volume.map.bind(volume)
  volume.map = (ranges) => {
    volume.map = map
    volume.nowMs += 150
    return volume.map(ranges)
  }
  catchUp(volume, KIB, 0.02, 65_536)
  expect(volume.readBytes / (65_536 * 50 * KIB)).toBeLessThan(0.3)
})

test('sweeps a dense backlog on a fast disk, in the order of the log', () => {
  const volume = new Volume(100_000, 1e9)
  catchUp(volume, KIB, 0.1, 8192)
  expect(volume.sweptBytes / volume.readBytes).toBeGreaterThan(0.9)
  expect(volume.readBytes).toBeLessThan(8192 * 10 * KIB + 2 * MIB)
})

test('stops sweeping once a disk has shown that it is slow', () => {
  const volume = new Volume(3000, 125e6)
  catchUp(volume, KIB, 0.1, 32_768)
  expect(volume.sweptBytes / volume.readBytes).toBeLessThan(0.1)
})

test.each([
  [125e6, 1],
  [250e6, 2],
  [1e9, 4],
])('at %i bytes per second, a sweep may use a read-ahead of %i MiB', (bytesPerSecond, mib) => {
  const volume = new Volume(100_000, bytesPerSecond)
  catchUp(volume, KIB, 0.1, 32_768)
  expect(Math.round(volume.windowBytesMax / MIB)).toBe(mib)
})

test('the largest messages, far apart, get no large read-ahead', () => {
  const volume = new Volume(100_000, 1e9)
  const pipeline = new LoadPipeline(volume, () => undefined)
  for (let id = 0; id < 64; id += 1) {
    pipeline.add({ id, files: [{ path: 'log', ranges: [id * 40 * MIB, 4 * MIB] }] })
    while (pipeline.step());
  }
  expect(volume.windowBytesMax).toBe(MIB)
})

test.each([250e6, 600e6])('a flush finds little ahead of it at %i bytes per second', (rate) => {
  const volume = new Volume(100_000, rate)
  const pipeline = new LoadPipeline(volume, () => undefined)
  for (let id = 0; id < 400; id += 1) {
    const files = [{ path: 'log', ranges: [id * 4 * MIB, 4 * MIB] }]
    pipeline.add({ id, files, flushes: 'each send' })
    while (pipeline.step());
  }
  expect(volume.sweptBytes).toBe(0)
  expect(volume.queuedMsMax).toBeGreaterThan(2)
  expect(volume.queuedMsMax).toBeLessThan(5)
})

test('sweeps no more after a failed read', () => {
  const volume = new Volume(100_000, 1e9)
  volume.badPosition = 0
  catchUp(volume, KIB, 0.1, 8192)
  expect(volume.sweptBytes).toBe(0)
})

const requests = (length: number, askedBytes: number) =>
  Array.from({ length }, () => ({ askedBytes, holeCount: 0 }))

test('a read that has hung misleads it only until the next sample', () => {
  const limits = new DiskLimits()
  const usualBytes = limits.requestBytes
  limits.note(requests(32, KIB), 8000, 0)
  expect(limits.requestBytes).toBeGreaterThan(usualBytes)
  limits.note(requests(2000, KIB), 100, 100)
  expect(limits).toMatchObject({ requestBytes: usualBytes, inFlightCountMax: 64, isFast: true })
})

test('so do requests that have found their pages in memory', () => {
  const limits = new DiskLimits()
  limits.note(requests(1000, KIB), 100, 0)
  limits.note(requests(16, KIB), 160, 160)
  expect(limits.requestBytes).toBe(256 * KIB)
})

test('a shard that gets 270 requests per second guesses no blocks for three records', () => {
  const limits = new DiskLimits()
  limits.note(requests(32, 2 * KIB), 118, 0)
  expect(3 * limits.requestBytes).toBeLessThan(512 * KIB)
  expect(limits.isFast).toBe(false)
})

test('a volume that serves small and large requests at once misleads it only briefly', () => {
  const limits = new DiskLimits()
  // 1,000 IOPS and 30 MB/s.
  const megabytes = requests(6, 500_000)
  limits.note(requests(100, 4 * KIB), 100, 100)
  limits.note([...requests(70, 4 * KIB), ...megabytes], 100, 200)
  expect(limits.requestBytes).toBe(100_000)
  limits.note([...megabytes, ...megabytes], 200, 400)
  expect([limits.requestBytes, limits.correctionCount]).toEqual([30_000, 1])
})

test('small requests that have waited behind large ones do not tell the request rate', () => {
  const limits = new DiskLimits()
  limits.note([...requests(22, 2 * KIB), ...requests(6, 512 * KIB)], 130, 130)
  limits.note(requests(16, 2 * KIB), 120, 250)
  expect(limits.requestBytes).toBe(16 * KIB)
  limits.note(requests(16, 2 * KIB), 120, 370)
  expect(limits.requestBytes).toBeGreaterThan(128 * KIB)
})

test('after a pause, the first small requests tell the request rate', () => {
  const limits = new DiskLimits()
  // 20 MB/s and 100 IOPS. The second sample is not complete when the catch-up ends.
  limits.note(requests(8, 512 * KIB), 210, 210)
  limits.note(requests(4, 512 * KIB), 105, 315)
  limits.note(requests(16, KIB), 160, 2000)
  expect(limits.requestBytes / (20e6 / 100)).toBeCloseTo(1, 1)
})

test('blocks with pauses between them tell the bandwidth', () => {
  const limits = new DiskLimits()
  for (let second = 1; second <= 8; second += 1) {
    limits.note(requests(1, 512 * KIB), 26, 1000 * second)
  }
  expect(limits.isFast).toBe(false)
})

test('fills the queue of a disk whose samples never tell its request rate', () => {
  const limits = new DiskLimits()
  // A sparse backlog with a few large messages, on a volume with a long latency.
  limits.note([...requests(200, KIB), ...requests(4, 256 * KIB)], 100, 100)
  expect(limits).toMatchObject({ isFast: false, inFlightCountMax: 64 })
})

test('a block among many small requests does not hide the request rate of a slow disk', () => {
  const limits = new DiskLimits()
  // 100 IOPS and 20 MB/s.
  limits.note(requests(8, 512 * KIB), 210, 0)
  for (const nowMs of [200, 400]) {
    limits.note([...requests(16, KIB), ...requests(1, 512 * KIB)], 186, nowMs)
  }
  expect(limits.requestBytes / (20e6 / 100)).toBeCloseTo(1, 1)
})

test.each([60, 100])(
  'keeps its requests in flight behind a queue of %i ms from others',
  (waitMs) => {
    const limits = new DiskLimits()
    limits.note(requests(300, KIB), 100, 0)
    for (let nowMs = 0; nowMs < 3000; nowMs += waitMs) {
      limits.note(requests(limits.inFlightCountMax, KIB), waitMs, nowMs)
    }
    expect(limits.inFlightCountMax).toBe(64)
  },
)

test.each([
  [100, undefined, 8],
  [400, undefined, 52],
  [400, 'occasional', 20],
  [400, 'each send', 20],
] as const)('with %i IOPS and flushes %s, %i requests are in flight', (iops, flushes, count) => {
  const limits = Object.assign(new DiskLimits(), { flushes })
  limits.note(requests(iops, KIB), 1000, 0)
  expect(limits.inFlightCountMax).toBe(count)
})

test('a slow disk keeps its request rate while it is idle', () => {
  const limits = new DiskLimits()
  limits.note(requests(16, KIB), 160, 0)
  limits.update(100 * SAMPLE_VALID_MS)
  expect(limits.requestBytes).toBe(256 * KIB)
})

test('a request rate from the pauses of a fast disk expires', () => {
  const limits = new DiskLimits()
  for (const nowMs of [0, 160]) limits.note(requests(16, KIB), 160, nowMs)
  limits.note(requests(200, 512 * KIB), 100, 160 + SAMPLE_VALID_MS)
  expect(limits.requestBytes).toBe(32 * KIB)
})

test('follows a bandwidth that has fallen, but not a single pause', () => {
  const limits = new DiskLimits()
  const isFastAfter = (waitedMs: number, index: number) => {
    limits.note(requests(100, 512 * KIB), waitedMs, 1000 * index)
    return limits.isFast
  }
  expect([100, 1000, 100, 1000, 1000, 1000].map(isFastAfter).indexOf(false)).toBe(5)
})

test('only a disk that has shown its speed gets more bytes in flight', () => {
  const limitAfter = (waitedMs: number, nowMs = 0) => {
    const limits = new DiskLimits()
    limits.note(requests(200, 512 * KIB), waitedMs, 0)
    limits.update(nowMs)
    return limits.inFlightBytesMax / MIB
  }
  expect([limitAfter(100), limitAfter(800), limitAfter(100, SAMPLE_VALID_MS)]).toEqual([4, 2, 2])
})

test.each([
  [undefined, 250, 2],
  [undefined, 600, 4],
  ['occasional', 250, 2],
  ['occasional', 600, 2],
  ['each send', 250, 1],
] as const)('with flushes %s, %i MB/s get %i MiB in flight', (flushes, megabytes, mib) => {
  const limits = Object.assign(new DiskLimits(), { flushes })
  limits.note(requests(megabytes * 2, 500_000), 1000, 0)
  expect(limits.inFlightBytesMax).toBe(mib * MIB)
  expect(limits.sweepBytes > 0).toBe(flushes === undefined)
})
