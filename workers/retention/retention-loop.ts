/**
 * Deletes the oldest segments, and stops appends while the disk is short of room. A pure function
 * decides, see {@link decideRetention}. This loop on the event loop carries the decision out:
 *
 *   check       housekeeping reads the free space, and the age of the oldest segment
 *   decide      at most one segment is deleted at a time
 *   holds       whoever still needs it keeps it (`holds.ts`)
 *   room        sends stop while too little is left (`log-room.ts`)
 *   streams     drop the segment's events, and save where that leaves them
 *   remove      the segment leaves the log: reads no longer find it, minimum offsets move up
 *   close       once no reader uses its memory, the mapping and the descriptor are closed
 *   delete      housekeeping deletes the file durably
 *   trim        reput deletes the parts of queues and index that point before the log's new start
 */

import { unreachable } from '../../engine/base/assert.ts'
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { LogSegment } from '../../engine/log/log-segment.ts'
import {
  type DeletionReason,
  decideRetention,
  type RetentionDecision,
  type RetentionFacts,
  roomBytes,
} from '../../engine/store/retention.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { StoreReader } from '../read/store-reader.ts'
import type { StoreStreams } from '../streams/store-streams.ts'
import type { LogProgress } from '../threads/log-progress.ts'
import type { Chore, DiskCheck, FromWorker, ToHousekeeping, ToReput } from '../threads/messages.ts'
import {
  type DeletionCause,
  followsMaster,
  type Hold,
  type Holds,
  type Occasion,
  ROOM_SEGMENTS_MAX,
  type SegmentCopy,
} from './holds.ts'
import { LogRoom } from './log-room.ts'

/** Time between two checks while the disk is getting full. */
const TIGHT_CHECK_MS = 1_000
/** Time between two checks while a segment is still being read, or its queues are not flushed. */
const WAITING_CHECK_MS = 100
/** The same while a trim waits. */
const TRIM_CHECK_MS = 5
/** The share of the log whose holders are named while the disk is filling. */
const FORESEEN_SHARE = 0.25

const REASONS: Readonly<Record<DeletionReason, string>> = {
  age: 'it has expired',
  space: 'the disk needs free space',
  size: 'the log exceeds its size limit',
  trim: 'the log is trimmed',
}

const STREAMS_ARE_LOCAL =
  'named streams need their segments on the local disk: trim the log, or let it expire'

export type RetentionMessage = Extract<
  FromWorker,
  { readonly kind: 'disk-checked' | 'segment-deleted' | 'segment-not-deleted' }
>

export interface RetentionParts {
  readonly store: {
    readonly log: CommitLog
    /** The settings as they are now. */
    readonly config: StoreConfig
    readonly flushedOffset: number
    readonly reputOffset: number
    /** Requests a flush of the log up to here. */
    wantFlush(offset: number): void
    readonly holds: Holds
    readonly reads: StoreReader
    readonly streams: StoreStreams | undefined
    readonly tier: object | undefined
    readonly progress: Pick<LogProgress, 'pause' | 'whenFlushed'>
  }
  readonly logger: Logger
  readonly askHousekeeping: (message: ToHousekeeping) => void
  readonly askReput: (message: ToReput) => void
  /** Whether a program's listener needs a segment. Of one in a tier, it gets only the range. */
  readonly isNeeded: (segment: LogSegment) => boolean
  /** Connections still hold parts of a deleted segment after the grace period. */
  readonly onHeld: (segment: LogSegment) => void
  /** Refused appends may succeed now, or waiting ones are refused from now on. */
  readonly onRoomChange: () => void
}

/** The oldest segment of a replica, which its disk needs. */
export interface WantedSegment {
  readonly endOffset: number
  readonly isExpired: boolean
}

/** What the disks of its slaves ask of a master. */
export interface SlaveNeeds {
  readonly wanted: WantedSegment | undefined
  /** Why sends would wait for slaves in vain. */
  readonly shortage: string | undefined
  /** Beyond this physical offset, too few slaves have room for the log. */
  readonly endOffset: number
  /** Nothing is confirmed without slaves that have yet to tell their room. */
  readonly isUnknown: boolean
}

/** The deletion of the oldest segment, if no hold objects. */
interface Due {
  readonly segment: LogSegment
  readonly reason: DeletionReason
  readonly cause: DeletionCause
  readonly copy: SegmentCopy
  readonly occasion: Occasion
}

/** A segment that was removed from the log. */
interface Expiring {
  readonly segment: LogSegment
  readonly sinceMs: number
  /** Whether it is closed, and its file is being deleted; or still in the log, for the streams. */
  isReleased: boolean
}

export class RetentionLoop {
  /** The size of the log's disk; 0 before the first check. */
  diskBytes = 0
  /** See {@link RetentionDecision.needsSpace}. */
  needsSpace = false
  /** Set while the disk needs a segment for which a slave's master could answer. */
  wanted: WantedSegment | undefined
  readonly #parts: RetentionParts
  readonly #room: LogRoom
  #slaves: SlaveNeeds = {
    wanted: undefined,
    shortage: undefined,
    endOffset: Infinity,
    isUnknown: false,
  }
  /** The end of the segment that slaves want, once nothing holds it. */
  #grantedOffset = 0
  #expiring: Expiring | undefined
  /** Physical offset up to which {@link deleteExpired} was asked to delete. */
  #askedUntilOffset = 0
  /** Calls of {@link deleteBefore} that wait. */
  #trims: { readonly offset: number; readonly done: PromiseWithResolvers<void> }[] = []
  /** When queues and index were last asked to be flushed, by `performance.now()`. */
  #syncAskedMs = Number.NEGATIVE_INFINITY
  #isChecking = false
  #isCheckWanted = false
  #isClosed = false
  #timer: NodeJS.Timeout | undefined
  #dueMs = 0

  constructor(parts: RetentionParts) {
    this.#parts = parts
    this.#room = new LogRoom(parts)
    parts.store.holds.add('listeners', {
      holds: (segment) => parts.isNeeded(segment as LogSegment),
    })
    parts.store.holds.add('streams', {
      holds: () => parts.store.streams !== undefined && STREAMS_ARE_LOCAL,
    })
  }

  /** See {@link LogRoom.endOffset}. */
  get roomEndOffset(): number {
    return this.#room.endOffset
  }

  /**
   * {@link roomEndOffset}, if this store keeps room there for the release of holds. A
   * disk of very few segments cannot.
   */
  get keptEndOffset(): number | undefined {
    const { config, holds, log } = this.#parts.store
    const { segmentBytes, startOffset } = log.segments
    const isLarge = this.#room.endOffset - startOffset >= 2 * ROOM_SEGMENTS_MAX * segmentBytes
    const isLimited = config.logBytesMax > 0 && config.whenFull === 'refuse'
    const isKept = config.expire && config.cleanFileForcibly && holds.wantsRoom && !isLimited
    return isKept && isLarge ? this.#room.endOffset : undefined
  }

  /** See {@link SlaveNeeds.endOffset}. */
  get slavesEndOffset(): number {
    return this.#slaves.endOffset
  }

  /** See {@link SlaveNeeds.isUnknown}. */
  get isSlavesRoomUnknown(): boolean {
    return this.#slaves.isUnknown
  }

  /** See {@link LogRoom.isShortForSlaves}. */
  get isShortForSlaves(): boolean {
    return this.#room.isShortForSlaves
  }

  /** Slaves need nothing before this physical offset for this store's consumers. */
  get releasedOffset(): number {
    return Math.max(this.#grantedOffset, this.#parts.store.log.segments.startOffset)
  }

  serveSlaves(needs: SlaveNeeds): void {
    const { endOffset, isUnknown, shortage, wanted } = this.#slaves
    const { appendedOffset, segments } = this.#parts.store.log
    const isSame = needs.wanted?.endOffset === wanted?.endOffset
    this.#slaves = needs
    if (!isSame) this.#grantedOffset = 0
    if (!isSame || (needs.shortage === undefined) !== (shortage === undefined)) this.#checkIn(0)
    const wasNear = endOffset - appendedOffset < ROOM_SEGMENTS_MAX * segments.segmentBytes
    const hasGrown = wasNear && (needs.endOffset > endOffset || !isSame)
    if (hasGrown || (isUnknown && !needs.isUnknown)) this.#parts.onRoomChange()
  }

  /** Starts the checks, and trims what an earlier process left. */
  start(): void {
    this.trim()
    this.#check()
  }

  /** Deletes expired segments at any time of the day, among those that are full now. */
  deleteExpired(): void {
    this.#askedUntilOffset = this.#parts.store.log.writtenOffset
    this.#checkIn(0)
  }

  /**
   * Deletes the segments that end at or before a physical offset, except the current one.
   * @throws {StoreError} the reason of {@link failTrims}, or why a file cannot be deleted
   */
  deleteBefore(offset: number): Promise<void> {
    const { log } = this.#parts.store
    if (log.refusal !== undefined) return Promise.reject(log.refusal)
    const done = Promise.withResolvers<void>()
    this.#trims.push({ offset: Math.min(offset, log.writtenOffset), done })
    this.#checkIn(0)
    return done.promise
  }

  /** Rejects the calls of {@link deleteBefore} that wait. */
  failTrims(error: StoreError): void {
    for (const { done } of this.#trims.splice(0)) done.reject(error)
  }

  /** The log has grown, or failed to grow. */
  checkSoon(): void {
    this.#checkIn(0)
  }

  /** Deletes the parts of queues and index that point before the local log. */
  trim(): void {
    const logStartOffset = this.#parts.store.reads.unitsOffset
    if (logStartOffset > 0) this.#parts.askReput({ kind: 'trim', logStartOffset })
  }

  /** Adds to a shortage of space why retention does not end it. */
  explain(shortage: StoreError): StoreError {
    return this.#room.explain(shortage)
  }

  /** Handles a report of the housekeeping thread. */
  receive(message: RetentionMessage): void {
    switch (message.kind) {
      case 'disk-checked':
        this.#onChecked(message)
        break
      case 'segment-deleted':
        this.#onDeleted()
        break
      case 'segment-not-deleted':
        this.#onNotDeleted(message.message)
        break
      default:
        unreachable(message)
    }
  }

  /** A removed segment whose file is not deleted yet is found again at the next start. */
  close(reason: StoreError = new StoreError('STORE_CLOSED', 'the store is closed')): void {
    this.failTrims(reason)
    this.#isClosed = true
    clearTimeout(this.#timer)
    const segment = this.#expiring?.segment
    if (segment !== this.#parts.store.log.segments.first) segment?.close()
  }

  #onChecked(check: DiskCheck): void {
    this.#isChecking = false
    if (this.#isClosed) return
    const { config, holds, tier } = this.#parts.store
    const facts = this.#factsOf(check)
    const decision = decideRetention(config, { ...facts, isTiered: tier !== undefined })
    this.diskBytes = check.space.totalBytes
    this.needsSpace = decision.needsSpace
    holds.noteChecked(decision)

    // A hold of an expired segment would hide the more urgent question of the slaves.
    const isForSlaves = !decision.needsSpace && this.#wantedBySlaves !== undefined
    const due = isForSlaves ? undefined : this.#dueOf(facts, decision)
    const hold = due ? this.#holdOf(due, decision) : this.#lookAhead(decision)
    const keepsRoom = this.keptEndOffset !== undefined
    const disk = { leftBytes: roomBytes(config, facts), keepsRoom, shortage: decision.shortage }
    this.#room.folderOfCuts = check.folderOfCuts
    this.#room.update(disk, hold, this.#slaves)
    this.#endTrims()

    let isWaiting = hold !== undefined && hold.reason === undefined
    if (this.#expiring !== undefined) this.#release(this.#expiring)
    else if (due === undefined) isWaiting = this.#prepareOldest(check, facts, decision) || isWaiting
    else if (hold === undefined) this.#takeOut(due)
    this.#checkIn(this.#pauseMs(facts, decision, isWaiting))
  }

  #factsOf(check: DiskCheck): RetentionFacts {
    const { holds, log } = this.#parts.store
    const { first: oldest, segmentBytes, startOffset } = log.segments
    return {
      nowMs: log.clock(),
      space: check.space,
      queueSpace: check.queueSpace,
      reservedBytes: log.reservedBytes,
      segmentBytes,
      keptBytes: holds.wantsRoom ? ROOM_SEGMENTS_MAX * segmentBytes : 0,
      oldestModifiedMs: check.oldestModifiedMs,
      oldestEndedMs: check.oldestEndedMs,
      isOldestFree: this.#stateOfOldest(check) === 'free',
      wantedBytes: log.hasNextSegment ? 0 : segmentBytes,
      isAskedFor: oldest !== undefined && oldest.endOffset <= this.#askedUntilOffset,
      isTrimmed: this.#trims.some(({ offset }) => this.#isOldestBefore(offset)),
      shortage: this.#shortageOf(check),
      logBytes: log.writtenOffset - startOffset,
    }
  }

  #dueOf(facts: RetentionFacts, decision: RetentionDecision): Due | undefined {
    const { config, log, tier } = this.#parts.store
    const { deletion: reason } = decision
    const segment = log.segments.first
    if (reason === undefined || segment === undefined) return undefined
    const untiered = tier === undefined ? reason : decideRetention(config, facts).deletion
    const localCopy = untiered === undefined ? 'spare' : 'local'
    const cause = untiered ?? reason
    return {
      segment,
      reason,
      cause: cause === 'age' && facts.isAskedFor ? 'command' : cause,
      copy: tier === undefined ? 'only' : localCopy,
      occasion: occasionOf(cause, decision),
    }
  }

  #holdOf({ copy, occasion, segment }: Due, decision: RetentionDecision): Hold | undefined {
    const hold = this.#parts.store.holds.find(segment, copy, occasion)
    const isWanted = decision.needsSpace && hold !== undefined && followsMaster(hold)
    const { endOffset } = segment
    this.wanted = isWanted ? { endOffset, isExpired: decision.isExpired } : undefined
    return hold
  }

  /**
   * Nothing is due here. Asks the holders on behalf of slaves, or else in order to warn in time.
   * @returns the hold that slaves wait for
   */
  #lookAhead({ isExpired, isTight }: RetentionDecision): Hold | undefined {
    const { config, holds, log, reputOffset, tier } = this.#parts.store
    const { count, segmentBytes, startOffset } = log.segments
    const wanted = this.#wantedBySlaves
    this.wanted = undefined
    if (wanted !== undefined) return this.#askForSlaves(wanted)
    const nextCount = isExpired ? 1 : Math.ceil(FORESEEN_SHARE * (count - 1))
    const range = { startOffset, endOffset: startOffset + nextCount * segmentBytes }
    const isNear = config.expire && (isExpired || (isTight && config.cleanFileForcibly))
    const isBuilt = count > 1 && range.endOffset <= reputOffset
    if (isNear && isBuilt && tier === undefined && this.#expiring === undefined) {
      holds.foresee(range, isExpired ? 'expired' : 'early')
    } else holds.local = undefined
    return undefined
  }

  get #wantedBySlaves(): WantedSegment | undefined {
    const { wanted } = this.#slaves
    return wanted !== undefined && wanted.endOffset > this.releasedOffset ? wanted : undefined
  }

  #askForSlaves({ endOffset, isExpired }: WantedSegment): Hold | undefined {
    const { holds, log, reputOffset, tier } = this.#parts.store
    // Holders go by the queues.
    if (endOffset > reputOffset) return undefined
    const range = { startOffset: log.segments.startOffset, endOffset }
    const hold = holds.findForSlave(range, tier ? 'local' : 'only', isExpired ? 'crowded' : 'early')
    if (hold === undefined) this.#grantedOffset = endOffset
    return hold
  }

  /** Hurries the flush of a segment that may be wanted soon. @returns whether that is under way */
  #prepareOldest(check: DiskCheck, facts: RetentionFacts, { isTight }: RetentionDecision): boolean {
    const { log, progress } = this.#parts.store
    const isWanted = isTight || facts.isAskedFor || facts.isTrimmed === true
    if (!isWanted || this.#stateOfOldest(check) !== 'unflushed') {
      this.#askedUntilOffset = 0
      return false
    }
    this.#askForSync(log.segments.startOffset + log.segments.segmentBytes)
    return progress.pause === undefined
  }

  /** The time until the next check. @param isWaiting for something that ends in a moment */
  #pauseMs(facts: RetentionFacts, { isTight }: RetentionDecision, isWaiting: boolean): number {
    if (this.#isCheckWanted) return 0
    // A trim may have begun after this check was requested.
    if (facts.isTrimmed === true && this.#expiring === undefined) return TRIM_CHECK_MS
    if (isWaiting) return WAITING_CHECK_MS
    const { shortage, wanted } = this.#slaves
    const isPressed = isTight || shortage !== undefined || wanted !== undefined
    return isPressed ? TIGHT_CHECK_MS : this.#parts.store.config.cleanResourceIntervalMs
  }

  /** While queues cannot be built, each further message would need more space later. */
  #shortageOf({ shortage }: DiskCheck): StoreError | undefined {
    const pause = this.#parts.store.progress.pause
    if (pause?.code === 'STORE_DISK_FULL') return pause
    return shortage && new StoreError(shortage.code, shortage.message)
  }

  #isOldestBefore(offset: number): boolean {
    const { segments } = this.#parts.store.log
    return segments.count > 1 && segments.startOffset + segments.segmentBytes <= offset
  }

  #endTrims(): void {
    if (this.#expiring !== undefined) return
    const ended = this.#trims.filter(({ offset }) => !this.#isOldestBefore(offset))
    this.#trims = this.#trims.filter((trim) => !ended.includes(trim))
    for (const { done } of ended) done.resolve()
  }

  /** Has the log, queues and index flushed, which would otherwise take up to a minute. */
  #askForSync(untilOffset: number): void {
    const { store, askReput } = this.#parts
    store.wantFlush(untilOffset)
    const isBuilding = store.reputOffset < untilOffset
    const pause = store.progress.pause
    if (isBuilding && pause !== undefined) this.failTrims(pause)
    if (isBuilding || performance.now() - this.#syncAskedMs < WAITING_CHECK_MS) return
    this.#syncAskedMs = performance.now()
    askReput({ kind: 'sync' })
  }

  /** The file is deleted, so there is more room on the disk. */
  #onDeleted(): void {
    this.#expiring = undefined
    this.#syncAskedMs = Number.NEGATIVE_INFINITY
    if (this.#isClosed) return
    this.#parts.store.streams?.noteRoom()
    this.#parts.onRoomChange()
    this.trim()
    // Rejected appends and trims depend on this, so check again at once.
    const isUrgent = this.#room.isShort || this.#trims.length > 0
    this.#checkIn(isUrgent ? 0 : this.#parts.store.config.deleteSegmentIntervalMs)
  }

  /** The next check tries again. Segments are deleted in order. */
  #onNotDeleted(message: string): void {
    this.#parts.logger.error(message)
    this.failTrims(new StoreError('STORE_IO_FAILED', message))
    if (this.#expiring !== undefined) this.#expiring.isReleased = false
  }

  /** `free` when it is full, and flushed with its part of queues and index. */
  #stateOfOldest(check: DiskCheck): 'busy' | 'unflushed' | 'free' {
    const { log, flushedOffset } = this.#parts.store
    const oldest = log.segments.first
    if (oldest?.startOffset !== check.startOffset || this.#expiring !== undefined) return 'busy'
    if (log.segments.count < 2 || oldest.endOffset > log.writtenOffset) return 'busy'
    return oldest.endOffset <= Math.min(flushedOffset, check.builtOffset) ? 'free' : 'unflushed'
  }

  #takeOut({ cause, copy, reason, segment }: Due): void {
    const { store, logger } = this.#parts
    store.holds.noteDeleting(cause, copy)
    const remove = (): void => {
      if (this.#isClosed) return
      store.log.segments.shift()
      const other = copy === 'only' ? '' : ', which the tier has'
      logger.info(`deleting ${segment.path}${other}: ${REASONS[reason]}`)
      this.#expiring = { segment, sinceMs: performance.now(), isReleased: false }
      this.#release(this.#expiring)
    }
    const streams = store.streams
    if (streams === undefined) return remove()
    this.#expiring = { segment, sinceMs: performance.now(), isReleased: true }
    streams.trim(segment.endOffset).then(remove, (error: StoreError) => {
      this.#expiring = undefined
      if (this.#isClosed) return
      logger.error(`cannot delete ${segment.path}: ${describeError(error)}`)
      this.failTrims(error)
    })
  }

  /** Closes the segment and has its file deleted, unless readers still use its memory. */
  #release(expiring: Expiring): void {
    const { segment, sinceMs } = expiring
    if (expiring.isReleased) return
    if (segment.references > 0) {
      const waitedMs = performance.now() - sinceMs
      if (waitedMs >= this.#parts.store.config.releaseSegmentMs) this.#parts.onHeld(segment)
      this.#checkIn(WAITING_CHECK_MS)
      return
    }
    segment.close()
    expiring.isReleased = true
    void this.#deleteFile(segment)
  }

  /**
   * Flushes first, because the end of the log may have copies of the segment's messages. A failed
   * flush, which the store reports, must not keep a full disk full.
   */
  async #deleteFile({ startOffset }: LogSegment): Promise<void> {
    const { log, progress } = this.#parts.store
    await Promise.allSettled([progress.whenFlushed(log.writtenOffset)])
    if (!this.#isClosed) this.#parts.askHousekeeping({ kind: 'delete-segment', startOffset })
  }

  #check(): void {
    // The check in progress may be too early for the reason of this one.
    this.#isCheckWanted = this.#isChecking
    if (this.#isChecking) return
    this.#isChecking = true
    const { store, askHousekeeping } = this.#parts
    const { startOffset } = store.log.segments
    const check: Chore = {
      kind: 'check-disk',
      startOffset,
      isPaused: store.progress.pause !== undefined,
      isShort: store.log.obstacle !== undefined,
    }
    askHousekeeping(check)
  }

  /** Schedules a check, unless an earlier one is scheduled. */
  #checkIn(delayMs: number): void {
    if (this.#isClosed) return
    const dueMs = performance.now() + delayMs
    if (this.#timer !== undefined && this.#dueMs <= dueMs) return
    clearTimeout(this.#timer)
    this.#dueMs = dueMs
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      this.#check()
    }, delayMs)
    this.#timer.unref()
  }
}

function occasionOf(reason: DeletionReason, decision: RetentionDecision): Occasion {
  if (reason === 'trim' || reason === 'size') return 'order'
  if (!decision.isExpired) return 'early'
  return decision.needsSpace ? 'crowded' : 'expired'
}
