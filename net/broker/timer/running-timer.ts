/**
 * The timer from its first message on. Every replica enters the messages of the timer topic into
 * its wheel. A slave then passes the slots that its master has finished; a master delivers them.
 */
import { fdatasync } from 'node:fs'
import { promisify } from 'node:util'
import { assert } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { MIB, SECOND_MS } from '../../../engine/base/units.ts'
import { type TimerCheck } from '../../../engine/format/timer-format.ts'
import type { TimerFiles } from '../../../engine/timer/timer-files.ts'
import { TimerSlots } from '../../../engine/timer/timer-slots.ts'
import { secondOf } from '../../../engine/timer/timer-wheel.ts'
import type { Store } from '../../../workers/store/store.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import type { DeliveryScheduler } from '../base/delivery-scheduler.ts'
import type { Durability } from '../base/durability.ts'
import type { OriginalMessage } from '../base/original-message.ts'
import { type Periodic, startPeriodic } from '../base/periodic.ts'
import type { PutPlace } from '../base/put-hooks.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { CancelledMessages } from './cancelled-messages.ts'
import { readDeliveredElsewhere } from './delivered-elsewhere.ts'
import { DueMessages } from './due-messages.ts'
import { FinishedMessages } from './finished-messages.ts'
import { MovedMessages } from './moved-messages.ts'
import { openTimerFiles } from './open-timer.ts'
import { recount } from './recount.ts'
import { RollWindows } from './roll-windows.ts'
import { TimerEntries } from './timer-entries.ts'
import { TimerMetrics } from './timer-metrics.ts'
import type { TimerProgress, TimerProgressTable } from './timer-progress.ts'

const SAVE_INTERVAL_MS = 1_000
/** Without changes, progress is saved after so many bytes of other messages: a start reads them. */
const SAVE_BYTES = 256 * MIB
const ROLL_MS_MIN = 2 * SECOND_MS

const syncFile = promisify(fdatasync)

export interface RunningTimerParts {
  readonly config: BrokerConfig
  readonly store: Store
  readonly durability: Pick<Durability, 'whenSettled' | 'irrevocableOffset'>
  readonly progress: TimerProgressTable
  readonly scheduler: DeliveryScheduler
  readonly original: OriginalMessage
  readonly cancelled: CancelledMessages
  readonly deletions: { offsetOf(topic: string): number }
  readonly logger: Logger
  /** The broker's address as records store it. */
  readonly storeHost: Buffer
  /** Returns the queue of the timer topic, because a message is about to be stored there. */
  readonly place: () => PutPlace
}

/** The state of the slots, from which a start or a promotion continues. */
type Resumption = Pick<TimerCheck, 'nextSlotMs' | 'commitLogOffset'>

export class RunningTimer {
  readonly files: TimerFiles
  readonly slots: TimerSlots
  readonly entries: TimerEntries
  readonly moved: MovedMessages
  readonly metrics: TimerMetrics
  readonly #parts: RunningTimerParts
  readonly #finished = new FinishedMessages()
  readonly #rolls = new RollWindows(() => this.#rollMs)
  readonly #saving: Periodic
  /** Undefined while nothing tells which messages are delivered. */
  #resumption: Resumption | undefined
  /** Undefined on a slave. */
  #due: DueMessages | undefined
  #scanning: Promise<void> | undefined
  #recounting: Promise<void> | undefined
  /** The progress when the last slot was passed. It is published by the next save. */
  #passed: { readonly progress: TimerProgress; readonly changeCount: number } | undefined
  #publishedChange = 0
  #heldEndOffset = 0
  /** What was saved last, to save only changes. */
  #saved = { changeCount: 0, movedOffset: 0, logOffset: 0 }
  #saveCount: number

  /** @throws {StoreError} `STORE_FORM_UNSUPPORTED`, or an error of the operating system */
  constructor(parts: RunningTimerParts) {
    const { config, store, logger } = parts
    this.#parts = parts
    const files = openTimerFiles(store, config.timerLogFileBytes)
    const slots = new TimerSlots(files, store.log.clock())
    this.files = files
    this.slots = slots
    this.#resumption = files.saved
    this.#saveCount = files.saved?.counter ?? 0
    this.metrics = new TimerMetrics(store.layout.config, logger)
    this.metrics.follow(slots.topicCounts, slots.waitingCount === 0)
    this.moved = new MovedMessages(files.saved?.movedOffset ?? 0, {
      ...parts,
      files,
      slots,
      areAllEntered: () => this.entries.offset >= store.maxQueueOffset(TIMER_TOPIC, 0),
      mayCopy: () => this.#due !== undefined,
      isDeliveryBlocked: () => this.#due?.isBlocked === true,
      finished: this.#finished,
      metrics: this.metrics,
    })
    slots.isCounted = (topicHash, physicalOffset) => {
      const topic = this.metrics.topicOf(topicHash)
      const deletedOffset = topic === undefined ? 0 : parts.deletions.offsetOf(topic)
      return physicalOffset >= Math.max(deletedOffset, this.moved.offset)
    }
    this.entries = new TimerEntries(files.queueOffset, {
      ...parts,
      slots,
      finished: this.#finished,
      metrics: this.metrics,
      rolls: this.#rolls,
      moved: this.moved,
      onEntered: () => this.#due?.wake(),
    })
    this.follow()
    const save = () => this.#save(SAVE_BYTES)
    this.#saving = startPeriodic("saving the timer's progress", SAVE_INTERVAL_MS, save, logger)
  }

  /** Catches up with the progress in the table, unless this wheel is further. */
  follow(): void {
    assert(this.#due === undefined, 'a master follows nobody')
    const { slots, entries, files } = this
    const progress = this.#parts.progress.value
    if (progress === undefined) return
    this.#rolls.adopt(progress.rollWindows)
    entries.skipDone(progress)
    const second = secondOf(progress.nextSlotMs)
    const isEmpty = this.#resumption === undefined && files.log.lastPosition === undefined
    const isBehind = entries.offset < progress.queueOffset && second === slots.nextSecond
    const isNews = isEmpty || isBehind || second > slots.nextSecond
    if (!isNews || progress.queueOffset < entries.offset) return
    slots.skipTo(second)
    this.#resumption = progress
    this.moved.raise(progress.movedOffset)
    this.metrics.adopt(progress.counts)
    entries.enterUntil(progress.queueOffset)
  }

  /** Begins to deliver, once it is known what was delivered since the last progress. */
  lead(): void {
    const { store, logger } = this.#parts
    const finished = this.#finished
    const due = new DueMessages({
      ...this.#parts,
      slots: this.slots,
      finished,
      moved: this.moved,
      hasCaughtUp: () => this.entries.hasCaughtUp,
      enteredOffset: () => this.entries.offset,
      onPassed: () => this.#notePassed(),
    })
    const isNew = this.#resumption === undefined && this.files.log.lastPosition === undefined
    if (isNew) this.slots.skipTo(secondOf(store.log.clock()))
    const begin = (): void => {
      this.#scanning = undefined
      this.#due = due
      this.moved.raise(finished.movedOffset)
      this.#recounting = this.#recount()
      this.entries.enterAll()
      due.wake()
    }
    this.entries.enterUntil(0)
    finished.begin(store.log.clock(), readDeliveredElsewhere(store.layout.work))
    if (store.maxQueueOffset(TIMER_TOPIC, 0) === 0) {
      begin()
      return
    }
    const scan = finished.scan(store, this.#resumption)
    this.#scanning = scan
      .catch((error: unknown) => {
        logger.error(`scheduled messages may be delivered twice: ${describeError(error)}`)
      })
      .then(() => (finished.isStopped ? undefined : begin()))
  }

  /** Whether messages wait in a segment, see `Holder.holds`. A master then moves them. */
  holds(endOffset: number): boolean | string {
    if (this.#scanning !== undefined) return true
    // Only a master that tells when it has moved them is waited for.
    if (this.#due === undefined && this.#resumption?.commitLogOffset === undefined) return false
    // Otherwise the next message would be moved before its delivery, again and again.
    if (endOffset !== this.#heldEndOffset) this.#due?.retry()
    this.#heldEndOffset = endOffset
    if (!this.moved.clear(endOffset)) return this.moved.holdReason ?? true
    return this.#saved.movedOffset < endOffset
  }

  /** A slave's segment may go before the progress says that its messages are delivered or moved. */
  noteDeleting(): void {
    const { holds, log } = this.#parts.store
    const endOffset = log.segments.startOffset + log.segments.segmentBytes
    if (endOffset <= holds.releasedOffset) this.moved.raise(endOffset)
  }

  async close(): Promise<void> {
    const { store, durability, scheduler, logger } = this.#parts
    this.#finished.stop()
    await this.#scanning
    await this.#recounting
    this.#due?.close()
    await Promise.all([this.moved.close(), this.#saving.stop(), this.entries.finish()])
    await scheduler.close()
    try {
      // The slots are rewritten without their delivered messages, which therefore have to stay.
      if (durability.irrevocableOffset >= store.log.appendedOffset) this.slots.settle()
      await this.#save(1)
    } catch (error) {
      // The next start continues from the last save, and from the commit log.
      logger.error(`cannot save the timer's progress: ${describeError(error)}`)
    }
    this.files.close()
  }

  async #recount(): Promise<void> {
    const { files, slots, metrics, moved } = this
    const isStopped = () => this.#finished.isStopped
    try {
      await recount({ ...this.#parts, files, slots, metrics, movedOffset: moved.offset, isStopped })
    } catch (error) {
      this.#parts.logger.warn(`the numbers of waiting messages may be off: ${describeError(error)}`)
    }
  }

  /**
   * How long a message waits at most before it is stored again: not longer than half the time for
   * which the commit log keeps it.
   */
  get #rollMs(): number {
    const { config, store } = this.#parts
    const { expire, fileReservedMs } = store.config
    const rollMs = config.timerRollSeconds * SECOND_MS
    if (!expire) return rollMs
    return Math.max(ROLL_MS_MIN, Math.min(rollMs, Math.floor(fileReservedMs / 2)))
  }

  /**
   * A place in the log before every delivery of a slot that is not done, also by earlier masters.
   */
  get #firstDeliveryOffset(): number {
    const { appendedOffset } = this.#parts.store.log
    return this.slots.firstDeliveryOffset(Math.min(appendedOffset, this.#finished.firstCopyOffset))
  }

  /** Only at this moment are all entered messages done that were due before the next slot. */
  #notePassed(): void {
    const { store } = this.#parts
    const { slots, entries } = this
    if (!entries.hasCaughtUp) return
    const progress = {
      nextSlotMs: slots.nextSecond * SECOND_MS,
      queueOffset: entries.offset,
      commitLogOffset: this.#firstDeliveryOffset,
      logEndOffset: store.log.appendedOffset,
      movedOffset: this.moved.offset,
      rollWindows: this.#rolls.from(store.reads.minOffsetSync(TIMER_TOPIC, 0)),
      counts: this.metrics.counts,
    }
    this.#passed = { progress, changeCount: slots.changeCount }
  }

  /** Whether the last pass has news for the slaves. */
  get #hasNews(): boolean {
    if (this.#passed === undefined) return false
    const { progress, changeCount } = this.#passed
    const known = this.#parts.progress.value
    const isMoved = progress.movedOffset !== known?.movedOffset
    return (
      isMoved || progress.queueOffset !== known.queueOffset || changeCount !== this.#publishedChange
    )
  }

  /** Saves how far the timer has come, when what it delivered is on the disk and the replicas. */
  async #save(bytesMin: number): Promise<void> {
    const { store, durability, progress } = this.#parts
    const { files, slots, entries } = this
    const isLeading = this.#due !== undefined
    if (!isLeading && this.#resumption === undefined) return
    const { appendedOffset: logOffset } = store.log
    const now = { changeCount: slots.changeCount, movedOffset: this.moved.offset, logOffset }
    const saved = this.#saved
    const isSame = now.changeCount === saved.changeCount && now.movedOffset === saved.movedOffset
    const isFar = isLeading && logOffset - saved.logOffset >= bytesMin
    if (isSame && !isFar && !this.#hasNews) return
    slots.write()
    const passed = this.#passed
    const check = {
      nextSlotMs: slots.nextSecond * SECOND_MS,
      logPosition: files.log.writtenPosition,
      queueOffset: entries.offset,
      commitLogOffset: isLeading ? this.#firstDeliveryOffset : this.#resumption?.commitLogOffset,
      logEndOffset: isLeading ? logOffset : (progress.value?.logEndOffset ?? 0),
      counter: this.#saveCount + 1,
      movedOffset: now.movedOffset,
    }
    if (!(await durability.whenSettled())) return
    if (passed !== undefined) {
      progress.set(passed.progress)
      this.#publishedChange = passed.changeCount
    }
    // Without the table, a slave would not know that the messages which it has yet to enter are
    // done.
    if (!isLeading && !(await progress.save())) return
    for (const fd of files.write()) await syncFile(fd)
    await syncFile(files.writeCheck(check))
    this.#saveCount += 1
    this.#saved = now
    files.log.trim(store.reads.startOffset)
  }
}
