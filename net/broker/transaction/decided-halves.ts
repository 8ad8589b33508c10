import type { Logger } from '../../../engine/base/logger.ts'
import type { Store } from '../../../workers/store/store.ts'
import { TRANSACTION_HALF_TOPIC, TRANSACTION_OP_TOPIC } from '../../protocol/system-topics.ts'
import type { Capability } from '../base/capability.ts'
import {
  DeliverOutcome,
  DeliveryScheduler,
  type DeliverySource,
} from '../base/delivery-scheduler.ts'
import { InternalQueue, QueueStep } from '../base/internal-queue.ts'
import type { TableRound } from '../base/table.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import { HalfTable } from './half-table.ts'
import { offsetsIn } from './op-messages.ts'
import { OpProgress } from './op-progress.ts'
import { savedTransactionOffsets } from './transaction-progress.ts'

export interface DecidedHalvesParts {
  readonly store: Store
  readonly offsets: ConsumerOffsets
  readonly logger: Logger
}

/** The decisions in the op messages before {@link opOffset}. */
export interface KnownDecisions {
  readonly table: HalfTable
  readonly ops: OpProgress
  readonly opOffset: number
}

/**
 * Reads the op messages on a slave as they arrive. So its promotion has few left to read, however
 * long ago the oldest undecided transaction began.
 */
export class DecidedHalves implements Capability, DeliverySource {
  readonly #parts: DecidedHalvesParts
  readonly #scheduler: DeliveryScheduler
  #state: (Omit<KnownDecisions, 'opOffset'> & { readonly queue: InternalQueue }) | undefined

  constructor(parts: DecidedHalvesParts) {
    this.#parts = parts
    this.#scheduler = new DeliveryScheduler(parts.store)
  }

  /** Undefined before the first progress of a master. */
  get known(): KnownDecisions | undefined {
    if (this.#state === undefined) return undefined
    const { table, ops, queue } = this.#state
    return { table, ops, opOffset: queue.finishedOffset }
  }

  onTablesCopied({ isPolled, logOffset }: TableRound): void {
    const { store, offsets, logger } = this.#parts
    // RocketMQ stores copies of half messages, which only a restore from its progress recognizes.
    if (isPolled) this.#state = undefined
    const hasProgress = store.log.writtenOffset >= logOffset
    if (isPolled || !hasProgress || store.maxQueueOffset(TRANSACTION_OP_TOPIC, 0) === 0) return
    const { half, op } = savedTransactionOffsets(store, offsets)
    const place = { name: 'the op messages', topic: TRANSACTION_OP_TOPIC, queueId: 0, offset: op }
    const reader = { store, logger, onResume: ignored, onFinished: ignored, isSoon: () => true }
    this.#state ??= {
      table: new HalfTable(half, half),
      ops: new OpProgress(),
      queue: new InternalQueue(place, reader),
    }
    const { table, ops, queue } = this.#state
    // Half messages that expired have no op message.
    table.extendTo(half)
    while (table.start < half) table.ended(table.start)
    ops.firstNeeded(table.start, queue.finishedOffset)
    this.#scheduler.schedule(this)
  }

  /** What is not built or not in memory yet is read in the next round. */
  deliver(scheduler: DeliveryScheduler): DeliverOutcome {
    if (this.#state === undefined) return DeliverOutcome.IDLE
    const { table, ops, queue } = this.#state
    table.extendTo(this.#parts.store.maxQueueOffset(TRANSACTION_HALF_TOPIC, 0))
    while (!scheduler.isLimitReached) {
      const found = queue.find()
      const step = found === QueueStep.READY ? queue.read() : found
      scheduler.countSkipped()
      if (step === QueueStep.SKIPPED) continue
      if (step !== QueueStep.READY) return DeliverOutcome.IDLE
      const halves = offsetsIn(queue.bytes, queue.view.bodyStart, queue.view.bodyEnd)
      for (const half of halves) if (half < table.end) table.ended(half)
      ops.note(queue.nextOffset, Math.max(0, ...halves))
      queue.advance()
      queue.onWritten()
    }
    return DeliverOutcome.MORE
  }

  onWritten = ignored
  onRolledBack = ignored

  close(): Promise<void> {
    return this.#scheduler.close()
  }
}

/** It appends nothing, and the next round continues it. */
function ignored(): void {}
