/**
 * Keeps a store's tier up to date, in rounds: at an interval, and whenever a segment is sealed. The
 * event loop only decides and waits; a thread does each step (`uploader.ts`).
 *
 *   claim      make sure that this store is the writer; a slave only reads the manifest
 *   upkeep     now and then: look for missing objects, and delete what no recent state needs
 *   snapshot   read the progress, note the end of the log, read the decisions
 *   tail       upload what is new up to that end, and publish the progress
 *   segments   upload each sealed one as a whole, once it is built; later rounds go on beside that
 *   repair     upload again what is missing
 *   expire     drop the oldest segments
 *
 * A replica builds only what its group has confirmed, so no election takes an upload back.
 */
import { assert } from '../../engine/base/assert.ts'
import { describeError, StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { pathExists } from '../../engine/base/path-exists.ts'
import { performance, sleep, systemClock } from '../../engine/base/real-timers.ts'
import { alignDown, I64_BYTES } from '../../engine/base/units.ts'
import { within } from '../../engine/base/within.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import { manifestCopyPath } from '../../engine/store/tier-mark.ts'
import type { LocalRange } from '../../engine/tier/log-marks.ts'
import { emptyHistory, sealedEndOf, startOffsetOf, timesOf } from '../../engine/tier/manifest.ts'
import { isTransient } from '../read/read-retry-policy.ts'
import type { Holder, SegmentRange } from '../retention/holds.ts'
import type { StoreListeners } from '../threads/store-listener.ts'
import { Downloads } from './downloads.ts'
import { Rounds } from './rounds.ts'
import type { StoreTier, TieredStore, TierLeader, TierRole } from './store-tier.ts'
import { TierExpiry } from './tier-expiry.ts'
import type { Snapshot, TierView } from './tier-setup.ts'
import { TierSource } from './tier-source.ts'
import type { TierStatus } from './tier-status.ts'
import { TierThread } from './tier-thread.ts'
import { Upkeep } from './upkeep.ts'
import type { Uploader } from './uploader.ts'

/** How long a start or a stop waits for a tier that may be away, if it can do without. */
const BRIEF_WAIT_MS = 2_000
/** Intervals from one look for missing objects to the next. */
const AUDIT_INTERVAL_COUNT = 30
const SWEEP_MS_MAX = 3_600_000
/** No repetition changes these. */
const FINAL_CODES = /^STORE_(TIER_(FENCED|FOREIGN|UNSUPPORTED)|FORM_UNSUPPORTED)$/
/** A round waits this long for a flush, for the replicas or for the guard. */
const STEP_WAIT_MS = 2_000
const STATISTICS_WAIT_MS = 1_000
const POLL_MS = 10
const SUCCESSOR_POLL_MS = 250

export interface TierParts {
  readonly store: TieredStore
  readonly listeners: StoreListeners
  readonly counts: SharedArrayBuffer
  readonly logger: Logger
}

const SOLE_LEADER: TierLeader = {
  epoch: () => 0,
  isRetiring: () => false,
  save: () => Promise.resolve(),
  needs: () => ({ isLocalLogNeeded: false, isReplicated: false, spentOffsets: new Map() }),
}

const NO_VIEW = {
  safeOffset: 0,
  endOffset: 0,
  progress: undefined,
  times: undefined,
  clockLeadMs: 0,
  missingKeys: [],
}

export class Tier implements Holder, StoreTier {
  readonly #store: TieredStore
  readonly #logger: Logger
  readonly #uploader: TierThread<Uploader>
  readonly #downloads: Downloads
  readonly #source: TierSource
  readonly #expiry: TierExpiry
  readonly #rounds: Rounds
  readonly #audits: Upkeep
  readonly #sweeps: Upkeep
  #view: Omit<TierView, 'history' | 'warnings'> = NO_VIEW
  /** What the tier has lost, and this store cannot upload again. */
  #loss: StoreError | undefined
  /** The upload of a sealed segment, until a round has taken its result. */
  #sealing: Promise<[PromiseSettledResult<void>]> | undefined
  #isStopping = false
  /** Whether the successor of a retiring leader has claimed the tier. */
  #isRelieved = false
  #leader: TierLeader | undefined
  /** Whether the store is the writer without an election, even before it has a leader. */
  #isOwner = false
  #isStarted = false
  /** When the last snapshot was taken that is wholly uploaded, by the system's clock. */
  #coveredMs = 0
  #uploadedBytes = 0
  /** Statistics do without the tier until then, by `performance.now()`. */
  #slowUntilMs = 0

  constructor({ store, listeners, counts, logger }: TierParts) {
    const { layout, log } = store
    const { segmentBytes } = log.segments
    const rate = new BigInt64Array(new SharedArrayBuffer(I64_BYTES))
    const setRate = () => Atomics.store(rate, 0, BigInt(store.config.tierUploadBytesPerSecond))
    const reader = store.reads
    this.#store = store
    this.#logger = logger
    const job = { kind: 'upload', layout, segmentBytes, counts, rate } as const
    this.#uploader = new TierThread(() => ({ ...job, config: store.config }))
    this.#downloads = new Downloads(store, emptyHistory(0, segmentBytes), logger)
    this.#source = new TierSource(store, reader.source, this.#downloads)
    reader.source = this.#source
    const oldestTopics = () => this.#uploader.call('oldestTopics')
    this.#expiry = new TierExpiry({ store, oldestTopics, view: () => this.#view })
    store.holds.add('uploads', this)
    this.#rounds = new Rounds(() => this.#round(), store, logger)
    const upkeep = (what: string, step: 'audit' | 'sweep') =>
      new Upkeep(what, () => this.#uploader.call(step), logger)
    this.#audits = upkeep('look for missing objects in the tier', 'audit')
    this.#sweeps = upkeep('delete old objects from the tier', 'sweep')
    setRate()
    let segmentEnd = alignDown(log.writtenOffset, segmentBytes) + segmentBytes
    listeners.add({
      onWritten: (offset) => {
        if (offset < segmentEnd) return
        segmentEnd = alignDown(offset, segmentBytes) + segmentBytes
        this.#rounds.wake()
      },
      onConfigured: () => {
        setRate()
        this.#rounds.wake()
      },
    })
  }

  get status(): TierStatus {
    const { config, log } = this.#store
    const { endOffset, progress } = this.#view
    const { history, totalBytes, failedCount, skippedCount, problem } = this.#downloads
    const isLeading = !this.#isRelieved && this.#leader?.epoch() !== undefined
    const isWriter = isLeading && !config.tierReadOnly
    const coveredMs = Math.max(this.#coveredMs, progress?.takenMs ?? 0)
    return {
      location: config.tier,
      isWriter,
      startOffset: history.startOffset,
      endOffset,
      localOffset: log.segments.startOffset,
      segmentCount: history.segments.length,
      lagBytes: Math.max(0, log.writtenOffset - endOffset),
      lagMs: isWriter ? Math.max(0, systemClock() - coveredMs) : 0,
      uploadedBytes: this.#uploadedBytes,
      downloadedBytes: totalBytes,
      failedUploadCount: this.#rounds.failedCount,
      failedReadCount: failedCount,
      skippedCount,
      problem: this.#rounds.problem ?? (isWriter ? this.#writerProblem : undefined) ?? problem,
    }
  }

  get problem(): StoreError | undefined {
    return this.#rounds.problem
  }

  holds({ endOffset }: SegmentRange): string | false {
    if (endOffset <= this.#store.log.segments.startOffset || this.#has(endOffset)) return false
    const problem = this.#store.config.tierReadOnly ? readOnly() : this.problem
    if (problem !== undefined) this.#store.retention.failTrims(problem)
    const why = problem === undefined ? 'uploads are behind' : describeError(problem)
    return `the oldest segment is not in the tier yet: ${why}`
  }

  /** Whether the manifest names the local segments before an offset, so that they may go. */
  #has(endOffset: number): boolean {
    const isMissing = this.#repairable.some((key) => startOffsetOf(key) < endOffset)
    return this.#isStarted && endOffset <= this.#view.safeOffset && !isMissing
  }

  get #writerProblem(): StoreError | undefined {
    return this.#loss ?? this.#audits.problem ?? this.#sweeps.problem
  }

  /** The keys of the missing objects whose content this store has. */
  get #repairable(): string[] {
    const { startOffset } = this.#store.log.segments
    return this.#view.missingKeys.filter((key) => startOffsetOf(key) >= startOffset)
  }

  endangeredOffset(share: number): number {
    return this.#expiry.endangeredOffset(this.#downloads.history, share)
  }

  async storeTimeOf(queue: QueueKey, queueOffset: number): Promise<number | undefined> {
    if (this.problem !== undefined || performance.now() < this.#slowUntilMs) return undefined
    const read = within(STATISTICS_WAIT_MS, this.#source.history.storeTimeOf(queue, queueOffset))
    // The status has a failure.
    const [end] = await Promise.allSettled([read])
    if (end.status === 'fulfilled' && end.value !== undefined) return end.value
    this.#slowUntilMs = performance.now() + STEP_WAIT_MS
    return undefined
  }

  /** Takes up what the store's folder knows of the tier. */
  async resume(): Promise<void> {
    await this.#uploader.call('resume', this.#range)
    await this.#adopt()
  }

  async start(role: TierRole): Promise<void> {
    const { tierReadOnly, tierTimeoutMs } = this.#store.config
    const endMs = performance.now() + tierTimeoutMs
    this.#isOwner = role === 'owner' && !tierReadOnly
    const isNew = !pathExists(manifestCopyPath(this.#store.layout))
    const round = this.#rounds.start()
    const ping = Promise.allSettled([this.#uploader.call('ping')])
    const isReached = (await within(BRIEF_WAIT_MS, ping)) !== undefined
    const hasEnded = round.then(() => true)
    if (this.#isOwner && isNew) await round
    // Only the question whether another writer is running keeps a start waiting for longer.
    for (let mayWait = isReached; mayWait && !(await within(BRIEF_WAIT_MS, hasEnded));) {
      mayWait = await this.#uploader.call('isContested')
    }
    const { problem } = this
    if (this.#isOwner && problem !== undefined) {
      if (!isTransient(problem)) throw problem
      if (isNew) await this.#rounds.insist(endMs, isTransient)
    }
    if (tierReadOnly) this.#logger.warn('the tier is read-only: nothing is uploaded')
    // The first round finds the lost objects, whose segments must stay on the disk.
    void (isReached ? round : Promise.resolve()).then(() => {
      this.#isStarted = true
      this.#store.retention.checkSoon()
    })
  }

  lead(leader = SOLE_LEADER): void {
    this.#leader = leader
    this.#coveredMs = systemClock()
    this.#rounds.wake()
  }

  async upload(): Promise<void> {
    if (this.#store.config.tierReadOnly) throw readOnly()
    const { writtenOffset } = this.#store.log
    const isBehind = (): boolean =>
      (this.#view.progress?.endOffset ?? -1) < writtenOffset || this.#nextSealedEnd <= writtenOffset
    do await this.#rounds.next()
    while (isBehind() && this.status.isWriter)
  }

  async trim(offset: number): Promise<void> {
    const { segmentBytes, startOffset } = this.#store.log.segments
    const trimOffset = Math.min(alignDown(offset, segmentBytes), startOffset)
    this.#expiry.trimOffset = Math.max(this.#expiry.trimOffset, trimOffset)
    for (let before = -1; this.#downloads.history.startOffset < trimOffset;) {
      if (this.#downloads.history.startOffset === before) {
        throw new StoreError('STORE_SEGMENT_NEEDED', "the tier's oldest segment is still needed")
      }
      before = this.#downloads.history.startOffset
      await this.upload()
    }
  }

  async close(isClean: boolean): Promise<StoreError | undefined> {
    const { isWriter } = this.status
    // The store closes in any case.
    const uploaded = isClean && isWriter ? this.#uploadRest() : undefined
    const failure = await uploaded?.catch((error: StoreError) => error)
    // A lease also ends by itself.
    if (isClean && (isWriter || this.#isOwner || this.#isRelieved)) {
      await within(BRIEF_WAIT_MS, Promise.allSettled([this.#uploader.call('release')]))
    }
    await Promise.all([this.#rounds.stop(), this.#uploader.close(), this.#downloads.close()])
    return failure
  }

  /** @returns why the tier lacks something afterwards */
  async #uploadRest(): Promise<StoreError | undefined> {
    const { tierTimeoutMs } = this.#store.config
    const endMs = performance.now() + tierTimeoutMs
    this.#isStopping = true
    this.#audits.makeDue()
    const ended = Promise.allSettled([this.#lastRounds(endMs)])
    // It waits long for a tier that is away only if it has something to upload.
    const briefMs = Math.min(this.problem === undefined ? BRIEF_WAIT_MS : 0, tierTimeoutMs)
    if ((await within(briefMs, ended)) === undefined && (await this.#isUploaded())) return undefined
    const [end] = (await within(endMs - performance.now(), ended)) ?? []
    if (await this.#isUploaded()) return undefined
    const { lagBytes, problem } = this.status
    const what = lagBytes > 0 ? `${lagBytes} bytes of the log` : 'some of the store'
    const isUnconfirmed = end?.status === 'fulfilled' && this.#store.building.isLimited
    const late = `the upload was not complete after ${tierTimeoutMs} ms (tierTimeoutMs)`
    const why = problem ?? (isUnconfirmed ? 'the replicas have not confirmed them' : late)
    const fact = `the tier lacks ${what}, so keep the disk and start again`
    return new StoreError(
      problem?.code ?? 'STORE_TIER_UNAVAILABLE',
      `${fact}: ${describeError(why)}`,
    )
  }

  /** A retiring leader may be unable to upload its last messages, and then needs its successor. */
  async #lastRounds(endMs: number): Promise<void> {
    for (;;) {
      await this.#rounds.insist(endMs, ({ code }) => !FINAL_CODES.test(code))
      const mayWait =
        this.#leader?.isRetiring() === true && performance.now() < endMs - STEP_WAIT_MS
      if (!mayWait || (await this.#isUploaded())) return
      await sleep(SUCCESSOR_POLL_MS)
    }
  }

  /** Whether a stop leaves nothing undone. */
  async #isUploaded(): Promise<boolean> {
    if (this.#isRelieved) return true
    await this.#leader?.save()
    const hasAll = await this.#uploader.call('isUploaded', this.#store.log.writtenOffset)
    return hasAll && this.#repairable.length === 0 && this.problem?.code !== 'STORE_TIER_CORRUPT'
  }

  get #range(): LocalRange {
    const { segments, writtenOffset } = this.#store.log
    return { startOffset: segments.startOffset, endOffset: writtenOffset }
  }

  async #round(): Promise<void> {
    if (this.#isRelieved) return
    const leader = this.#leader
    const epoch = this.#isOwner ? 0 : leader?.epoch()
    try {
      if (this.#store.config.tierReadOnly) return await this.#uploader.call('watch', this.#range)
      if (epoch === undefined) {
        this.#store.holds.inTier = undefined
        return await this.#uploader.call('follow', this.#range)
      }
      await this.#uploader.call('claim', epoch, this.#range)
      await this.#keepUp()
      if (leader === undefined) return
      await this.#runAll(epoch, [
        async () => this.#uploadUntil(await this.#snapshot(leader), () => leader.epoch() === epoch),
        () => this.#repair(),
        () => this.#expire(),
      ])
    } catch (error) {
      const isRejected = leader?.isRetiring() && FINAL_CODES.test(systemErrorCode(error) ?? '')
      this.#isRelieved = isRejected === true && (await this.#uploader.call('hasSuccessor', epoch!))
      if (!this.#isRelieved) throw error
    } finally {
      await this.#adopt()
    }
  }

  /** A step that fails stops no other, while the claim holds. @throws the first failure */
  async #runAll(epoch: number, steps: readonly (() => Promise<void>)[]): Promise<void> {
    const failures: unknown[] = []
    for (const step of steps) {
      const [end] = await Promise.allSettled([step()])
      if (end.status === 'fulfilled') continue
      failures.push(end.reason)
      // This settles a manifest whose write has failed.
      const [claim] = await Promise.allSettled([this.#uploader.call('claim', epoch, this.#range)])
      if (claim.status === 'rejected') break
      await this.#adopt()
    }
    if (failures.length > 0) throw failures[0]
  }

  async #keepUp(): Promise<void> {
    const { config } = this.#store
    const { tierGraceMs } = timesOf(config, this.#view.times)
    await this.#audits.runIfDue(AUDIT_INTERVAL_COUNT * config.tierIntervalMs)
    if (!this.#isStopping) await this.#sweeps.runIfDue(Math.min(tierGraceMs / 2, SWEEP_MS_MAX))
    await this.#adopt()
  }

  async #repair(): Promise<void> {
    if (this.#repairable.length === 0) return
    if (!(await this.#isFinal(sealedEndOf(this.#downloads.history), true))) return
    await this.#uploader.call('repair', this.#store.log.segments.startOffset)
    await this.#adopt()
    this.#store.retention.checkSoon()
  }

  async #snapshot(leader: TierLeader): Promise<Snapshot> {
    const store = this.#store
    const { segmentBytes, startOffset: localOffset } = store.log.segments
    const { isLocalLogNeeded, isReplicated, spentOffsets } = leader.needs()
    const takenMs = systemClock()
    await leader.save()
    await this.#uploader.call('takeProgress')
    const endOffset = store.log.writtenOffset
    const isNeeded = isLocalLogNeeded || store.streams !== undefined
    const neededOffset = isNeeded ? localOffset : alignDown(endOffset, segmentBytes)
    const moment = { takenMs, localOffset, endOffset, neededOffset, isReplicated }
    const snapshot = { ...moment, lastRecordOffset: store.lastRecordOffset, spentOffsets }
    await leader.save()
    await this.#uploader.call('takeDecisions', snapshot)
    return snapshot
  }

  get #nextSealedEnd(): number {
    return sealedEndOf(this.#downloads.history) + this.#store.log.segments.segmentBytes
  }

  /**
   * The tier's log has no gaps. So the tail goes first only if it lacks little of the sealed
   * segments: otherwise their own upload is the shorter way to the newest messages.
   */
  get #isTailDue(): boolean {
    const { writtenOffset, segments } = this.#store.log
    const { segmentBytes } = segments
    return alignDown(writtenOffset, segmentBytes) - this.#view.endOffset <= segmentBytes / 2
  }

  async #uploadUntil({ endOffset, takenMs }: Snapshot, isLeading: () => boolean): Promise<void> {
    const { building } = this.#store
    for (let hasTail = false; ;) {
      if (!hasTail && this.#isTailDue) {
        hasTail = true
        if ((await this.#isFinal(endOffset, building.isLimited)) && isLeading()) {
          await this.#put('putTail')
          this.#coveredMs = takenMs
        }
      }
      if (this.#nextSealedEnd > endOffset) return hasTail ? undefined : this.#rounds.wake()
      if (!(await this.#isFinal(this.#nextSealedEnd, true)) || !isLeading()) return
      if (!(await this.#hasPreparedSegment(hasTail)) || !isLeading()) return
      await this.#put('putSegment')
      this.#rounds.noteProgress()
    }
  }

  /** @param isBrief whether a long upload goes on beside the next rounds */
  async #hasPreparedSegment(isBrief: boolean): Promise<boolean> {
    this.#sealing ??= Promise.allSettled([this.#uploader.call('prepareSegment')])
    const sealing = this.#sealing
    const waitMs = Math.min(this.#store.config.tierIntervalMs, STEP_WAIT_MS)
    const [end] = (await (isBrief ? within(waitMs, sealing) : sealing)) ?? []
    if (end === undefined) {
      void sealing.then(() => this.#rounds.wake())
      return false
    }
    this.#sealing = undefined
    if (end.status === 'rejected') throw end.reason
    return true
  }

  async #put(step: 'putSegment' | 'putTail'): Promise<void> {
    const before = this.#view.endOffset
    await this.#uploader.call(step)
    await this.#adopt()
    this.#uploadedBytes += this.#view.endOffset - before
  }

  /** Waits a while until the log is flushed up to an offset. */
  async #isFinal(offset: number, mustBeBuilt: boolean): Promise<boolean> {
    const store = this.#store
    const isBuilt = () => !mustBeBuilt || store.reputOffset >= offset
    for (let waitedMs = 0; store.flushedOffset < offset || !isBuilt(); waitedMs += POLL_MS) {
      if (store.status !== 'open') return false
      if (waitedMs >= STEP_WAIT_MS) {
        const obstacle = store.log.refusal ?? store.progress.pause
        if (obstacle !== undefined) throw obstacle
        this.#rounds.wake()
        return false
      }
      store.wantFlush(offset)
      if (!isBuilt()) store.wantReput(store.reputOffset)
      await sleep(POLL_MS)
    }
    return true
  }

  async #expire(): Promise<void> {
    if (this.#isStopping) return
    const store = this.#store
    // What was moved out of a segment before its local deletion is uploaded up to here.
    const limit = Math.min(this.#view.progress?.localOffset ?? 0, store.log.segments.startOffset)
    // Uploads go first, so a round drops only some of many segments.
    for (const endMs = performance.now() + STEP_WAIT_MS; performance.now() < endMs;) {
      const [oldest] = this.#downloads.history.segments
      if (oldest === undefined || oldest.endOffset > limit) return
      const verdict = await this.#expiry.review(oldest)
      if (verdict === 'keep') return
      if (verdict === 'wait') await sleep(POLL_MS)
      else {
        await this.#uploader.call('dropBefore', oldest.endOffset)
        await this.#adopt(() => store.holds.noteDeleting(verdict, 'tier'))
        const why = verdict === 'trim' ? 'the log is trimmed' : 'it has expired'
        this.#logger.info(`deleting the segment at ${oldest.startOffset} from the tier: ${why}`)
        this.#rounds.wake()
      }
    }
  }

  /** @param justBefore is called while readers still have the old history */
  async #adopt(justBefore?: () => void): Promise<void> {
    const { history, warnings, ...view } = await this.#uploader.call('view')
    for (const warning of warnings) this.#logger.warn(warning)
    justBefore?.()
    if (history !== undefined) this.#source.adopt(history)
    assert(
      view.safeOffset <= sealedEndOf(this.#downloads.history),
      'readers find in the tier each segment that may leave the disk',
    )
    if (view.safeOffset > this.#view.safeOffset && this.#isStarted) {
      this.#store.retention.checkSoon()
    }
    this.#view = view
    this.#noteLoss()
  }

  #noteLoss(): void {
    const { startOffset } = this.#store.log.segments
    const [first, ...more] = this.#view.missingKeys.filter(
      (key) => startOffsetOf(key) < startOffset,
    )
    const what = more.length > 0 ? `${first} and ${more.length} more objects` : first
    const message = `the tier has lost ${what}, and that part of the log is no longer local`
    if (first === undefined) this.#loss = undefined
    else if (this.#loss?.message !== message) {
      this.#loss = new StoreError('STORE_TIER_CORRUPT', message)
      this.#logger.error(`${message} (STORE_TIER_CORRUPT)`)
    }
  }
}

function readOnly(): StoreError {
  return new StoreError('STORE_TIER_FENCED', 'the tier is read-only for this store (tierReadOnly)')
}
