/**
 * Joins neighbours across loads. When many queues catch up together, the records of each lie far
 * apart, although most of the log is wanted.
 *
 *     blocks:  … ███████████████▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒ …
 *                └─── a run ───┘└── expected ──┘
 *
 * A block is dense when its requests would cost as much as one for all of it. Readers reach a block
 * one after the other, so the first ones would still get small requests. Therefore a long run of
 * dense blocks is expected to continue for its own length. A fast disk sweeps it: it reads the
 * blocks in the order of the log, several at a time, whoever asks for them. In a very long run, it
 * keeps a lead over the requests, so that the disk also works while records are verified.
 */
import { alignDown, KIB, MIB, PAGE_BYTES } from '../../engine/base/units.ts'
import { USUAL_WINDOW_BYTES } from '../../engine/file/hints.ts'
import { CACHED_MS } from '../../engine/read/resident-blocks.ts'
import type { DiskLimits } from './disk-limits.ts'
import type { Extent, FileRanges } from './load-plan.ts'

export const BLOCK_BYTES = 512 * KIB
const BLOCKS_MAX = 16_384
const BLOCK_MS = 5_000
/** A later request for a block that was read whole may mean that it was evicted again. */
export const TAKEN_MS = 2 * CACHED_MS
/** A long run has at least the size of the largest usual message. It may skip a few blocks. */
export const RUN_BYTES_MIN = 4 * MIB
const HOLE_BYTES_MAX = 4 * BLOCK_BYTES
/** A fast disk reads all blocks of a run. Without ample bandwidth, so many must be dense. */
const DENSE_SHARE_MIN = 7 / 8
const EXPECTED_BYTES_MAX = 128 * MIB
/** A slow disk guesses only after the end of a run, and so many blocks unless that grows. */
const GUESSES_MAX = 8
/** The lead and two windows of the kernel are read in vain at a run's end, so each needs more. */
const RUN_WINDOWS_MIN = 8
const RUNS_MAX = 16
const PAGES_PER_WORD = 16
const NO_PAGES = Array.from({ length: BLOCK_BYTES / PAGE_BYTES / PAGES_PER_WORD }, () => 0)

class Block {
  /** A bit for each page in which a request begins. */
  readonly pages = NO_PAGES.slice()
  requestCount = 0
  lengthBytes = 0
  /** Requests that were made by themselves. */
  holeCount = 0
  /** When the last of those was made. */
  holeMs = 0
  isDense = false
  /** Whether the lead from here was looked at. */
  hasLed = false
  /** Infinite until it is taken. */
  takenMs = Number.POSITIVE_INFINITY
  #servedMs = Number.NaN

  /** Forgets the requests for which it was taken. Only new ones justify reading it again. */
  countAnew(): void {
    if (this.#servedMs === this.takenMs) return
    this.#servedMs = this.takenMs
    this.pages.fill(0)
    this.requestCount = this.lengthBytes = this.holeCount = 0
    this.isDense = this.hasLed = false
  }

  /**
   * The pages of old holes may have left memory, and then split nothing. Their requests are served,
   * and must not make the block dense for a later, sparse reader.
   */
  forgetOldHoles(nowMs: number): void {
    if (this.holeCount === 0 || nowMs - this.holeMs < BLOCK_MS) return
    const waitingCount = Math.max(this.requestCount - this.holeCount, 0)
    this.pages.fill(0)
    this.lengthBytes *= waitingCount / Math.max(this.requestCount, 1)
    this.requestCount = waitingCount
    this.holeCount = 0
    this.isDense &&= waitingCount > 0
  }

  /** Groups that read the same records count once. */
  add({ position, lengthBytes }: Extent): void {
    const page = ((position - alignDown(position, BLOCK_BYTES)) / PAGE_BYTES) | 0
    const word = (page / PAGES_PER_WORD) | 0
    const bit = 1 << (page % PAGES_PER_WORD)
    if ((this.pages[word]! & bit) !== 0) return
    this.pages[word]! |= bit
    this.requestCount += 1
    this.lengthBytes += lengthBytes
  }

  isWorthReading(requestBytes: number): boolean {
    return this.wastedShareAt(requestBytes) <= 0
  }

  /** The share of its size that its requests would not cost. */
  wastedShareAt(requestBytes: number): number {
    return 1 - Math.max(this.requestCount * requestBytes, this.lengthBytes) / BLOCK_BYTES
  }

  /** Whether the pieces between its holes would take as many requests as they spare. */
  isTooSplit(requestBytes: number): boolean {
    const { holeCount, requestCount } = this
    const isCostly = (holeCount + 1) * requestBytes > BLOCK_BYTES / 2
    return isCostly && holeCount > 0 && 2 * holeCount >= requestCount
  }
}

type Limits = Pick<
  DiskLimits,
  | 'correctionCount'
  | 'isAmple'
  | 'isFast'
  | 'leadBytes'
  | 'leastRequestBytes'
  | 'probe'
  | 'requestBytes'
  | 'sweepBytes'
  | 'windowBytesMax'
>

export interface Sweep {
  readonly position: number
  readonly lengthBytes: number
  /** See `driveReadAhead`. */
  readonly windowBytesMax: number
}

interface Run {
  readonly path: string
  start: number
  end: number
  denseBytes: number
  /** When it last grew. */
  atMs: number
  /** Blocks that were taken since then without being dense. */
  guessCount: number
}

export class DenseBlocks {
  readonly #limits: Limits
  readonly #byPath = new Map<string, Map<number, Block>>()
  /** Each extent asks for its block several times, and its neighbours for the same one. */
  #last: { readonly path: string; readonly number: number; readonly block: Block } | undefined
  #runs: Run[] = []
  #count = 0
  #untilMs = 0
  #correctionCount = 0

  constructor(limits: Limits) {
    this.#limits = limits
  }

  /** Notes requests as early as they are known. */
  add(extents: readonly Extent[], nowMs: number): void {
    if (nowMs >= this.#untilMs || this.#count >= BLOCKS_MAX) this.#expire(nowMs)
    for (const extent of extents) {
      const block = this.#blockAt(extent.file.path, extent.position, nowMs)
      if (nowMs - block.takenMs >= TAKEN_MS) block.countAnew()
      block.forgetOldHoles(nowMs)
      block.add(extent)
      if (!block.isDense) this.#judge(block, extent.file.path, extent.position, nowMs)
    }
  }

  /** Judges the dense blocks again if the limits were a wrong guess. Call it after each sample. */
  review(nowMs: number): void {
    if (this.#correctionCount === this.#limits.correctionCount) return
    this.#correctionCount = this.#limits.correctionCount
    this.#runs = []
    for (const [path, blocks] of this.#byPath) {
      const dense = [...blocks].filter(([, { isDense }]) => isDense)
      for (const [number, block] of dense.sort(([left], [right]) => left - right)) {
        this.#judge(block, path, number * BLOCK_BYTES, nowMs)
      }
    }
  }

  /**
   * @param isProbe see `request-probe.ts`
   * @returns whether an extent gets a request of its own, since its block is not worth taking
   */
  takeAlone(extent: Extent, isProbe: boolean, nowMs: number): boolean {
    const block = this.#blockAt(extent.file.path, extent.position, nowMs)
    if (block.takenMs <= nowMs) return false
    const { leastRequestBytes, probe, requestBytes } = this.#limits
    const isDense = block.isDense || block.isWorthReading(requestBytes)
    if (!isProbe && (isDense || this.#isInRun(extent, nowMs)) && !block.isTooSplit(requestBytes)) {
      if (isDense && requestBytes > leastRequestBytes) {
        probe.noteReliance(block.wastedShareAt(leastRequestBytes), extent.lengthBytes, nowMs)
      }
      return false
    }
    block.holeCount += 1
    block.holeMs = nowMs
    return true
  }

  holeCountAt({ file, position }: Extent, nowMs: number): number {
    return this.#blockAt(file.path, position, nowMs).holeCount
  }

  /** Whether the block of an extent was taken so long ago that it may have left memory again. */
  isDoubtful({ file, position }: Extent, nowMs: number): boolean {
    return nowMs - this.#blockAt(file.path, position, nowMs).takenMs >= TAKEN_MS
  }

  /** The block of an extent has left memory, and can be taken again. */
  release({ file, position }: Extent, nowMs: number): void {
    this.#blockAt(file.path, position, nowMs).takenMs = Number.POSITIVE_INFINITY
  }

  /** The position of the block around an extent, if it is worth reading, and not taken yet. */
  take(extent: Extent, nowMs: number): number | undefined {
    const block = this.#blockAt(extent.file.path, extent.position, nowMs)
    if (block.takenMs <= nowMs) return undefined
    // The limits may have changed since its last request.
    if (!block.isDense) this.#judge(block, extent.file.path, extent.position, nowMs)
    if (!block.isDense) {
      const run = this.#runOf(extent, nowMs)
      if (run === undefined) return undefined
      run.guessCount += 1
    }
    block.takenMs = nowMs
    return alignDown(extent.position, BLOCK_BYTES)
  }

  /**
   * Takes the blocks around an extent in a long run: from the last one that was taken before it, to
   * a little after it.
   * @returns undefined unless the disk is fast, and such a block is near
   */
  sweep(extent: Extent, nowMs: number): Sweep | undefined {
    const { path } = extent.file
    const { sweepBytes } = this.#limits
    const isTaken = (at: number): boolean => this.#blockAt(path, at, nowMs).takenMs <= nowMs
    const own = alignDown(extent.position, BLOCK_BYTES)
    const run = sweepBytes === 0 || isTaken(own) ? undefined : this.#runOf(extent, nowMs)
    if (run === undefined) return undefined
    let position = own
    for (; position > 0 && !isTaken(position - BLOCK_BYTES); position -= BLOCK_BYTES) {
      if (own - position >= HOLE_BYTES_MAX) return undefined
    }
    return this.#takeSweep(extent.file, run, position, own + sweepBytes, nowMs)
  }

  /** For an extent whose block is taken: the next sweep, if that is due within the lead. */
  lead(extent: Extent, nowMs: number): Sweep | undefined {
    const { leadBytes, sweepBytes } = this.#limits
    const block = this.#blockAt(extent.file.path, extent.position, nowMs)
    // Regions are ahead of their readers already, and know where a backlog ends.
    if (block.hasLed || leadBytes === 0 || extent.file.checks === 'regions') return undefined
    block.hasLed = true
    const run = this.#runOf(extent, nowMs)
    if (run === undefined) return undefined
    const own = alignDown(extent.position, BLOCK_BYTES)
    const end = own + Math.min(leadBytes, run.denseBytes / RUN_WINDOWS_MIN - sweepBytes)
    for (let at = own + BLOCK_BYTES; at <= end; at += BLOCK_BYTES) {
      if (this.#blockAt(run.path, at, nowMs).takenMs > nowMs) {
        return this.#takeSweep(extent.file, run, at, at + sweepBytes, nowMs)
      }
    }
    return undefined
  }

  /** Whether an extent lies within blocks that were just taken, and so needs no request. */
  covers({ file: { path }, position, lengthBytes, extraBytes }: Extent, nowMs: number): boolean {
    if (this.#blockAt(path, position, nowMs).takenMs > nowMs) return false
    const last = position + lengthBytes + extraBytes - 1
    return (
      last < alignDown(position, BLOCK_BYTES) + BLOCK_BYTES ||
      this.#blockAt(path, last, nowMs).takenMs <= nowMs
    )
  }

  /** It ends early at a block that is taken. Nothing is read after the log's last block. */
  #takeSweep(
    { writtenBytes = Number.POSITIVE_INFINITY }: FileRanges,
    run: Run,
    position: number,
    endMax: number,
    nowMs: number,
  ): Sweep | undefined {
    if (position >= writtenBytes) return undefined
    let end = position
    for (; end < Math.min(endMax, writtenBytes); end += BLOCK_BYTES) {
      const block = this.#blockAt(run.path, end, nowMs)
      if (block.takenMs <= nowMs) break
      block.takenMs = nowMs
    }
    const earnedBytes = Math.max(run.denseBytes / RUN_WINDOWS_MIN, USUAL_WINDOW_BYTES)
    const roomBytes = Math.max(writtenBytes - end, 0) / 2
    const windowBytesMax = Math.min(earnedBytes, roomBytes, this.#limits.windowBytesMax)
    return { position, lengthBytes: end - position, windowBytesMax }
  }

  /** A slow disk takes longer to replace the page cache. */
  get #validMs(): number {
    return this.#limits.isFast ? TAKEN_MS : BLOCK_MS
  }

  /** Dense blocks that are not taken yet stay: their requests may wait longer on a slow disk. */
  #expire(nowMs: number): void {
    if (this.#count >= BLOCKS_MAX) this.#byPath.clear()
    this.#last = undefined
    this.#count = 0
    this.#untilMs = nowMs + BLOCK_MS
    for (const [path, blocks] of this.#byPath) {
      for (const [number, block] of blocks) {
        block.forgetOldHoles(nowMs)
        if (!block.isDense || block.takenMs <= nowMs) blocks.delete(number)
      }
      this.#count += blocks.size
      if (blocks.size === 0) this.#byPath.delete(path)
    }
  }

  #isInRun(extent: Extent, nowMs: number): boolean {
    return this.#runOf(extent, nowMs) !== undefined
  }

  /** The long run that has an extent, or is expected to continue that far. */
  #runOf({ file, position }: Extent, nowMs: number): Run | undefined {
    return this.#runs.find(({ atMs, denseBytes, end, guessCount, path, start }) => {
      if (denseBytes < RUN_BYTES_MIN || nowMs - atMs >= this.#validMs || path !== file.path)
        return false
      const { isAmple, isFast } = this.#limits
      if (!isFast && (position < end || guessCount >= GUESSES_MAX)) return false
      if (isFast && !isAmple && denseBytes < (end - start) * DENSE_SHARE_MIN) return false
      return position >= start && position < end + Math.min(denseBytes, EXPECTED_BYTES_MAX)
    })
  }

  #judge(block: Block, path: string, position: number, nowMs: number): void {
    block.isDense = block.isWorthReading(this.#limits.requestBytes)
    if (block.isDense) this.#extendRun(path, position, nowMs)
  }

  #extendRun(path: string, position: number, nowMs: number): void {
    const start = alignDown(position, BLOCK_BYTES)
    const joined = { path, start, end: start + BLOCK_BYTES, denseBytes: BLOCK_BYTES, atMs: nowMs }
    const others = this.#runs.filter((run) => {
      if (nowMs - run.atMs >= this.#validMs) return false
      const holeBytes = Math.max(run.start - joined.end, joined.start - run.end)
      if (run.path !== path || holeBytes > HOLE_BYTES_MAX) return true
      joined.start = Math.min(joined.start, run.start)
      joined.end = Math.max(joined.end, run.end)
      joined.denseBytes += run.denseBytes
      return false
    })
    this.#runs = [...others, { ...joined, guessCount: 0 }].slice(-RUNS_MAX)
  }

  #blockAt(path: string, position: number, nowMs: number): Block {
    const number = Math.floor(position / BLOCK_BYTES)
    const last = this.#last
    const isLast = last?.number === number && last.path === path
    if (isLast && nowMs - last.block.takenMs < this.#validMs) return last.block
    let blocks = this.#byPath.get(path)
    if (blocks === undefined) this.#byPath.set(path, (blocks = new Map()))
    let block = blocks.get(number)
    if (block === undefined || nowMs - block.takenMs >= this.#validMs) {
      blocks.set(number, (block = new Block()))
      this.#count += 1
    }
    this.#last = { path, number, block }
    return block
  }
}
