/** Delivers the messages of {@link WaitingTimers} to other masters when they are due. */
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { createDueMessage, type DueMessage } from '../../../engine/timer/due-heap.ts'
import {
  AppendOutcome,
  RecordCursor,
  RecordStep,
  type Store,
} from '../../../workers/store/store.ts'
import type { Capability } from '../base/capability.ts'
import { DeliverOutcome, type DeliverySource } from '../base/delivery-scheduler.ts'
import {
  type DeliveryContext,
  type OriginalMessage,
  originalMessageOf,
} from '../base/original-message.ts'
import { TimedRecord } from '../timer/timed-record.ts'
import type { EscapeScheduler } from './escape-scheduler.ts'
import type { WaitingTimers } from './waiting-timers.ts'

/** Messages that are on their way at a time. */
const SLOT_COUNT = 32
/** Longest timer, in ms, because the clock may be set. */
const TIMER_MS_MAX = 500
/** Pause after a failure, in ms. */
const RETRY_MS = 500

export interface TimedDeliveriesParts extends DeliveryContext {
  readonly store: Store
  readonly waiting: WaitingTimers
  readonly scheduler: EscapeScheduler
  readonly logger: Logger
}

export class TimedDeliveries implements Capability {
  readonly #parts: TimedDeliveriesParts
  readonly #original: OriginalMessage
  readonly #slots: readonly DeliverySlot[]
  readonly #record = new TimedRecord()
  readonly #records: RecordCursor
  readonly #next = createDueMessage()
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(parts: TimedDeliveriesParts) {
    this.#parts = parts
    this.#records = new RecordCursor(parts.store.reads, {
      onResume: (afterMs) => this.#waitFor(afterMs),
    })
    this.#original = originalMessageOf(parts)
    this.#slots = Array.from({ length: SLOT_COUNT }, () => new DeliverySlot(this))
    this.wake()
  }

  wake(): void {
    if (this.#isClosed) return
    for (const slot of this.#slots) this.#parts.scheduler.schedule(slot)
  }

  everySecond(): void {
    const { waiting } = this.#parts
    waiting.pass(this.#parts.store.log.clock())
    // Messages may have been read since.
    this.wake()
  }

  onTopicChange(topic: string): void {
    this.#original.forget(topic)
  }

  /** Sends the next message that is due. */
  deliverNext(slot: DeliverySlot): DeliverOutcome {
    const { waiting, scheduler } = this.#parts
    const next = this.#next
    while (!scheduler.isLimitReached) {
      if (!waiting.isReady || !waiting.hasCaughtUp) return DeliverOutcome.IDLE
      if (!waiting.get(next)) return DeliverOutcome.IDLE
      const leftMs = next.dueMs - this.#parts.store.log.clock()
      if (leftMs > 0) return this.#waitFor(leftMs)
      const fault = this.#send(slot)
      if (fault === undefined) return DeliverOutcome.IDLE
      if (fault !== '') {
        const { physicalOffset } = next
        const message = `the scheduled message at offset ${physicalOffset} is not delivered`
        this.#parts.logger.error(`${message}: ${fault}`)
      }
      waiting.drop()
      scheduler.countSkipped()
    }
    return DeliverOutcome.MORE
  }

  delivered(message: DueMessage): void {
    this.#parts.waiting.delivered(message)
  }

  putBack(message: DueMessage): void {
    this.#parts.waiting.putBack(message)
    this.#waitFor(RETRY_MS)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#timer)
    await this.#parts.scheduler.close()
    this.#parts.waiting.pass(this.#parts.store.log.clock())
  }

  /**
   * @returns undefined when the message is on its way, or cannot be at the moment; why it has to be
   *   left out; an empty text when it was recalled or stored again
   */
  #send(slot: DeliverySlot): string | undefined {
    const { waiting, scheduler } = this.#parts
    const step = this.#records.read(this.#next)
    if (step === RecordStep.WAITING) return undefined
    if (step === RecordStep.EXPIRED) return 'the commit log no longer has it'
    if (step === RecordStep.CORRUPT) return this.#records.flaw
    const { bytes, view } = this.#records
    this.#record.read(bytes, view)
    if (waiting.isVoid(this.#record, this.#next.physicalOffset)) return ''
    if (this.#original.isOrphaned(bytes, view)) return ''
    if (this.#original.take(bytes, view) === undefined) {
      return 'it has no valid REAL_TOPIC and REAL_QID'
    }
    const outcome = scheduler.append(slot, this.#original.source)
    if (outcome === AppendOutcome.APPENDED) slot.message = waiting.take()
    return undefined
  }

  #waitFor(afterMs: number): DeliverOutcome {
    clearTimeout(this.#timer)
    if (!this.#isClosed) {
      this.#timer = setTimeout(() => this.wake(), Math.min(Math.ceil(afterMs), TIMER_MS_MAX))
    }
    return DeliverOutcome.IDLE
  }
}

/** Has one message on its way. */
class DeliverySlot implements DeliverySource {
  message: DueMessage | undefined
  readonly #owner: TimedDeliveries

  constructor(owner: TimedDeliveries) {
    this.#owner = owner
  }

  deliver(): DeliverOutcome {
    return this.#owner.deliverNext(this)
  }

  onWritten(): void {
    this.#owner.delivered(this.message!)
  }

  onRolledBack(): void {
    this.#owner.putBack(this.message!)
  }
}
