/**
 * The deletions of topics whose messages the log still has, in `agena/topic-deletions.json`. The
 * log offset of a deletion separates a topic from the next one of its name.
 *
 *   1. The master notes the deletion, together with the removal of the topic from its table.
 *   2. When every electable replica has both, it confirms the deletion.
 *   3. Each replica deletes the queues when it has the confirmation, and its log has the offset.
 *
 * Queues cannot be brought back, so none is deleted while the next master may still have the topic.
 * A promoted broker completes the deletions that it finds.
 */

import { join } from 'node:path'
import { assert } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { sleep } from '../../../engine/base/real-timers.ts'
import type { Store } from '../../../workers/store/store.ts'
import { boolean, int64, object, textMap } from '../../protocol/json-shape.ts'
import type { Capability } from '../base/capability.ts'
import { assertDurable, type Durability } from '../base/durability.ts'
import { type MapFormat, SavedMap } from '../base/saved-map.ts'
import type { ReplicatedTable, Table, TableKeys, TableRound } from '../base/table.ts'

/** Pause of those who wait for a deletion that has failed. It is tried again every second. */
const RETRY_MS = 100

interface Deletion {
  readonly offset: number
  readonly isConfirmed: boolean
}

const FORMAT: MapFormat<Deletion> = {
  shape: textMap(object<Deletion>({ offset: int64, isConfirmed: boolean })),
  pack: (deletions) => deletions,
  unpack: (deletions) => deletions,
}

export interface TopicDeletionsParts {
  readonly store: Store
  readonly durability: Pick<Durability, 'whenDecided'>
  readonly logger: Logger
}

export class TopicDeletions extends SavedMap<Deletion> implements Capability, ReplicatedTable {
  readonly kind = 'decisions'
  readonly name = 'topic-deletions'
  readonly tables: readonly Table[] = [this]
  readonly #parts: TopicDeletionsParts
  /** Topics whose queues are still here. */
  readonly #pending = new Set<string>()
  readonly #running = new Map<string, Promise<void>>()
  /** Topics that a polled master lacks, with the end of its log after it first lacked them. */
  readonly #missing = new Map<string, number | undefined>()
  #isMaster = false
  #isSynced = false

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(parts: TopicDeletionsParts) {
    const path = join(parts.store.layout.work, 'topic-deletions.json')
    super({ path, format: FORMAT, logger: parts.logger })
    this.#parts = parts
    for (const topic of this.byKey.keys()) this.#review(topic)
  }

  /** Messages stored before this physical offset belong to a deleted topic of that name. */
  offsetOf(topic: string): number {
    return this.byKey.get(topic)?.offset ?? 0
  }

  /** Whether a topic is deleted, and its queues are still here. */
  isPending(topic: string): boolean {
    return this.#pending.size > 0 && this.#pending.has(topic)
  }

  /** The deleted topics that the last master may not have replaced by new ones in this log. */
  get unfinished(): readonly string[] {
    const { writtenOffset } = this.#parts.store.log
    return [...this.#pending].filter((topic) => {
      const { offset, isConfirmed } = this.byKey.get(topic)!
      return !isConfirmed || offset > writtenOffset
    })
  }

  /**
   * Deletes the queues of a topic. Remove it from the table of topics in the same tick.
   * @throws {BrokerError} when the deletion is not durable in time: it is completed later
   * @throws {StoreError} why the store is read-only
   */
  async delete(topic: string): Promise<void> {
    const { log } = this.#parts.store
    this.#set(topic, { offset: log.appendedOffset, isConfirmed: false })
    await Promise.allSettled([this.#running.get(topic)])
    // The broker's own messages may reach the old queues until the confirmation.
    await this.#start(topic, () => log.appendedOffset)
  }

  /** Resolves when no deletion of the topic is pending. @throws as {@link delete} */
  async whenDone(topic: string): Promise<void> {
    if (this.#isMaster && this.isPending(topic)) await this.#start(topic)
  }

  /** Resolves when the pending deletions are done, or some time after they have failed. */
  async settled(): Promise<void> {
    if (this.#pending.size === 0) return
    await Promise.allSettled(this.#running.values())
    if (this.#pending.size > 0) await sleep(RETRY_MS)
  }

  override adopt(snapshot: Buffer, keys: TableKeys): void {
    const adopted = this.decode(snapshot)
    if (adopted.size + this.byKey.size > 0) this.replace(adopted, keys)
    for (const topic of [...this.#pending, ...adopted.keys()]) this.#review(topic)
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (isDeleted && !this.#isMaster) this.#missing.set(topic, undefined)
    else this.#missing.delete(topic)
  }

  /**
   * A polled master does not tell the offset of a deletion. It lies before the end of its log
   * between two rounds in which it lacks the topic.
   */
  onTablesCopied({ logOffset, isPolled }: TableRound): void {
    this.#isSynced = !isPolled
    if (!isPolled) this.#missing.clear()
    for (const topic of isPolled ? this.#pending : []) {
      // This broker began it as the master, and its successor does not know of it.
      const isAbandoned = !this.byKey.get(topic)!.isConfirmed && !this.#running.has(topic)
      if (isAbandoned) this.#set(topic, undefined)
    }
    for (const [topic, offset] of this.#missing) {
      if (offset === undefined) this.#missing.set(topic, logOffset)
      else {
        this.#missing.delete(topic)
        this.#set(topic, { offset, isConfirmed: true })
      }
    }
    this.#resume()
  }

  onPromotion(): void {
    const { writtenOffset } = this.#parts.store.log
    this.#isMaster = true
    this.#isSynced = false
    for (const topic of this.#missing.keys()) {
      this.#set(topic, { offset: writtenOffset, isConfirmed: false })
    }
    this.#missing.clear()
    // This log may lack the end of the last master's, and new messages will take its place.
    for (const [topic, deletion] of this.byKey) {
      if (deletion.offset > writtenOffset) this.#set(topic, { ...deletion, offset: writtenOffset })
    }
    this.#resume()
  }

  everySecond(): void {
    this.#resume()
    if (this.#isSynced) return
    const { startOffset } = this.#parts.store.reads
    for (const [topic, { offset }] of this.byKey) {
      if (offset <= startOffset && !this.isPending(topic)) this.#set(topic, undefined)
    }
  }

  /** Continues the deletions that this broker may complete now. */
  #resume(): void {
    const { store, logger } = this.#parts
    if (store.log.refusal !== undefined || store.progress.pause !== undefined) return
    for (const topic of this.#pending) {
      const { offset, isConfirmed } = this.byKey.get(topic)!
      const isDue = this.#isMaster || (isConfirmed && offset <= store.log.writtenOffset)
      if (!isDue || this.#running.has(topic)) continue
      this.#start(topic).catch((error: unknown) => {
        logger.warn(`the queues of topic ${topic} are not deleted yet: ${describeError(error)}`)
      })
    }
  }

  /** @param offsetAtConfirmation @default the noted one */
  #start(topic: string, offsetAtConfirmation?: () => number): Promise<void> {
    let running = this.#running.get(topic)
    running ??= this.#complete(topic, offsetAtConfirmation).finally(() => {
      this.#running.delete(topic)
    })
    this.#running.set(topic, running)
    return running
  }

  async #complete(topic: string, offsetAtConfirmation?: () => number): Promise<void> {
    const { store, durability } = this.#parts
    for (let deletion = this.byKey.get(topic); deletion && this.isPending(topic);) {
      if (deletion.isConfirmed) {
        assert(deletion.offset <= store.log.appendedOffset, 'a deletion lies within the log')
        await store.deleteTopic(topic, deletion.offset)
        if (this.byKey.get(topic) === deletion) this.#pending.delete(topic)
      } else if (this.#isMaster || offsetAtConfirmation !== undefined) {
        assertDurable(await durability.whenDecided())
        const offset = Math.min(
          offsetAtConfirmation?.() ?? deletion.offset,
          store.log.appendedOffset,
        )
        if (this.byKey.get(topic) === deletion) this.#set(topic, { offset, isConfirmed: true })
      } else return
      deletion = this.byKey.get(topic)
      if (deletion?.isConfirmed === true && deletion.offset > store.log.appendedOffset) return
    }
  }

  #set(topic: string, deletion: Deletion | undefined): void {
    if (deletion === undefined) this.#pending.delete(topic)
    else this.#pending.add(topic)
    this.setEntry(topic, deletion)
  }

  /** Finds out whether the store has yet to follow an entry that was loaded or adopted. */
  #review(topic: string): void {
    const { store } = this.#parts
    const deletion = this.byKey.get(topic)
    const doneOffset = Math.max(store.deletions.untilOffsetOf(topic), store.reads.unitsOffset)
    const isPending = deletion && (!deletion.isConfirmed || deletion.offset > doneOffset)
    if (isPending === true) this.#pending.add(topic)
    else this.#pending.delete(topic)
  }
}
