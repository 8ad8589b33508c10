import type { Store } from '../../../workers/store/store.ts'
import { TRANSACTION_HALF_TOPIC, TRANSACTION_OP_TOPIC } from '../../protocol/system-topics.ts'
import type { Durability } from '../base/durability.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'

type ProgressDurability = Pick<Durability, 'irrevocableOffset' | 'whenSettled'>

/** The group with which RocketMQ saves its offsets in both topics. */
export const TRANSACTION_GROUP = 'CID_RMQ_SYS_TRANS'

/** The offsets from which a restart reads the two topics of transactions. */
export interface TransactionOffsets {
  /** Queue offset of the oldest undecided half message. */
  readonly half: number
  /** Queue offset of the first op message that names a half message from there on. */
  readonly op: number
}

/** The saved offsets, as far as their messages still exist. */
export function savedTransactionOffsets(
  store: Store,
  offsets: ConsumerOffsets,
): TransactionOffsets {
  const load = (topic: string): number => {
    const saved = offsets.get(TRANSACTION_GROUP, topic, 0)
    const offset = Math.max(saved, store.reads.minOffsetSync(topic, 0), 0)
    return Math.min(offset, store.maxQueueOffset(topic, 0))
  }
  return { half: load(TRANSACTION_HALF_TOPIC), op: load(TRANSACTION_OP_TOPIC) }
}

/**
 * Saves the offsets where RocketMQ has them, too. They are never ahead of the log on the disk and
 * on the replicas: otherwise a power loss or a failover could take a final message and leave its
 * half message behind as decided.
 */
export class TransactionProgress {
  readonly #store: Store
  readonly #offsets: ConsumerOffsets
  readonly #durability: ProgressDurability
  /** Offsets that may be saved when the log is flushed up to `logOffset`. */
  #next: (TransactionOffsets & { readonly logOffset: number }) | undefined

  constructor(store: Store, offsets: ConsumerOffsets, durability: ProgressDurability) {
    this.#durability = durability
    this.#store = store
    this.#offsets = offsets
  }

  /** See {@link savedTransactionOffsets}. */
  load(): TransactionOffsets {
    const { half, op } = savedTransactionOffsets(this.#store, this.#offsets)
    // After a crash the offsets may have been set back to the queues' ends. Nobody else reads here.
    this.#offsets.pendingReset(TRANSACTION_GROUP, TRANSACTION_HALF_TOPIC, 0, half)
    this.#offsets.pendingReset(TRANSACTION_GROUP, TRANSACTION_OP_TOPIC, 0, op)
    return { half, op }
  }

  /** Notes the present offsets. They are saved by a later call, after a flush. */
  note(offsets: TransactionOffsets): void {
    const { flushedOffset, log } = this.#store
    const settledOffset = Math.min(flushedOffset, this.#durability.irrevocableOffset)
    if (this.#next !== undefined && settledOffset >= this.#next.logOffset) this.#saveNext()
    this.#next ??= { ...offsets, logOffset: log.writtenOffset }
  }

  /** Flushes the log, and saves the present offsets. */
  async finish(offsets: TransactionOffsets): Promise<void> {
    const isSaved =
      this.#isSaved(TRANSACTION_HALF_TOPIC, offsets.half) &&
      this.#isSaved(TRANSACTION_OP_TOPIC, offsets.op)
    if (isSaved || !(await this.#durability.whenSettled())) return
    this.#next = { ...offsets, logOffset: 0 }
    this.#saveNext()
  }

  #saveNext(): void {
    const { half, op } = this.#next!
    this.#next = undefined
    this.#save(TRANSACTION_HALF_TOPIC, half)
    this.#save(TRANSACTION_OP_TOPIC, op)
  }

  #isSaved(topic: string, offset: number): boolean {
    return offset === Math.max(0, this.#offsets.get(TRANSACTION_GROUP, topic, 0))
  }

  #save(topic: string, offset: number): void {
    // A broker that never had a transaction saves nothing.
    if (!this.#isSaved(topic, offset))
      this.#offsets.commit(TRANSACTION_GROUP, topic, 0, offset, 'the broker')
  }
}
