/**
 * Acts when invisible times end: it copies messages to their retry topics, and reports the
 * queues that redeliver in place: orderly ones, light ones, and those of broadcasting members.
 *
 * A message stays in flight until its copy is flushed and safe from elections. So a crash in
 * between repeats the copy, and never loses the message.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import {
  type Clock,
  clearInterval,
  nextTurn,
  setInterval,
} from '../../../engine/base/real-timers.ts'
import { MIB } from '../../../engine/base/units.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import { assertDurable, type Durability } from '../base/durability.ts'
import type { Delivery } from './deliveries.ts'
import type { DeliveryId, PopQueue } from './pop-queue.ts'
import type { PopQueues } from './pop-queues.ts'
import { NotBuiltError, type RetryCopier, type StartedCopy } from './retry-copier.ts'

/** While messages are in flight, their times are checked this often. */
const TICK_MS = 25
/** Limits for the copies between which other requests are served. */
const ROUND_MESSAGES_MAX = 256
const ROUND_BYTES_MAX = MIB
/** Pause before a message that could not be copied is tried again. */
const FAILURE_PAUSE_MS = 1_000

export interface RedeliveryParts {
  readonly queues: PopQueues
  readonly copier: RetryCopier
  readonly durability: Pick<Durability, 'whenSettled'>
  readonly clock: Clock
  readonly logger: Logger
  readonly onUnlocked: (queue: PopQueue) => void
}

interface Move {
  readonly queue: PopQueue
  readonly delivery: Delivery
}

export class Redelivery {
  readonly #parts: RedeliveryParts
  readonly #log: LimitedLogger
  #timer: NodeJS.Timeout | undefined
  #copying: Promise<void> | undefined
  /** These copies wait for a tier, and the others do not wait for them. */
  #copyingHistory = Promise.resolve()
  #settling: Promise<void> | undefined
  /** Messages whose copies are written. */
  readonly #copied: Move[] = []
  #isClosed = false

  constructor(parts: RedeliveryParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  /** Checks the times until no message is in flight. */
  start(): void {
    if (!this.#isClosed) this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref()
  }

  /** See `PopOperations.deadLetter`. */
  async deadLetter(queue: PopQueue, id: DeliveryId): Promise<boolean> {
    const delivery = queue.startMove(id)
    if (delivery === undefined) {
      if (!queue.has(id)) return false
      throw new BrokerError(ResponseCode.SYSTEM_BUSY, 'the copy of the message is not durable yet')
    }
    const move = { queue, delivery }
    const written = await this.#startCopy(move, true)
      .then((copy) => copy?.written)
      .catch((error: unknown) => {
        queue.cancelMove(delivery, delivery.dueMs)
        throw error
      })
    this.#copied.push(move)
    await this.#settle()
    assertDurable(written?.late)
    return true
  }

  /** Like {@link deadLetter}, after the last attempt. If it fails, the message is due again. */
  giveUp(queue: PopQueue, delivery: Delivery): void {
    this.deadLetter(queue, delivery).catch((error: unknown) => {
      this.#postpone({ queue, delivery }, error)
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#stop()
    await this.#copying
    await this.#copyingHistory
    await this.#settle()
  }

  #stop(): void {
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  #tick(): void {
    const { queues, onUnlocked } = this.#parts
    const nowMs = this.#parts.clock()
    let isDue = false
    for (const queue of queues.active) {
      if (queue.checkMs > nowMs) continue
      if (queue.isCopiedWhenDue) isDue = true
      else if (queue.isOrderly ? queue.checkLock(nowMs) : queue.firstDue(nowMs)) onUnlocked(queue)
    }
    if (isDue) this.#copying ??= this.#copyDue().finally(() => (this.#copying = undefined))
    void this.#settle()
    if (queues.active.size === 0) this.#stop()
  }

  async #copyDue(): Promise<void> {
    for (let due = this.#takeDue(); due.length > 0; due = this.#takeDue()) {
      const writes: Promise<void>[] = []
      let bytes = 0
      for (const move of due) {
        try {
          if (this.#parts.copier.isInHistory(move.queue, move.delivery)) {
            this.#copyingHistory = this.#copyingHistory.then(() => this.#copyFromHistory(move))
            continue
          }
          const copy = await this.#startCopy(move, false)
          writes.push(this.#noteWritten(move, copy))
          bytes += copy?.bytes ?? 0
        } catch (error) {
          this.#postpone(move, error)
        }
        if (bytes < ROUND_BYTES_MAX) continue
        await Promise.all(writes.splice(0))
        bytes = 0
      }
      await Promise.all([...writes, nextTurn()])
    }
  }

  async #copyFromHistory(move: Move): Promise<void> {
    if (this.#isClosed) return move.queue.cancelMove(move.delivery, move.delivery.dueMs)
    try {
      await this.#noteWritten(move, await this.#startCopy(move, false))
    } catch (error) {
      this.#postpone(move, error)
    }
  }

  #takeDue(): Move[] {
    const { active } = this.#parts.queues
    const nowMs = this.#parts.clock()
    const due: Move[] = []
    for (const queue of this.#isClosed ? [] : active) {
      if (!queue.isCopiedWhenDue || queue.checkMs > nowMs) continue
      const deliveries = queue.startDueMoves(nowMs, ROUND_MESSAGES_MAX - due.length)
      for (const delivery of deliveries) due.push({ queue, delivery })
      if (due.length < ROUND_MESSAGES_MAX) continue
      // The next round begins with the other queues.
      active.delete(queue)
      active.add(queue)
      break
    }
    return due
  }

  #startCopy({ queue, delivery }: Move, isDead: boolean): Promise<StartedCopy | undefined> {
    return this.#parts.copier.start({ queue, delivery, isDead, isOpen: () => queue.has(delivery) })
  }

  async #noteWritten(move: Move, copy: StartedCopy | undefined): Promise<void> {
    try {
      await copy?.written
      this.#copied.push(move)
    } catch (error) {
      this.#postpone(move, error)
    }
  }

  #postpone({ queue, delivery }: Move, error: unknown): void {
    queue.cancelMove(delivery, this.#parts.clock() + FAILURE_PAUSE_MS)
    if (error instanceof NotBuiltError) return
    const what = `redelivery from ${queue.countedTopic} to group ${queue.group} failed`
    this.#log.error(what, `${what}, and is tried again: ${describeError(error)}`)
  }

  /** Ends the deliveries whose copies are written, once those are safe. Each tick retries. */
  #settle(): Promise<void> | undefined {
    if (this.#copied.length === 0) return this.#settling
    this.#settling ??= this.#endCopied().finally(() => (this.#settling = undefined))
    return this.#settling
  }

  async #endCopied(): Promise<void> {
    while (this.#copied.length > 0) {
      const count = this.#copied.length
      if (!(await this.#parts.durability.whenSettled())) return
      for (const { queue, delivery } of this.#copied.splice(0, count)) {
        if (!queue.end(delivery)) continue
        queue.outcomes.noteMove(delivery)
        if (queue.isLocking) this.#parts.onUnlocked(queue)
      }
    }
  }
}
