/**
 * The queues in the part of the log for which a reader cannot rely on the queue files: the writer
 * builds them later, and builds them again after a crash. It walks that part once, and remembers
 * where to find each queue's records.
 */
import { BytesMap } from '../../engine/base/bytes-map.ts'
import { StoreError } from '../../engine/base/errors.ts'
import { KIB } from '../../engine/base/units.ts'
import { messageCountOf } from '../../engine/format/inner-batch.ts'
import type { RecordView } from '../../engine/format/record-decoder.ts'
import { entersConsumeQueue } from '../../engine/format/sys-flag.ts'
import type { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import type { QueueName } from './arguments.ts'
import type { LazyRecord } from './log-record.ts'
import type { QueuePart } from './log-source.ts'
import type { SegmentFiles } from './segment-files.ts'

/** The records of a stretch start within this distance of its first one. */
const STRETCH_BYTES = 64 * KIB

/** Records of a queue that lie close together in one segment. */
interface Stretch {
  readonly queueOffset: number
  readonly startOffset: number
  nextQueueOffset: number
  endOffset: number
}

interface FoundQueue extends QueueName {
  stretches: Stretch[]
}

export class UnbuiltQueues {
  /** The part that is walked. */
  startOffset: number
  endOffset: number
  /** The log still has their records. */
  deleted: DeletedTopics | undefined
  readonly #segments: SegmentFiles
  readonly #queues = new BytesMap<FoundQueue>()

  constructor(segments: SegmentFiles, startOffset: number) {
    this.#segments = segments
    this.startOffset = startOffset
    this.endOffset = startOffset
  }

  names(): QueueName[] {
    return this.#queues.values().map(({ topic, queueId }) => ({ topic, queueId }))
  }

  /** Walks one more page. */
  async extend(limit: number): Promise<void> {
    const add = (bytes: Buffer, view: RecordView): void => this.#add(bytes, view)
    this.endOffset = await this.#segments.walk(this.endOffset, limit, add)
  }

  /** Forgets the segments before an offset. */
  moveStart(offset: number): void {
    if (offset === this.startOffset) return
    this.startOffset = offset
    this.endOffset = Math.max(this.endOffset, offset)
    for (const queue of this.#queues.values()) {
      queue.stretches = queue.stretches.filter(({ endOffset }) => endOffset > offset)
    }
  }

  /** The queue offsets of a queue's records in this part; undefined when it has none. */
  offsetsOf(queue: QueueName): { first: number; next: number } | undefined {
    const stretches = this.#stretchesOf(queue)
    const [first, last] = [stretches[0], stretches.at(-1)]
    return first && last && { first: first.queueOffset, next: last.nextQueueOffset }
  }

  /** Like `LogSource.readQueue`; undefined when the first wanted record is not in this part. */
  async read(part: QueuePart): Promise<LazyRecord[] | undefined> {
    const wanted = part.reverse ? part.to - 1 : part.from
    const stretch = this.#stretchesOf(part).findLast(({ queueOffset }) => queueOffset <= wanted)
    if (stretch === undefined || wanted >= stretch.nextQueueOffset) return undefined
    try {
      const found = await this.#readFrom(stretch.startOffset, stretch, part, wanted)
      if (found !== undefined) return found
    } catch (error) {
      if (!(error instanceof StoreError) || error.code !== 'STORE_RECORD_CORRUPT') throw error
    }
    // A corrupt record before the wanted one must not hide it.
    const offset = await this.#offsetOf(stretch, part, wanted)
    return this.#readFrom(offset, stretch, part, wanted)
  }

  /** The physical offset of the record with a queue offset of the stretch. */
  async #offsetOf(stretch: Stretch, queue: QueueName, wanted: number): Promise<number> {
    let found = stretch.startOffset
    const visit = (bytes: Buffer, view: RecordView): void => {
      if (view.queueId !== queue.queueId || view.queueOffset > wanted) return
      const topic = bytes.toString('utf8', view.topicStart, view.topicEnd)
      if (topic === queue.topic && entersConsumeQueue(view.sysFlag)) found = view.physicalOffset
    }
    for (let offset = stretch.startOffset; offset < stretch.endOffset;) {
      offset = await this.#segments.walk(offset, stretch.endOffset, visit)
    }
    return found
  }

  async #readFrom(
    startOffset: number,
    { endOffset }: Stretch,
    part: QueuePart,
    wanted: number,
  ): Promise<LazyRecord[] | undefined> {
    const { records } = await this.#segments.readRun(startOffset, endOffset, Infinity)
    const found = records.filter((record) => {
      const isOfQueue = record.queueId === part.queueId && record.topic === part.topic
      const isWanted = isOfQueue && record.queueOffset < part.to
      return isWanted && record.nextQueueOffset > part.from && entersConsumeQueue(record.sysFlag)
    })
    // A corrupt record may have ended the run early.
    return (found.at(-1)?.nextQueueOffset ?? 0) > wanted ? found : undefined
  }

  #stretchesOf({ topic, queueId }: QueueName): readonly Stretch[] {
    const name = Buffer.from(topic)
    const stretches = this.#queues.get(name, 0, name.length, queueId)?.stretches ?? []
    const isDeleted = this.deleted?.has(topic, stretches.at(-1)?.startOffset ?? 0) === true
    return isDeleted ? [] : stretches
  }

  #add(bytes: Buffer, view: RecordView): void {
    if (!entersConsumeQueue(view.sysFlag)) return
    const { topicStart, topicEnd, queueId, queueOffset, physicalOffset } = view
    let queue = this.#queues.get(bytes, topicStart, topicEnd, queueId)
    if (queue === undefined) {
      queue = { topic: bytes.toString('utf8', topicStart, topicEnd), queueId, stretches: [] }
      this.#queues.set(bytes, topicStart, topicEnd, queueId, queue)
    }
    // A broker has deleted the topic, and created it again.
    if (queueOffset === 0) queue.stretches = []
    const nextQueueOffset = queueOffset + messageCountOf(bytes, view)
    const endOffset = physicalOffset + view.totalBytes
    const last = queue.stretches.at(-1)
    const nearOffset = Math.max(
      physicalOffset - STRETCH_BYTES,
      this.#segments.startOf(physicalOffset),
    )
    if (last === undefined || last.startOffset < nearOffset) {
      queue.stretches.push({ queueOffset, startOffset: physicalOffset, nextQueueOffset, endOffset })
    } else {
      last.nextQueueOffset = nextQueueOffset
      last.endOffset = endOffset
    }
  }
}
