/**
 * A segment source that is as unkind as its interface allows. It maps nothing and has nothing in
 * memory at first, not even what was just written. Loads are slow, and every fourth new one fails.
 * Memory that it takes back is overwritten, so a reader that uses it without a lease gets garbage.
 */
import { closeSync, openSync, readSync } from 'node:fs'
import { setTimeout as realTimeout } from 'node:timers'
import { StoreError } from '../../engine/base/errors.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { LogMemory, LogRange, LogSpan } from '../../engine/read/log-span.ts'
import type { SegmentSource } from '../../workers/read/segment-source.ts'

const DELAY_MS = 2
const FAILURE_PERIOD = 4
/** What earlier loads have brought is taken back. */
const LOADS_KEPT = 64
const GARBAGE = 0xee

class Window implements LogMemory {
  readonly physicalOffset: number
  readonly bytes: Buffer
  #references = 1

  constructor(physicalOffset: number, bytes: Buffer) {
    this.physicalOffset = physicalOffset
    this.bytes = bytes
  }

  retain(): void {
    if (this.#references === 0) throw new Error('retained memory that was taken back')
    this.#references += 1
  }

  release(): void {
    this.#references -= 1
    if (this.#references === 0) this.bytes.fill(GARBAGE)
  }
}

export class StandInSource implements SegmentSource {
  readonly trustedOffset = Number.POSITIVE_INFINITY
  /** Copies of segments that stay readable after their deletion, by start offset. */
  readonly archive = new Map<number, string>()
  loadCount = 0
  /** While this is true, every load fails. */
  isDown = false
  readonly #log: CommitLog
  /** Where the loads began that have failed. A second failure could use up a reader's patience. */
  readonly #failed = new Set<number | undefined>()
  readonly #loaded: Window[][] = []

  constructor(log: CommitLog) {
    this.#log = log
  }

  get startOffset(): number {
    return Math.min(this.#log.segments.startOffset, ...this.archive.keys())
  }

  find(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    for (const windows of this.#loaded) {
      for (const memory of windows) {
        const start = physicalOffset - memory.physicalOffset
        const isInside = start >= 0 && start + lengthBytes <= memory.bytes.length
        if (isInside) return { physicalOffset, lengthBytes, memory, start }
      }
    }
    return undefined
  }

  async load(ranges: readonly LogRange[]): Promise<void> {
    this.loadCount += 1
    const start = ranges[0]?.physicalOffset
    const isFailing = this.loadCount % FAILURE_PERIOD === 0 && !this.#failed.has(start)
    if (isFailing) this.#failed.add(start)
    await new Promise((resolve) => realTimeout(resolve, DELAY_MS))
    if (isFailing || this.isDown) throw new StoreError('STORE_IO_FAILED', 'the source timed out')
    const windows = ranges.map((range) => this.#read(range))
    if (this.#loaded.unshift(windows) <= LOADS_KEPT) return
    for (const window of this.#loaded.pop()!) setImmediate(() => window.release())
  }

  #read({ physicalOffset, lengthBytes }: LogRange): Window {
    const { segments } = this.#log
    const position = physicalOffset % segments.segmentBytes
    const path = segments.find(physicalOffset)?.path ?? this.archive.get(physicalOffset - position)
    if (path === undefined) throw new StoreError('STORE_IO_FAILED', 'the segment has expired')
    const fd = openSync(path, 'r')
    try {
      const bytes = Buffer.alloc(lengthBytes)
      readSync(fd, bytes, 0, lengthBytes, position)
      return new Window(physicalOffset, bytes)
    } finally {
      closeSync(fd)
    }
  }
}
