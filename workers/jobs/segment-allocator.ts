/**
 * Creates the next segment of the log in time (AllocateMappedFileService), and closes the
 * descriptors of full ones when they are flushed.
 *
 * A segment is requested when the one before it begins. Only a large second segment is deferred,
 * so that a store with a few messages reserves one. It is requested as soon as the first is
 * filling, a record needs it, or other programs could take its space. A store whose threads start
 * with its first write defers its next segment in the same way, at least until that write.
 */
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../engine/base/real-timers.ts'
import { MIB } from '../../engine/base/units.ts'
import { DiskReserve } from '../../engine/file/disk-reserve.ts'
import type { DiskSpace } from '../../engine/file/disk-space.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { closeDescriptor, type LogSegment } from '../../engine/log/log-segment.ts'
import type { MessageStore } from '../../engine/store/message-store.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { Chore } from '../threads/messages.ts'
import type { SharedState } from '../threads/shared-state.ts'

const RETRY_MS = 500
/** Full segments that may wait for their flush. Each holds a descriptor until then. */
const UNFLUSHED_COUNT_MAX = 4
/** Smaller segments save little space, and can fill within a few writes. */
const DEFERRED_BYTES_MIN = 128 * MIB
/** Share of the first segment. The second then has nearly as much time as any later one. */
const FILLING_RATIO = 1 / 16
/** With free space for fewer segments, the second one is not deferred. */
const FREE_SEGMENTS_MIN = 3

export interface SegmentAllocatorParts {
  /** The new segments are for this store's log. */
  readonly store: Pick<MessageStore, 'log' | 'layout' | 'openSegment'>
  readonly state: SharedState
  /** Adds why retention frees no space. */
  readonly explain: (shortage: StoreError) => StoreError
  readonly logger: Logger
  readonly askHousekeeping: (message: Chore) => void
  /** The log has a new segment. */
  readonly onTaken: () => void
  /** The segment cannot be created now; the allocator will try again. */
  readonly onFailure: () => void
}

export class SegmentAllocator {
  readonly #parts: SegmentAllocatorParts
  /** Start offset of the segment to try again; -1 for none. */
  #failedOffset = -1
  #failedCode = ''
  /** State of the latest attempt, if it is one of {@link hurry}. */
  #urgency: 'none' | 'running' | 'failed' = 'none'
  #timer: NodeJS.Timeout | undefined
  /** Full segments that are not flushed yet, oldest first. */
  readonly #unflushed: LogSegment[] = []
  /** Start offset of the segment that has to wait for their flush; -1 for none. */
  #postponedOffset = -1
  /** The segment whose request is deferred, until the log is written up to `dueOffset`. */
  #deferred: { readonly startOffset: number; readonly dueOffset: number } | undefined

  constructor(parts: SegmentAllocatorParts) {
    this.#parts = parts
  }

  /** Requests or defers the segment after the current one, when the store opens. */
  start(current: LogSegment, awaitsWrite = false): void {
    const { log } = this.#parts.store
    if (log.hasNextSegment) return
    const isSecond = current.sizeBytes >= DEFERRED_BYTES_MIN && log.segments.count === 1
    const dueOffset = Math.max(
      isSecond ? current.startOffset + current.sizeBytes * FILLING_RATIO : 0,
      awaitsWrite ? log.writtenOffset + 1 : 0,
    )
    this.#deferred = { startOffset: current.endOffset, dueOffset }
    this.onWritten(log.writtenOffset)
  }

  onWritten(writtenOffset: number): void {
    if (this.#deferred !== undefined && writtenOffset >= this.#deferred.dueOffset) {
      this.requestDeferred()
    }
  }

  onDiskChecked({ availableBytes }: DiskSpace, { diskFreeBytesMin }: StoreConfig): void {
    const { segmentBytes } = this.#parts.store.log.segments
    if (availableBytes - diskFreeBytesMin < FREE_SEGMENTS_MIN * segmentBytes) this.requestDeferred()
  }

  requestDeferred(): void {
    const deferred = this.#deferred
    this.#deferred = undefined
    if (deferred !== undefined) this.request(deferred.startOffset)
  }

  /** Requests the segment that starts at a physical offset. */
  request(startOffset: number): void {
    this.#parts.askHousekeeping({ kind: 'prepare', startOffset })
  }

  /** The log has begun a segment. Have the full one flushed. */
  onRolled(nextStartOffset: number): void {
    const { segments } = this.#parts.store.log
    const full = segments.find(nextStartOffset - 2 * segments.segmentBytes)
    if (full !== undefined) this.#unflushed.push(full)
    this.#postponedOffset = nextStartOffset
    this.onFlushed()
  }

  onFlushed(): void {
    const { flushedOffset } = this.#parts.state
    const unflushed = this.#unflushed
    while (unflushed[0] !== undefined && unflushed[0].endOffset <= flushedOffset) {
      closeDescriptor(unflushed.shift()!)
    }
    if (this.#postponedOffset < 0 || unflushed.length >= UNFLUSHED_COUNT_MAX) return
    this.request(this.#postponedOffset)
    this.#postponedOffset = -1
  }

  /**
   * Tries a failed segment again, for a record that frees space.
   * @returns false when that has just failed too
   */
  hurry(): boolean {
    const startOffset = this.#failedOffset
    if (this.#urgency === 'failed') return false
    // An attempt is in progress. The record is tried again after it.
    if (startOffset < 0) return true
    clearTimeout(this.#timer)
    this.#failedOffset = -1
    this.#urgency = 'running'
    this.#parts.askHousekeeping({ kind: 'prepare', startOffset, isUrgent: true })
    return true
  }

  /** Frees space for a write to a segment without blocks. @returns false when there is none */
  useReserve(): boolean {
    return new DiskReserve(nodeFileSystem(), this.#parts.store.layout.work).release('progress')
  }

  /** Opens the created segment and gives it to the log. */
  onPrepared(startOffset: number): void {
    const { store, state, onTaken } = this.#parts
    const segment = this.#open(startOffset)
    if (segment === undefined) return
    this.#urgency = 'none'
    // Do this before the first write, because the flush thread looks up the descriptor by segment
    // number.
    state.setSegmentFd(startOffset / segment.sizeBytes, segment.fd)
    store.log.offerSegment(segment)
    onTaken()
  }

  /** Logs each kind of failure once, and tries again until it works. */
  onFailed(startOffset: number, reason: Pick<StoreError, 'code' | 'message'>): void {
    const { code, message } = reason
    const error = reason instanceof StoreError ? reason : new StoreError(code, message)
    if (code !== this.#failedCode) this.#parts.logger.warn(`${describeError(error)}; trying again`)
    this.#failedCode = code
    this.#failedOffset = startOffset
    this.#urgency = this.#urgency === 'running' ? 'failed' : 'none'
    this.#parts.store.log.reportSegmentFailure(this.#parts.explain(error))
    this.#parts.onFailure()
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.retry(), RETRY_MS)
    this.#timer.unref()
  }

  /** Tries a failed segment again; call this when there may be more room. */
  retry(): void {
    const startOffset = this.#failedOffset
    if (startOffset < 0) return
    clearTimeout(this.#timer)
    this.#failedOffset = -1
    this.request(startOffset)
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#failedOffset = -1
    this.#postponedOffset = -1
    this.#deferred = undefined
  }

  #open(startOffset: number): LogSegment | undefined {
    try {
      const segment = this.#parts.store.openSegment(startOffset)
      this.#failedCode = ''
      return segment
    } catch (error) {
      if (!(error instanceof StoreError)) throw error
      this.onFailed(startOffset, error)
      return undefined
    }
  }
}
