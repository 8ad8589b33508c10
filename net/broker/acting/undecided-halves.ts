/**
 * Hands over the transactions of a master that is away: sends their undecided half messages to
 * another master, which asks the producers (TransactionalMessageServiceImpl.check on a slave).
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeProperties } from '../../../engine/format/properties-codec.ts'
import { AppendOutcome, type Store } from '../../../workers/store/store.ts'
import { TRANSACTION_HALF_TOPIC, TRANSACTION_OP_TOPIC } from '../../protocol/system-topics.ts'
import type { Capability } from '../base/capability.ts'
import { DeliverOutcome, type DeliverySource } from '../base/delivery-scheduler.ts'
import { InternalQueue, QueueStep } from '../base/internal-queue.ts'
import { setQueue, sourceOfRecord } from '../base/message-source.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import { offsetsIn } from '../transaction/op-messages.ts'
import { savedTransactionOffsets, TRANSACTION_GROUP } from '../transaction/transaction-progress.ts'
import type { EscapeScheduler } from './escape-scheduler.ts'

/** Pause after a failure, in ms. */
const RETRY_MS = 500
const TOPIC_BYTES = Buffer.from(TRANSACTION_HALF_TOPIC)

export interface UndecidedHalvesParts {
  readonly store: Store
  readonly offsets: ConsumerOffsets
  readonly scheduler: EscapeScheduler
  readonly logger: Logger
}

export class UndecidedHalves implements Capability, DeliverySource {
  readonly #scheduler: EscapeScheduler
  readonly #ops: InternalQueue
  readonly #halves: InternalQueue
  /** Queue offsets of half messages that are committed or rolled back. */
  readonly #decided = new Set<number>()
  /** RocketMQ may have several copies of a half message. */
  readonly #sentKeys = new Set<string>()
  #lastKey = ''
  #areOpsRead = false
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor({ store, offsets, scheduler, logger }: UndecidedHalvesParts) {
    this.#scheduler = scheduler
    const start = savedTransactionOffsets(store, offsets)
    const parts = {
      store,
      logger,
      onResume: (afterMs: number) => this.#resume(afterMs),
      isSoon: () => true,
    }
    const topic = TRANSACTION_HALF_TOPIC
    this.#ops = new InternalQueue(
      { name: 'the op messages', topic: TRANSACTION_OP_TOPIC, queueId: 0, offset: start.op },
      { ...parts, onFinished: () => undefined },
    )
    this.#halves = new InternalQueue(
      { name: 'the half messages', topic, queueId: 0, offset: start.half },
      {
        ...parts,
        // The master goes on from there when it returns.
        onFinished: (offset) => offsets.commit(TRANSACTION_GROUP, topic, 0, offset, 'the broker'),
      },
    )
    scheduler.schedule(this)
  }

  deliver(): DeliverOutcome {
    while (!this.#scheduler.isLimitReached) {
      const outcome = this.#areOpsRead ? this.#sendNext() : this.#readOp()
      if (outcome !== undefined) return outcome
      this.#scheduler.countSkipped()
    }
    return DeliverOutcome.MORE
  }

  onWritten(): void {
    this.#sentKeys.add(this.#lastKey)
    this.#halves.onWritten()
  }

  onRolledBack(): void {
    this.#halves.onRolledBack()
    this.#resume(RETRY_MS)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#timer)
    await this.#scheduler.close()
  }

  /** @returns undefined to go on */
  #readOp(): DeliverOutcome | undefined {
    const queue = this.#ops
    const found = queue.find()
    const step = found === QueueStep.READY ? queue.read() : found
    if (step === QueueStep.EMPTY) this.#areOpsRead = true
    if (step === QueueStep.READY) {
      const { bodyStart, bodyEnd } = queue.view
      for (const offset of offsetsIn(queue.bytes, bodyStart, bodyEnd)) this.#decided.add(offset)
      queue.advance()
      queue.onWritten()
    }
    return step === QueueStep.EMPTY ? undefined : outcomeOf(step)
  }

  /** @returns undefined to go on */
  #sendNext(): DeliverOutcome | undefined {
    const queue = this.#halves
    const found = queue.find()
    if (found !== QueueStep.READY) return outcomeOf(found)
    if (this.#decided.has(queue.nextOffset)) {
      queue.skip()
      return undefined
    }
    const step = queue.read()
    if (step !== QueueStep.READY) return outcomeOf(step)
    const { bytes, view } = queue
    const properties = decodeProperties(bytes, view.propertiesStart, view.propertiesEnd)
    const key =
      properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? String(view.queueOffset)
    const first = Number(properties.get(PropertyName.TRANSACTION_PREPARED_QUEUE_OFFSET) ?? -1)
    if (this.#decided.has(first) || this.#sentKeys.has(key)) {
      queue.skip()
      return undefined
    }
    const source = sourceOfRecord(bytes, view)
    setQueue(source, TOPIC_BYTES, 0)
    if (this.#scheduler.append(this, source) !== AppendOutcome.APPENDED) return DeliverOutcome.IDLE
    this.#lastKey = key
    queue.advance()
    return undefined
  }

  #resume(afterMs: number): void {
    clearTimeout(this.#timer)
    if (this.#isClosed) return
    this.#timer = setTimeout(() => this.#scheduler.schedule(this), afterMs)
  }
}

function outcomeOf(step: QueueStep): DeliverOutcome | undefined {
  if (step === QueueStep.UNBUILT) return DeliverOutcome.UNBUILT
  const isOver = step === QueueStep.EMPTY || step === QueueStep.READING
  return isOver ? DeliverOutcome.IDLE : undefined
}
