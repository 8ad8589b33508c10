/**
 * Which dead letters are finished, in `agena/dead-letters.json`. The original of a moved letter
 * counts as finished, and is hidden, so that consumers of the topic get the letter once.
 *
 *     %DLQ%group   | hidden: moved or finished | unfinished, finished … | copies | newer letters
 *                                              ^movedOffset                      ^copiedOffset
 */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import type { QueueKey, Store } from '../../../workers/store/store.ts'
import { int64, list, object, optional } from '../../protocol/json-shape.ts'
import {
  addRange,
  gapsIn,
  type OffsetRange,
  OffsetRanges,
  sizeOf,
  within,
} from '../../protocol/offset-ranges.ts'
import { DEAD_LETTER_PREFIX } from '../../protocol/system-topics.ts'
import { objectFormat, SavedMap } from '../base/saved-map.ts'
import type { ReplicatedTable, TableKeys } from '../base/table.ts'
import { offsetKeyOf, topicAndGroup } from '../offsets/consumer-offsets.ts'
import type { LossReason } from '../retention/lost-messages.ts'
import type { Retention } from '../retention/retention.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { TopicDeletions } from '../topics/topic-deletions.ts'

/** Consecutive copies, which expire together. The times are those at which the letters failed. */
export interface CopyRun extends OffsetRange {
  readonly bytes: number
  readonly oldestMs: number
  readonly newestMs: number
}

interface Entry {
  /** The end of the log when the entry began. A later deletion of its topic makes it void. */
  readonly sinceOffset: number
  finished: OffsetRange[]
  /** Unfinished letters before this offset are counted as lost. */
  countedOffset: number
  /** The offsets after the last letter that was moved, and after the last copy. */
  movedOffset: number
  copiedOffset: number
  copyCount: number
  runs: CopyRun[]
  /** During a move: the entry lacks the copies from this offset on, if there are any. */
  movingOffset: number | undefined
}

const EntryShape = object<Entry>({
  sinceOffset: int64,
  finished: OffsetRanges,
  countedOffset: int64,
  movedOffset: int64,
  copiedOffset: int64,
  copyCount: int64,
  runs: list(
    object<CopyRun>({ from: int64, to: int64, bytes: int64, oldestMs: int64, newestMs: int64 }),
  ),
  movingOffset: optional(int64),
})

export interface LetterLedgerParts {
  readonly store: Store
  readonly topics: Pick<TopicConfigs, 'find' | 'values'>
  readonly deletions: Pick<TopicDeletions, 'isPending' | 'offsetOf'>
  readonly retention: Pick<Retention, 'noteLostLetters' | 'noteMoved'>
  readonly logger: Logger
}

/** By `topic@queueId`. Only a master changes it. */
export class LetterLedger extends SavedMap<Entry> implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'dead-letters'
  readonly #parts: LetterLedgerParts
  readonly #topics = new Set<string>()

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(parts: LetterLedgerParts) {
    const path = join(parts.store.layout.work, 'dead-letters.json')
    super({ path, format: objectFormat(EntryShape), logger: parts.logger })
    this.#parts = parts
    for (const { name } of parts.topics.values()) this.onTopicChange(name, false)
    for (const key of this.byKey.keys()) this.#hideMoved(queueOf(key))
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (!topic.startsWith(DEAD_LETTER_PREFIX)) return
    if (!isDeleted) return void this.#topics.add(topic)
    this.#topics.delete(topic)
    for (const key of this.byKey.keys()) if (queueOf(key).topic === topic) this.#set(queueOf(key))
  }

  override adopt(snapshot: Buffer, keys: TableKeys): void {
    const before = keys ?? [...this.byKey.keys()]
    super.adopt(snapshot, keys)
    for (const key of [...before, ...(keys ? [] : this.byKey.keys())]) this.#hideMoved(queueOf(key))
  }

  /** Fits the table to the log of a new master, which may have lost its end. */
  lead(): void {
    for (const key of this.byKey.keys()) {
      const queue = queueOf(key)
      const entry = this.entryOf(queue)
      if (entry === undefined) this.#set(queue)
      else if (this.#cut(entry, this.#endOf(queue))) this.#set(queue, entry)
    }
    const { reads } = this.#parts.store
    for (const queue of this.queues()) {
      if (this.entryOf(queue) !== undefined) continue
      // Nobody knows what became of the letters that an earlier release has deleted.
      this.#open(queue).countedOffset = reads.minOffsetSync(queue.topic, queue.queueId)
    }
    void this.save()
  }

  /** The queues that have had letters. @param topic @default those of all groups */
  queues(topic?: string): QueueKey[] {
    const { deletions, store } = this.#parts
    const all = topic === undefined ? [...this.#topics] : [topic]
    return all
      .filter((one) => this.#topics.has(one) && !deletions.isPending(one))
      .flatMap((one) => store.usedQueueIds(one, 0).map((queueId) => ({ topic: one, queueId })))
  }

  entryOf(queue: QueueKey): Readonly<Entry> | undefined {
    const entry = this.byKey.get(keyOf(queue))
    if (entry === undefined || !this.#topics.has(queue.topic)) return undefined
    return entry.sinceOffset > this.#parts.deletions.offsetOf(queue.topic) ? entry : undefined
  }

  /** The unfinished letters that can be read, the oldest first. */
  unfinished(queue: QueueKey, range?: OffsetRange): Generator<OffsetRange, void, undefined> {
    const minOffset = this.#parts.store.reads.recentMinOffsetSync(queue.topic, queue.queueId)
    const from = Math.max(minOffset, range?.from ?? 0)
    const to = Math.min(this.#endOf(queue), range?.to ?? Number.POSITIVE_INFINITY)
    return gapsIn(this.entryOf(queue)?.finished ?? [], { from, to })
  }

  /** The number of messages that have become dead letters. It only grows. */
  totalOf(queue: QueueKey): number {
    const { movingOffset = this.#endOf(queue), copyCount = 0 } = this.entryOf(queue) ?? {}
    return movingOffset - copyCount
  }

  /** The share of a run's bytes that its unfinished letters have. */
  bytesOf(queue: QueueKey, run: CopyRun): number {
    return (run.bytes * sizeOf(this.unfinished(queue, run))) / (run.to - run.from)
  }

  /** @returns the number of letters that were unfinished */
  finish(queue: QueueKey, ranges: readonly OffsetRange[]): number {
    let count = 0
    for (const range of ranges) {
      const gaps = [...this.unfinished(queue, range)]
      for (const gap of gaps) addRange(this.#open(queue).finished, gap)
      count += sizeOf(gaps)
    }
    if (count > 0) this.#set(queue, this.#open(queue))
    return count
  }

  /** Finishes letters that nobody has dealt with. */
  expire(queue: QueueKey, range: OffsetRange, reason: LossReason): void {
    this.#countLost(queue, this.finish(queue, [range]), reason)
  }

  /** Counts the unfinished letters that are no longer readable, and forgets what is outdated. */
  review(queue: QueueKey, reason: LossReason): void {
    const { reads } = this.#parts.store
    const entry = this.#open(queue)
    const minOffset = reads.recentMinOffsetSync(queue.topic, queue.queueId)
    const runs = entry.runs.filter((run) => this.bytesOf(queue, run) > 0)
    if (minOffset <= entry.countedOffset && runs.length === entry.runs.length) return
    const lost = gapsIn(entry.finished, { from: entry.countedOffset, to: minOffset })
    // A longer lifetime would show the letters again.
    const mayReturn = reads.expiry?.concerns(queue.topic) === true
    this.#countLost(queue, sizeOf(lost), mayReturn ? 'topic' : reason)
    entry.countedOffset = Math.max(entry.countedOffset, minOffset)
    entry.runs = runs
    if (!mayReturn) addRange(entry.finished, { from: 0, to: minOffset })
    this.#set(queue, entry)
  }

  /** Copies may follow from the present end of the queue on, or with `false` no longer. */
  setMoving(queue: QueueKey, isMoving: boolean): void {
    const entry = this.#open(queue)
    entry.movingOffset = isMoving ? this.#endOf(queue) : undefined
    this.#set(queue, entry)
  }

  /** Enters a copy that is flushed and safe from elections. */
  noteCopy(
    queue: QueueKey,
    copy: Record<'offset' | 'bytes' | 'movedFrom' | 'firstMs', number>,
    runBytesMax: number,
  ): void {
    const { offset, bytes, movedFrom, firstMs } = copy
    const entry = this.#open(queue)
    // A consumer may have committed the original meanwhile.
    const isNeeded = this.finish(queue, [{ from: movedFrom, to: movedFrom + 1 }]) > 0
    const isGone = movedFrom < this.#parts.store.reads.minOffsetSync(queue.topic, queue.queueId)
    if (!isNeeded && !isGone) addRange(entry.finished, { from: offset, to: offset + 1 })
    addRange(entry.finished, { from: movedFrom, to: movedFrom + 1 })
    entry.movedOffset = Math.max(entry.movedOffset, movedFrom + 1)
    entry.copiedOffset = Math.max(entry.copiedOffset, offset + 1)
    entry.copyCount += 1
    const last = entry.runs.at(-1)
    const isNext = last?.to === offset && last.newestMs <= firstMs && last.bytes < runBytesMax
    const start = isNext ? entry.runs.pop()! : { from: offset, bytes: 0, oldestMs: firstMs }
    entry.runs.push({ ...start, to: offset + 1, bytes: start.bytes + bytes, newestMs: firstMs })
    this.#set(queue, entry)
  }

  #endOf({ topic, queueId }: QueueKey): number {
    return this.#parts.store.maxQueueOffset(topic, queueId)
  }

  #open(queue: QueueKey): Entry {
    const known = this.entryOf(queue)
    if (known !== undefined) return known
    const entry: Entry = {
      sinceOffset: this.#parts.store.log.appendedOffset,
      finished: [],
      countedOffset: 0,
      movedOffset: 0,
      copiedOffset: 0,
      copyCount: 0,
      runs: [],
      movingOffset: undefined,
    }
    this.#set(queue, entry)
    return entry
  }

  #set(queue: QueueKey, entry?: Entry): void {
    this.setEntry(keyOf(queue), entry)
    this.#hideMoved(queue)
  }

  /** @returns whether the entry referred to letters from `end` on */
  #cut(entry: Entry, end: number): boolean {
    const { copiedOffset, countedOffset, finished, movingOffset = 0 } = entry
    const lastOffset = Math.max(copiedOffset, countedOffset, finished.at(-1)?.to ?? 0, movingOffset)
    if (lastOffset <= end) return false
    entry.finished = within(finished, { from: 0, to: end })
    entry.runs = entry.runs.filter(({ to }) => to <= end)
    entry.countedOffset = Math.min(countedOffset, end)
    entry.movedOffset = Math.min(entry.movedOffset, end)
    entry.copiedOffset = Math.min(copiedOffset, end)
    entry.copyCount = Math.min(entry.copyCount, end)
    entry.movingOffset &&= Math.min(movingOffset, end)
    return true
  }

  #hideMoved(queue: QueueKey): void {
    const { countedOffset = 0, finished = [], movedOffset = 0 } = this.entryOf(queue) ?? {}
    const [unmoved] = gapsIn(finished, { from: countedOffset, to: movedOffset })
    this.#parts.retention.noteMoved(queue, unmoved?.from ?? movedOffset)
  }

  #countLost(queue: QueueKey, count: number, reason: LossReason): void {
    const group = queue.topic.slice(DEAD_LETTER_PREFIX.length)
    this.#parts.retention.noteLostLetters({ ...queue, group }, count, reason)
  }
}

export function keyOf({ topic, queueId }: QueueKey): string {
  return offsetKeyOf(topic, String(queueId))
}

function queueOf(key: string): QueueKey {
  const [topic, queueId] = topicAndGroup(key)
  return { topic, queueId: Number(queueId) }
}
