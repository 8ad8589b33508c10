import { RecentRecords } from './recent-records.ts'

/** A copy of a tail for code that assigns queue offsets itself. */
export interface TailMirror {
  nextOffset: number
  isFollowed: boolean
}

/**
 * The end of a queue according to the log. It is ahead of the consume queue while reput has not
 * caught up.
 */
export class QueueTail {
  readonly topic: string
  readonly queueId: number
  #nextQueueOffset: number
  #mirror: TailMirror | undefined
  /**
   * End of the queue's newest record, as a physical offset; 0 when this process has written none.
   */
  lastRecordEnd = 0
  /** Number of the last write to this queue, and the values to restore if that write fails. */
  lastWrite = -1
  writtenQueueOffset = 0
  writtenRecordEnd = 0
  /** The newest records; undefined until a consumer follows the queue. */
  recent: RecentRecords | undefined

  /** Set while its topic is retired, see {@link QueueTails.retire}. */
  onUse: (() => void) | undefined

  constructor(topic: string, queueId: number, nextQueueOffset: number) {
    this.topic = topic
    this.queueId = queueId
    this.#nextQueueOffset = nextQueueOffset
  }

  /** Queue offset of the next message. */
  get nextQueueOffset(): number {
    return this.#nextQueueOffset
  }

  set nextQueueOffset(offset: number) {
    this.#nextQueueOffset = offset
    this.onUse?.()
    if (this.#mirror !== undefined) this.#mirror.nextOffset = offset
  }

  /** It always has the values of this tail. */
  get mirror(): TailMirror | undefined {
    return this.#mirror
  }

  set mirror(mirror: TailMirror | undefined) {
    this.#mirror = mirror
    if (mirror === undefined) return
    mirror.nextOffset = this.#nextQueueOffset
    mirror.isFollowed = this.recent !== undefined
  }

  /** Starts to remember the newest records, for readers that wait at the end of the queue. */
  follow(): void {
    this.recent ??= new RecentRecords()
    if (this.#mirror !== undefined) this.#mirror.isFollowed = true
  }

  /** Whether {@link recent} will contain the message at this offset as soon as it is written. */
  announces(queueOffset: number): boolean {
    if (this.recent === undefined) return false
    return queueOffset >= this.nextQueueOffset || this.recent.has(queueOffset)
  }
}

/** By queue id. */
type Queues = (QueueTail | undefined)[]

/** The tails of all queues. A missing one is loaded once from its consume queue. */
export class QueueTails {
  readonly #tails = new Map<string, Queues>()
  readonly #retired = new Map<string, WeakRef<Queues>>()
  readonly #collected = new FinalizationRegistry((topic: string) => {
    if (this.#retired.get(topic)?.deref() === undefined) this.#retired.delete(topic)
  })
  readonly #loadNextQueueOffset: (topic: string, queueId: number) => number
  /** Messages of one topic often follow each other, so the last topic is cached. */
  #latestTopic: string | undefined
  #latestQueues: Queues | undefined

  constructor(loadNextQueueOffset: (topic: string, queueId: number) => number) {
    this.#loadNextQueueOffset = loadNextQueueOffset
  }

  tail(topic: string, queueId: number): QueueTail {
    const known = this.known(topic, queueId)
    if (known !== undefined) return known
    const tail = new QueueTail(topic, queueId, this.#loadNextQueueOffset(topic, queueId))
    this.#queuesOf(topic)[queueId] = tail
    return tail
  }

  /** The tail, if it is in memory. */
  known(topic: string, queueId: number): QueueTail | undefined {
    if (topic !== this.#latestTopic || this.#latestQueues === undefined) {
      this.#latestTopic = topic
      this.#latestQueues = this.#tails.get(topic) ?? this.#retired.get(topic)?.deref()
    }
    return this.#latestQueues?.[queueId]
  }

  /** Sets a tail to the queue's newest record in a scan of the log. */
  restore(topic: string, queueId: number, nextQueueOffset: number, recordEnd: number): void {
    const known = this.known(topic, queueId)
    const tail = known ?? new QueueTail(topic, queueId, nextQueueOffset)
    tail.nextQueueOffset = nextQueueOffset
    tail.lastRecordEnd = recordEnd
    this.#queuesOf(topic)[queueId] = tail
  }

  /** The tails that are in memory. */
  all(): QueueTail[] {
    const retired = Array.from(this.#retired.values(), (queues) => queues.deref() ?? [])
    return [...this.#tails.values(), ...retired].flatMap(tailsOf)
  }

  /** The ids of a topic's known queues that have had messages, from `firstId` on. */
  usedIds(topic: string, firstId: number): number[] {
    const queues = this.#tails.get(topic) ?? []
    if (queues.length <= firstId) return []
    const used = tailsOf(queues).filter((one) => one.queueId >= firstId && one.nextQueueOffset > 0)
    return used.map(({ queueId }) => queueId)
  }

  /** The known queues of a topic and their next offsets. */
  ends(topic: string): Map<QueueTail, number> {
    const known = this.#queuesOf(topic).filter((tail) => tail !== undefined)
    return new Map(known.map((tail) => [tail, tail.nextQueueOffset]))
  }

  /**
   * Lets go of the empty tails of a deleted topic. A producer may still hold one, so they
   * remain the topic's tails until they are collected, and the next message takes them back.
   */
  retire(topic: string): void {
    const queues = this.#tails.get(topic)
    if (queues === undefined || tailsOf(queues).some((one) => one.nextQueueOffset > 0)) return
    this.#tails.delete(topic)
    this.#retired.set(topic, new WeakRef(queues))
    this.#collected.register(queues, topic, queues)
    for (const tail of tailsOf(queues)) tail.onUse = () => this.#keep(topic, queues)
  }

  #queuesOf(topic: string): Queues {
    return this.#tails.get(topic) ?? this.#keep(topic, this.#retired.get(topic)?.deref() ?? [])
  }

  #keep(topic: string, queues: Queues): Queues {
    if (this.#retired.delete(topic)) this.#collected.unregister(queues)
    this.#tails.set(topic, queues)
    for (const tail of tailsOf(queues)) tail.onUse = undefined
    return queues
  }
}

function tailsOf(queues: Queues): QueueTail[] {
  return Object.values(queues) as QueueTail[]
}

/** The number of messages that the last write has added to these queues. */
export function messageCountOf(written: readonly QueueTail[]): number {
  let count = 0
  // A half message takes no offset, and a copied record can set a queue back.
  for (const tail of written) count += Math.max(1, tail.nextQueueOffset - tail.writtenQueueOffset)
  return count
}
