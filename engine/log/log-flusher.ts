/**
 * Makes the log durable, with one sync for all waiting senders (group commit). Workers call this
 * step in a loop, tests by hand.
 */
import { assert } from '../base/assert.ts'
import { alignDown, MIB } from '../base/units.ts'
import type { FileSystem } from '../file/file-system.ts'

/** The step of {@link LogFlusher.writeBackStep}. It takes a core for well under 1 ms. */
export const WRITE_BACK_BYTES = MIB
/** Several steps, so that the writer does not catch up during a short flush. */
const PREPARED_BYTES = 4 * MIB

export class LogFlusher {
  readonly #files: FileSystem
  readonly #segmentBytes: number
  /** Returns the descriptor that wrote the segment at an offset. */
  readonly #descriptorOf: (segmentStart: number) => number
  #flushedOffset: number
  #writeBackOffset = 0
  #preparedOffset = 0

  constructor(
    files: FileSystem,
    log: { readonly segmentBytes: number; readonly flushedOffset: number },
    descriptorOf: (segmentStart: number) => number,
  ) {
    this.#files = files
    this.#segmentBytes = log.segmentBytes
    this.#flushedOffset = log.flushedOffset
    this.#descriptorOf = descriptorOf
  }

  get flushedOffset(): number {
    return this.#flushedOffset
  }

  /**
   * Syncs every segment that was written between the flushed offset and `writtenOffset`. After an
   * error nothing may be acknowledged any more, because the kernel reports a lost write only once.
   */
  flushStep(writtenOffset: number): number {
    for (const fd of this.syncsUntil(writtenOffset)) this.#files.sync(fd)
    return this.#flushedOffset
  }

  /** The same for a caller that syncs each descriptor itself, before it takes the next one. */
  *syncsUntil(writtenOffset: number): Generator<number, void, undefined> {
    assert(writtenOffset >= this.#flushedOffset, 'the written offset only grows')
    while (this.#flushedOffset < writtenOffset) {
      const segmentStart = this.#flushedOffset - (this.#flushedOffset % this.#segmentBytes)
      yield this.#descriptorOf(segmentStart)
      this.#flushedOffset = Math.min(writtenOffset, segmentStart + this.#segmentBytes)
    }
  }

  /**
   * Sends the new part of the log on its way to the disk, without the page that is still written.
   * A flush of all that a busy log gets in its interval would keep a core from other threads for
   * milliseconds, and the disk from readers. This leaves it little to do, but makes nothing
   * durable.
   */
  writeBackStep(
    writtenOffset: number,
    startWriteBack: (fd: number, start: number, lengthBytes: number) => void,
  ): void {
    const untilOffset = alignDown(writtenOffset, WRITE_BACK_BYTES)
    let offset = Math.max(this.#writeBackOffset, this.#flushedOffset)
    while (offset < untilOffset) {
      const segmentStart = alignDown(offset, this.#segmentBytes)
      const end = Math.min(untilOffset, segmentStart + this.#segmentBytes)
      startWriteBack(this.#descriptorOf(segmentStart), offset - segmentStart, end - offset)
      offset = end
    }
    this.#writeBackOffset = offset
  }

  /**
   * Has the pages after the end of the log allocated, within its segment.
   * @param allocate returns false for a file in which that is not possible
   */
  prepareStep(
    writtenOffset: number,
    allocate: (fd: number, start: number, lengthBytes: number) => boolean,
  ): void {
    const segmentStart = alignDown(writtenOffset, this.#segmentBytes)
    // A full segment may have no successor yet.
    if (segmentStart === writtenOffset) return
    const offset = Math.max(this.#preparedOffset, writtenOffset)
    const wantedEnd = alignDown(writtenOffset, WRITE_BACK_BYTES) + PREPARED_BYTES
    const segmentEnd = segmentStart + this.#segmentBytes
    const end = Math.min(wantedEnd, segmentEnd)
    if (offset >= end) return
    const isPossible = allocate(
      this.#descriptorOf(segmentStart),
      offset - segmentStart,
      end - offset,
    )
    this.#preparedOffset = isPossible ? end : segmentEnd
  }
}
