/**
 * Finds out at start which half messages are undecided, from the two topics of transactions. First
 * come the op messages, because decisions of producers have to wait for them; then the half
 * messages, in the background. The local part of both topics comes before their history in a tier,
 * which may be away: every decision about a local half message is local too.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn, sleep } from '../../../engine/base/real-timers.ts'
import type { Store } from '../../../workers/store/store.ts'
import { TRANSACTION_HALF_TOPIC, TRANSACTION_OP_TOPIC } from '../../protocol/system-topics.ts'
import { InternalQueue, QueueStep } from '../base/internal-queue.ts'
import type { HalfProperties } from './half-properties.ts'
import { HalfState, type HalfTable } from './half-table.ts'
import { offsetsIn } from './op-messages.ts'
import { HalfEnd, type TransactionEnds } from './transaction-ends.ts'

/** Messages that are read before other work gets its turn. */
const MESSAGES_PER_TICK = 256

export interface RestoreParts {
  readonly store: Store
  readonly table: HalfTable
  readonly ends: TransactionEnds
  readonly properties: HalfProperties
  readonly logger: Logger
}

/** A part of a queue to read: `[offset, end)`. */
interface QueuePart {
  readonly name: string
  readonly topic: string
  readonly offset: number
  readonly end: number
}

/** Reads the next message of a queue and calls `advance`, or returns why it cannot. */
type ReadNext = (queue: InternalQueue, offset: number) => QueueStep

export class TransactionRestore {
  /** Queue offset of the first half message that was on the local disk at the start. */
  readonly localHalfOffset: number
  readonly #localOpOffset: number
  readonly #parts: RestoreParts
  readonly #start: number
  /** Decided half messages from before the table's start. */
  readonly #earlier = new Set<number>()
  #isStopped = false

  constructor(parts: RestoreParts) {
    this.#parts = parts
    this.#start = parts.table.start
    const { store } = parts
    const localOffsetOf = (topic: string): number =>
      store.tier === undefined ? 0 : store.reads.localMinOffsetSync(topic, 0)
    this.localHalfOffset = localOffsetOf(TRANSACTION_HALF_TOPIC)
    this.#localOpOffset = localOffsetOf(TRANSACTION_OP_TOPIC)
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Marks the half messages that the local op messages from an offset on have decided. */
  async readLocalOps(offset: number): Promise<void> {
    const { ends, store } = this.#parts
    const end = store.maxQueueOffset(TRANSACTION_OP_TOPIC, 0)
    await this.#readOps(Math.max(offset, this.#localOpOffset), end, (opOffset, latest) =>
      ends.progress.note(opOffset, latest),
    )
  }

  /** The same for those before them. */
  async readEarlierOps(offset: number): Promise<void> {
    let latestHalf = -1
    await this.#readOps(offset, this.#localOpOffset, (_, latest) => {
      latestHalf = Math.max(latestHalf, latest)
    })
    if (latestHalf >= 0) this.#parts.ends.progress.noteLate(offset, latestHalf)
  }

  /**
   * Reads the undecided half messages up to `end`, which was the end of their queue.
   * @param isLocal leaves out those in history, and copies, which depend on their first message
   */
  async readHalves(end: number, isLocal: boolean): Promise<void> {
    const { properties, table } = this.#parts
    const offset = Math.max(this.#start, isLocal ? this.localHalfOffset : 0)
    const part = { name: 'the half messages', topic: TRANSACTION_HALF_TOPIC, offset, end }
    await this.#readAll(part, (queue, next) => {
      if (table.state(next) === HalfState.UNREAD) {
        const step = queue.read()
        if (step === QueueStep.SKIPPED) this.#skip(next, queue.finishedOffset)
        if (step !== QueueStep.READY) return step
        const half = properties.describe(queue.bytes, queue.view)
        if (!isLocal || Number.isNaN(properties.firstOffset)) {
          table.open(next, half)
          this.#compareWithFirst(next, properties.firstOffset)
        }
      }
      queue.advance()
      return QueueStep.READY
    })
    if (!isLocal) this.#earlier.clear()
  }

  async #readOps(
    offset: number,
    end: number,
    onRead: (opOffset: number, latestHalf: number) => void,
  ): Promise<void> {
    const part = { name: 'the op messages', topic: TRANSACTION_OP_TOPIC, offset, end }
    await this.#readAll(part, (queue, opOffset) => {
      const step = queue.read()
      if (step !== QueueStep.READY) return step
      const { bytes, view } = queue
      onRead(opOffset, this.#takeOp(offsetsIn(bytes, view.bodyStart, view.bodyEnd)))
      queue.advance()
      return step
    })
  }

  /** @returns the latest of them */
  #takeOp(halves: readonly number[]): number {
    const { table } = this.#parts
    let latest = 0
    for (const half of halves) {
      latest = Math.max(latest, half)
      if (half < this.#start) this.#earlier.add(half)
      else if (half < table.end) table.ended(half)
    }
    return latest
  }

  /** Half messages that expired or are damaged wait for nothing. */
  #skip(first: number, end: number): void {
    const { table } = this.#parts
    for (let offset = first; offset < end; offset += 1) {
      if (table.state(offset) === HalfState.UNREAD) table.ended(offset)
    }
  }

  /**
   * RocketMQ copies half messages that have an immunity time. A decision about the first one counts
   * for the copy. Without a decision only the copy counts.
   */
  #compareWithFirst(copy: number, first: number): void {
    const { ends, table } = this.#parts
    if (Number.isNaN(first) || first >= copy) return
    const isEarlier = first < this.#start
    const isDecided = isEarlier ? this.#earlier.has(first) : table.state(first) !== HalfState.OPEN
    if (isDecided) ends.add(copy, HalfEnd.ROLLBACK)
    else if (!isEarlier) ends.add(first, HalfEnd.ROLLBACK)
  }

  async #readAll({ end, ...place }: QueuePart, readNext: ReadNext): Promise<void> {
    const { store, logger } = this.#parts
    let resume: (delayMs: number) => void = () => undefined
    const queue = new InternalQueue(
      { ...place, queueId: 0 },
      {
        store,
        logger,
        onResume: (delayMs) => resume(delayMs),
        onFinished: () => undefined,
        isSoon: () => true,
      },
    )
    for (let count = 1; queue.finishedOffset < end && !this.#isStopped; count += 1) {
      const found = queue.find()
      const step = found === QueueStep.READY ? readNext(queue, queue.finishedOffset) : found
      if (step === QueueStep.EMPTY) return
      if (step === QueueStep.READY) queue.onWritten()
      if (step === QueueStep.UNBUILT) await store.progress.whenBuilt(store.log.writtenOffset)
      if (step === QueueStep.READING) {
        // The read ends in a later tick at the earliest.
        await sleep(await new Promise<number>((resolve) => (resume = resolve)))
      }
      if (count % MESSAGES_PER_TICK === 0) await nextTurn()
    }
  }
}
