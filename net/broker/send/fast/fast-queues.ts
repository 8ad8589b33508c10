import { NumberedItems } from '../../../../engine/base/numbered-items.ts'
import { I32_BYTES, MIB } from '../../../../engine/base/units.ts'
import type { LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { NameTable } from '../../../../engine/simd/name-table.ts'
import type { QueueTail, TailMirror } from '../../../../workers/store/store.ts'
import type { LatencyCounter, PutCounter, PutPlace } from '../../base/put-hooks.ts'
import type { SendTarget } from '../send-target.ts'
import {
  HOOK_COUNT,
  HOOK_QUEUES,
  QUEUE_BYTES,
  QUEUE_COUNT_MAX,
  QUEUE_IS_FOLLOWED,
  QUEUE_NEXT_OFFSET,
  QUEUES,
  TOPIC_KEEPS_BATCHES,
} from './fast-memory.ts'

/** Room for the names of topics and the numbers of their queues. */
const TOPICS_BYTES = 4 * MIB

/** A queue that the WebAssembly code stores messages in. */
export class FastQueue implements TailMirror {
  readonly number: number
  readonly tail: QueueTail
  readonly stats: PutCounter
  readonly latency: LatencyCounter
  readonly #view: DataView
  readonly #at: number

  constructor(number: number, view: DataView, stateAt: number, { tail, stats }: PutPlace) {
    this.number = number
    this.tail = tail
    this.stats = stats
    this.latency = stats.latencyOf(tail.queueId)
    this.#view = view
    this.#at = stateAt + QUEUES + number * QUEUE_BYTES
    tail.mirror = this
  }

  set nextOffset(offset: number) {
    this.#view.setFloat64(this.#at + QUEUE_NEXT_OFFSET, offset, true)
  }

  set isFollowed(isFollowed: boolean) {
    this.#view.setInt32(this.#at + QUEUE_IS_FOLLOWED, isFollowed ? 1 : 0, true)
  }
}

/** The queues that the WebAssembly code finds by topic and id, or by their hook. */
export class FastQueues {
  readonly topics: NameTable
  readonly #view: DataView
  readonly #stateAt: number
  readonly #hookQueues: Int32Array
  readonly #queues = new NumberedItems<FastQueue>()

  constructor(memory: LinearMemory, stateAt: number) {
    this.topics = new NameTable(memory, TOPICS_BYTES)
    this.#view = memory.view
    this.#stateAt = stateAt
    this.#hookQueues = new Int32Array(memory.view.buffer, stateAt + HOOK_QUEUES, HOOK_COUNT).fill(
      -1,
    )
  }

  at(number: number): FastQueue {
    return this.#queues.at(number)
  }

  /** @returns false for a topic with more queues than the table has room for */
  addQueue(target: SendTarget, queueId: number): boolean {
    const { name, nameBytes, queueCount: itemCount } = target
    if (itemCount * I32_BYTES > TOPICS_BYTES / 2) return false
    const number = this.#numberOf(target.place(queueId))
    const flags = target.sysFlag | (target.keepsBatches ? TOPIC_KEEPS_BATCHES : 0)
    const values = [flags, target.queueIdOfPriority(Number.POSITIVE_INFINITY)] as const
    this.topics.set({ name, nameBytes, itemCount, values }, queueId, number)
    return true
  }

  addHook(hook: number, place: PutPlace): void {
    this.#hookQueues[hook] = this.#numberOf(place)
  }

  /** @param topic all topics without it */
  forget(topic?: string): void {
    this.#hookQueues.fill(-1)
    if (topic === undefined) this.topics.clear()
    else this.topics.remove(topic)
    const queues = topic === undefined ? this.#queues.clear() : this.#queues.remove(topic)
    for (const { tail } of queues) tail.mirror = undefined
  }

  #numberOf(place: PutPlace): number {
    const { mirror, topic } = place.tail
    if (mirror instanceof FastQueue) return mirror.number
    if (this.#queues.nextNumber === QUEUE_COUNT_MAX) this.forget()
    const queue = new FastQueue(this.#queues.nextNumber, this.#view, this.#stateAt, place)
    return this.#queues.add(topic, queue)
  }
}
