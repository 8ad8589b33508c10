import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import { DeletedTopics, type TopicDeletion } from '../../engine/queue/deleted-topics.ts'
import type { MessageStore } from '../../engine/store/message-store.ts'
import type { DeletionReport, ToReput } from '../threads/messages.ts'

interface Deletion {
  readonly topic: string
  /** The ends of its queues at the time of the deletion. */
  readonly ends: ReadonlyMap<QueueTail, number>
  readonly done: PromiseWithResolvers<void>
}

export interface TopicDeletionParts {
  readonly store: MessageStore
  readonly askReput: (message: ToReput) => void
  /** Queues are gone. Consumers may wait at offsets that they no longer have. */
  readonly onDeleted: () => void
  /** The deletions that a tier knows. */
  readonly deletedOffsetOf: (topic: string) => number
  /** Drops the streams of deleted topics. */
  readonly dropStreams: () => Promise<void> | undefined
}

/** The event loop's view of the queues that the reput thread is deleting. */
export class TopicDeletions {
  readonly #parts: TopicDeletionParts
  /** All lists are in the order of the requests. */
  readonly #unsaved: PromiseWithResolvers<void>[] = []
  readonly #pending: Deletion[] = []
  readonly #restarts: Deletion[] = []
  /** A copy of the reput thread's {@link DeletedTopics}. */
  readonly #untilOffsets: Map<string, number>

  constructor(parts: TopicDeletionParts) {
    this.#parts = parts
    const saved = new DeletedTopics(nodeFileSystem(), parts.store.layout.work)
    this.#untilOffsets = new Map(saved.behind(0).map((one) => [one, saved.untilOffsetOf(one)]))
  }

  /** Whether a deletion waits for the log to be flushed. */
  get hasUnsaved(): boolean {
    return this.#unsaved.length > 0
  }

  /** The physical offset before which the messages of a topic are deleted; 0 for none. */
  untilOffsetOf(topic: string): number {
    // A replica may have begun after the deletion.
    return Math.max(this.#untilOffsets.get(topic) ?? 0, this.#parts.deletedOffsetOf(topic))
  }

  /**
   * Deletes the queues of a topic with all messages before `untilOffset`, except queues that have
   * later ones. Resolves when they are gone, and that is saved on the disk.
   * @throws {StoreError} why the store is read-only
   */
  async delete(topic: string, untilOffset: number): Promise<void> {
    const { store, askReput } = this.#parts
    store.loadTails(topic)
    const done = Promise.withResolvers<void>()
    this.#pending.push({ topic, ends: store.tails.ends(topic), done })
    const saved = Promise.withResolvers<void>()
    const { refusal, writtenOffset } = store.log
    if (refusal === undefined) this.#unsaved.push(saved)
    else saved.reject(refusal)
    askReput({ kind: 'delete-topic', topic, untilOffset, atOffset: writtenOffset })
    await saved.promise
    await done.promise
    this.#untilOffsets.set(topic, untilOffset)
    await this.#parts.dropStreams()
  }

  /** Deletes one queue, of which everything is built, and resolves when it is gone. */
  restart(tail: QueueTail): Promise<void> {
    const { topic, queueId, nextQueueOffset } = tail
    const done = Promise.withResolvers<void>()
    this.#restarts.push({ topic, ends: new Map([[tail, nextQueueOffset]]), done })
    this.#parts.askReput({ kind: 'restart-queue', topic, queueId })
    return done.promise
  }

  receive(report: DeletionReport): void {
    if (report.kind === 'deletions-saved') {
      for (const saved of this.#unsaved.splice(0, report.count)) saved.resolve()
      return
    }
    if (report.kind === 'topic-deleted') this.#end(this.#pending.shift(), report.keptQueueIds)
    else this.#end(this.#restarts.shift(), [])
  }

  /** A later deletion of the same name stays. */
  forget(expired: readonly TopicDeletion[]): void {
    for (const { topic, untilOffset } of expired) {
      if (this.#untilOffsets.get(topic) === untilOffset) this.#untilOffsets.delete(topic)
    }
  }

  isPending(topic: string): boolean {
    return this.#pending.length > 0 && this.#pending.some((deletion) => deletion.topic === topic)
  }

  /** Resolves when no deletion of the topic is pending. */
  async whenDeleted(topic: string): Promise<void> {
    const ofTopic = this.#pending.filter((deletion) => deletion.topic === topic)
    await Promise.all(ofTopic.map(({ done }) => done.promise))
  }

  /** Deletions that are not saved yet will not be saved any more. */
  fail(reason: Error): void {
    for (const saved of this.#unsaved.splice(0)) saved.reject(reason)
    for (const { done } of [...this.#pending.splice(0), ...this.#restarts]) done.resolve()
  }

  /**
   * The queues are gone. Producers hold references to the tails, so reset these instead of creating
   * new ones.
   */
  #end(deletion: Deletion | undefined, keptQueueIds: readonly number[]): void {
    if (deletion === undefined) return
    const { topic, ends, done } = deletion
    const { store } = this.#parts
    const keepsBatches = keptQueueIds.length > 0 && store.keepsBatches(topic)
    store.forgetTopic(topic)
    if (keepsBatches) store.keepBatches(topic)
    for (const [tail, end] of ends) {
      if (keptQueueIds.includes(tail.queueId)) continue
      if (tail.nextQueueOffset === end) tail.nextQueueOffset = 0
      // The topic's next queues may be of a kind without recent records, see
      // `ThreadedStore.follow`.
      tail.recent = undefined
    }
    store.tails.retire(topic)
    done.resolve()
    this.#parts.onDeleted()
  }
}
