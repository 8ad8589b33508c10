import type { GroupProgress, MessageQueue, QueueProgress } from '../../client/admin/index.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { GroupRow } from '../answers.ts'
import { QueueTrack } from './queue-track.ts'

const WINDOW_MS = 30_000
/** Rates over a shorter time say little, because consumers commit every five seconds. */
const WINDOW_MS_MIN = 6_000
const NEVER = -1

interface Sample {
  readonly atMs: number
  readonly committed: number
  readonly end: number
}

/** How fast a group consumes, in messages a second. */
export interface Pace {
  readonly arrives: number
  readonly consumes: number
}

/** The queues of one topic on one broker. */
export type GroupPart = Pick<MessageQueue, 'brokerName' | 'topic'>

/** Follows a consumer group over several looks. */
export class GroupTrack {
  readonly name: string
  readonly #queues = new Map<string, QueueTrack>()
  /** By broker. */
  readonly #delivered = new Map<string, number>()
  /** Sums over all queues, the oldest first. */
  #samples: Sample[] = []
  /** The number of looks that may still show an operator's move. */
  #unsureCount = 0

  constructor(name: string) {
    this.name = name
  }

  get queues(): readonly QueueTrack[] {
    return [...this.#queues.values()]
  }

  /** Topics in the order of their names, without the group's retries. */
  get topics(): readonly string[] {
    const names = new Set(this.queues.map(({ progress }) => progress.topic))
    return [...names].filter((name) => !name.startsWith(RETRY_PREFIX)).sort()
  }

  /** Each pair of broker and topic that the group consumes, including its retry topic. */
  get parts(): readonly GroupPart[] {
    return partsOf(this.queues)
  }

  get waitingCount(): number {
    return this.queues.reduce((sum, queue) => sum + queue.waitingCount, 0)
  }

  /** Messages that wait for another delivery by POP; undefined for a group that does not pop. */
  get popRetryCount(): number | undefined {
    let count: number | undefined
    for (const { progress } of this.#queues.values()) {
      const { brokerOffset, pop, pullOffset, topic } = progress
      if (pop === undefined) continue
      const dueCount = topic.startsWith(RETRY_PREFIX) ? brokerOffset - pullOffset : 0
      count = (count ?? 0) + (pop.postponedCount ?? 0) + dueCount
    }
    return count
  }

  /** Messages a second that brokers delivered in the last minute. */
  get deliveredPerSecond(): number {
    return [...this.#delivered.values()].reduce((sum, rate) => sum + rate, 0)
  }

  queueLike(queue: MessageQueue): QueueTrack | undefined {
    return this.#queues.get(keyOf(queue))
  }

  /** Takes in what one broker answered; its queues that are gone are forgotten. */
  look(
    brokerName: string,
    { consumeTps, queues }: Pick<GroupProgress, 'consumeTps' | 'queues'>,
    atMs: number,
  ): void {
    this.#delivered.set(brokerName, consumeTps)
    const gone = new Set(this.#keysOf(brokerName))
    for (const queue of queues) {
      const key = keyOf(queue)
      gone.delete(key)
      const known = this.#queues.get(key)
      if (known !== undefined) {
        // The offsets were set back, or the topic is a new one: earlier rates mean nothing now.
        const { brokerOffset, consumerOffset } = known.progress
        const isRewound = queue.consumerOffset < consumerOffset || queue.brokerOffset < brokerOffset
        if (isRewound) this.#samples = []
        known.look(queue, atMs)
        continue
      }
      this.#queues.set(key, new QueueTrack(queue, atMs))
      this.#samples = []
    }
    for (const key of gone) this.#queues.delete(key)
    if (gone.size > 0) this.#samples = []
  }

  /** Forgets the queues of all other brokers. */
  keepBrokers(names: ReadonlySet<string>): void {
    for (const name of this.#delivered.keys()) {
      if (names.has(name)) continue
      this.look(name, { consumeTps: 0, queues: [] }, 0)
      this.#delivered.delete(name)
    }
  }

  /** An operator has moved the offsets, which is no consumption. A look may be under way. */
  noteMove(): void {
    this.#unsureCount = 2
  }

  /** Ends a look at all brokers. */
  sample(atMs: number): void {
    if (this.#unsureCount > 0) {
      this.#unsureCount -= 1
      this.#samples = []
    }
    let committed = 0
    let end = 0
    for (const { progress } of this.#queues.values()) {
      committed += progress.consumerOffset
      end += progress.brokerOffset
    }
    this.#samples.push({ atMs, committed, end })
    while (atMs - (this.#samples[1]?.atMs ?? atMs) >= WINDOW_MS) this.#samples.shift()
  }

  /** Undefined until the group was watched for some seconds. */
  get pace(): Pace | undefined {
    const first = this.#samples[0]
    const last = this.#samples.at(-1)
    if (first === undefined || last === undefined) return undefined
    const ms = last.atMs - first.atMs
    if (ms < WINDOW_MS_MIN) return undefined
    return {
      arrives: ((last.end - first.end) * 1000) / ms,
      consumes: ((last.committed - first.committed) * 1000) / ms,
    }
  }

  /** The queue whose next message is the oldest; undefined when nothing waits. */
  worstQueue(atMs: number): QueueTrack | undefined {
    let worst: QueueTrack | undefined
    for (const queue of this.#queues.values()) {
      if (queue.waitingCount === 0) continue
      const isWorse = queue.behindMsMax(atMs) > (worst?.behindMsMax(atMs) ?? -1)
      if (isWorse) worst = queue
    }
    return worst
  }

  /** Null while a broker is asked how old the oldest message is. */
  behindMs(atMs: number): number | null {
    let behindMs = 0
    let unconfirmedMs = 0
    for (const queue of this.#queues.values()) {
      const own = queue.behindMs(atMs)
      if (own === undefined) unconfirmedMs = Math.max(unconfirmedMs, queue.behindMsMax(atMs))
      else behindMs = Math.max(behindMs, own)
    }
    return unconfirmedMs > behindMs ? null : behindMs
  }

  row(atMs: number, flags: Pick<GroupRow, 'isAgeDenied' | 'isInTrouble' | 'isFailing'>): GroupRow {
    const { pace, waitingCount } = this
    return {
      name: this.name,
      topics: this.topics,
      behindMs: this.behindMs(atMs),
      waitingCount,
      arrivesPerSecond: pace?.arrives ?? null,
      consumesPerSecond: pace?.consumes ?? null,
      doneInMs: doneInMs(waitingCount, pace),
      isOvertaken: this.queues.some((queue) => queue.isOvertaken),
      ...flags,
    }
  }

  #keysOf(brokerName: string): string[] {
    const own = [...this.#queues].filter(([, { progress }]) => progress.brokerName === brokerName)
    return own.map(([key]) => key)
  }
}

/** Time until nothing waits: null when unknown, {@link NEVER} when the backlog does not shrink. */
export function doneInMs(waitingCount: number, pace: Pace | undefined): number | null {
  if (waitingCount === 0) return 0
  if (pace === undefined) return null
  const shrinks = pace.consumes - pace.arrives
  return shrinks > 0 ? (waitingCount * 1000) / shrinks : NEVER
}

/** The parts with these queues, in the order of their first ones. */
export function partsOf(queues: readonly QueueTrack[]): readonly GroupPart[] {
  const parts = new Map<string, GroupPart>()
  for (const { progress } of queues) parts.set(`${progress.brokerName} ${progress.topic}`, progress)
  return [...parts.values()]
}

function keyOf({ topic, brokerName, queueId }: MessageQueue | QueueProgress): string {
  return `${brokerName} ${queueId} ${topic}`
}
