/**
 * Finishes the dead letters that a group has got from their topic, and has then committed. Those
 * that it passes by its filter, its start offset or a reset stay. So do those that it commits only
 * after a restart of the broker.
 */
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { copyOf, type QueueRecords } from '../../../workers/store/store.ts'
import { addRange, type OffsetRange, within } from '../../protocol/offset-ranges.ts'
import { DEAD_LETTER_PREFIX, TOOLS_GROUP } from '../../protocol/system-topics.ts'
import { type ConsumerOffsets, offsetKeyOf, topicAndGroup } from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { GroupQueue } from '../retention/lost-messages.ts'
import type { LetterLedger } from './letter-ledger.ts'

export interface LetterReadsParts {
  readonly ledger: LetterLedger
  readonly offsets: ConsumerOffsets
  readonly groupTopics: Pick<GroupTopics, 'concerns'>
}

export class LetterReads {
  readonly #parts: LetterReadsParts
  /** The letters that are delivered and not committed, by `topic@group` and queue id. */
  readonly #delivered = new Map<string, Map<number, OffsetRange[]>>()
  #isMaster = false

  constructor(parts: LetterReadsParts) {
    this.#parts = parts
  }

  /** This broker is the master, and follows the commits from now on. */
  lead(): void {
    this.#isMaster = true
    this.#parts.offsets.journal.onKey((key) => {
      if (this.#delivered.has(key)) this.#noteCommit(key)
    })
  }

  /** For any topic. */
  notePulled(queue: GroupQueue, { spans }: QueueRecords): void {
    if (!this.#concerns(queue)) return
    for (const { queueOffset } of messagesIn(copyOf(spans))) this.notePopped(queue, queueOffset)
  }

  /** For any topic. */
  notePopped(queue: GroupQueue, offset: number): void {
    if (!this.#concerns(queue)) return
    const queues = this.#delivered.getOrInsert(offsetKeyOf(queue.topic, queue.group), new Map())
    addRange(queues.getOrInsert(queue.queueId, []), { from: offset, to: offset + 1 })
  }

  forgetTopic(topic: string): void {
    for (const key of this.#delivered.keys()) {
      if (topicAndGroup(key)[0] === topic) this.#delivered.delete(key)
    }
  }

  #concerns({ group, topic }: GroupQueue): boolean {
    return topic.startsWith(DEAD_LETTER_PREFIX) && this.#isMaster && group !== TOOLS_GROUP
  }

  #noteCommit(key: string): void {
    const { groupTopics, ledger, offsets } = this.#parts
    const [topic, group] = topicAndGroup(key)
    const committed = offsets.committedIn(key)
    if (committed === undefined) return void this.#delivered.delete(key)
    const queues = this.#delivered.get(key)!
    for (const [queueId, ranges] of queues) {
      const to = committed.get(queueId) ?? 0
      const isReset = offsets.isReset(group, topic, queueId)
      queues.set(queueId, isReset ? [] : within(ranges, { from: to, to: Infinity }))
      if (isReset || !groupTopics.concerns(group, topic)) continue
      ledger.finish({ topic, queueId }, within(ranges, { from: 0, to }))
    }
  }
}
