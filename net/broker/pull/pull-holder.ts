/**
 * Long polling: pulls that found no message wait here until one is written to their queue, or until
 * their time is over (PullRequestHoldService).
 *
 * None misses a message. A pull for a message that is written, but is no longer among the newest of
 * its queue, asks for an event from reput and then checks the reput offset again, see
 * {@link PullHandler}.
 */
import { getHeapStatistics } from 'node:v8'
import type { QueueTail } from '../../../engine/log/queue-tail.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Pull } from './pull-request.ts'

/** Waits that end within the same step are answered together. */
const STEP_MS = 100
/** From this time on, a wait may end up to a second late. RocketMQ's may end five seconds late. */
const LONG_WAIT_MS = 10_000
const LONG_STEP_MS = 1_000
/** Other requests are served between so many answers and the next. */
const ANSWERS_MAX = 500
/** The longest time that a timer takes. */
const WAIT_MS_MAX = 2 ** 31 - 1
/** Estimates of the heap that a waiting pull takes, and each character of its own filter. */
const PULL_BYTES = 512
const EXPRESSION_CHARACTER_BYTES = 16
/** All waiting pulls together may take a quarter of the heap. */
const BYTES_MAX = getHeapStatistics().heap_size_limit / 4

/** When a wait ends that begins now, by `performance.now()`. */
export function deadlineAfter(waitMs: number): number {
  const stepMs = waitMs < LONG_WAIT_MS ? STEP_MS : LONG_STEP_MS
  return Math.ceil((performance.now() + waitMs) / stepMs) * stepMs
}

interface ParkedQueue {
  readonly tail: QueueTail
  readonly pulls: Set<Pull>
}

export class PullHolder {
  readonly #queues = new Map<QueueTail, ParkedQueue>()
  readonly #byConnection = new Map<Connection, Map<Pull, ParkedQueue>>()
  readonly #onDue: (pull: Pull) => void
  #count = 0
  #bytes = 0
  #timer: NodeJS.Timeout | undefined
  /** When the timer fires. No pull is due before. */
  #wakeMs = Number.POSITIVE_INFINITY

  /** @param onDue answers a pull whose time is over, after its removal */
  constructor(onDue: (pull: Pull) => void) {
    this.#onDue = onDue
  }

  /** Number of waiting pulls. */
  get count(): number {
    return this.#count
  }

  /** The waiting pulls. */
  get pulls(): Pull[] {
    return [...this.#byConnection.values()].flatMap((parked) => [...parked.keys()])
  }

  /**
   * @param countMax most waiting pulls of its connection
   * @throws {BrokerError} SYSTEM_BUSY over a limit. Consumers pull again after a pause.
   */
  park(pull: Pull, tail: QueueTail, countMax: number): void {
    if ((this.#byConnection.get(pull.connection)?.size ?? 0) >= countMax) {
      throw busy(`${countMax} pulls of this connection are waiting (waitingPullsPerConnectionMax)`)
    }
    if (this.#bytes + bytesOf(pull) > BYTES_MAX) {
      throw busy(`${this.#count} waiting pulls take a quarter of the heap (--max-old-space-size)`)
    }
    let queue = this.#queues.get(tail)
    if (queue === undefined) {
      queue = { tail, pulls: new Set() }
      this.#queues.set(tail, queue)
    }
    queue.pulls.add(pull)
    let parked = this.#byConnection.get(pull.connection)
    if (parked === undefined) {
      parked = new Map()
      this.#byConnection.set(pull.connection, parked)
    }
    parked.set(pull, queue)
    this.#count += 1
    this.#bytes += bytesOf(pull)
    if (pull.deadlineMs < this.#wakeMs) this.#wakeAt(pull.deadlineMs)
  }

  /** Removes a pull, if it waits here. */
  unpark(pull: Pull): void {
    const parked = this.#byConnection.get(pull.connection)
    const queue = parked?.get(pull)
    if (parked === undefined || queue === undefined) return
    parked.delete(pull)
    if (parked.size === 0) this.#byConnection.delete(pull.connection)
    queue.pulls.delete(pull)
    if (queue.pulls.size === 0) this.#queues.delete(queue.tail)
    this.#count -= 1
    this.#bytes -= bytesOf(pull)
  }

  /**
   * Removes and returns the pulls whose queue has new messages. A shorter queue counts, too: its
   * topic was deleted and made again, and the pull would wait for an offset far beyond the
   * next messages.
   */
  takeArrived(): Pull[] {
    const arrived: Pull[] = []
    for (const queue of this.#queues.values()) collectArrived(queue, arrived)
    for (const pull of arrived) this.unpark(pull)
    return arrived
  }

  /** Like {@link takeArrived}, for one queue. */
  takeArrivedAt(tail: QueueTail): Pull[] {
    const arrived: Pull[] = []
    const queue = this.#queues.get(tail)
    if (queue !== undefined) collectArrived(queue, arrived)
    for (const pull of arrived) this.unpark(pull)
    return arrived
  }

  /** Removes the pulls of a closed connection. */
  forget(connection: Connection): void {
    for (const pull of [...(this.#byConnection.get(connection)?.keys() ?? [])]) this.unpark(pull)
  }

  /** Answers the pulls of a topic at once. */
  releaseTopic(topic: string): void {
    this.#release(topic, () => true)
  }

  /** Answers the pulls of a group on a topic at once. */
  releaseGroup(group: string, topic: string): void {
    this.#release(topic, (pull) => pull.group === group)
  }

  #release(topic: string, isMeant: (pull: Pull) => boolean): void {
    for (const { tail, pulls } of [...this.#queues.values()]) {
      if (tail.topic !== topic) continue
      for (const pull of [...pulls].filter(isMeant)) {
        this.unpark(pull)
        this.#onDue(pull)
      }
    }
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#wakeMs = Number.POSITIVE_INFINITY
  }

  /** The timer stays when pulls leave: most come back, and find it set early enough. */
  #wakeAt(deadlineMs: number): void {
    clearTimeout(this.#timer)
    this.#wakeMs = deadlineMs
    const waitMs = Math.min(Math.max(0, deadlineMs - performance.now()), WAIT_MS_MAX)
    this.#timer = setTimeout(() => this.#sweep(), Math.ceil(waitMs)).unref()
  }

  /** Answers the pulls that are due, and sleeps until the next one is. */
  #sweep(): void {
    this.#wakeMs = Number.POSITIVE_INFINITY
    const now = performance.now()
    const due: Pull[] = []
    let nextMs = Number.POSITIVE_INFINITY
    for (const parked of this.#byConnection.values()) {
      for (const pull of parked.keys()) {
        if (pull.deadlineMs <= now && due.length < ANSWERS_MAX) due.push(pull)
        else if (pull.deadlineMs < nextMs) nextMs = pull.deadlineMs
      }
    }
    if (nextMs < this.#wakeMs) this.#wakeAt(nextMs)
    for (const pull of due) {
      this.unpark(pull)
      this.#onDue(pull)
    }
  }
}

function bytesOf({ expression, expressionType }: Pull): number {
  const characters = (expression?.length ?? 0) + expressionType.length
  return PULL_BYTES + characters * EXPRESSION_CHARACTER_BYTES
}

function busy(why: string): BrokerError {
  return new BrokerError(ResponseCode.SYSTEM_BUSY, `the pull cannot wait for messages: ${why}`)
}

function collectArrived({ tail, pulls }: ParkedQueue, arrived: Pull[]): void {
  for (const pull of pulls) if (pull.offset !== tail.nextQueueOffset) arrived.push(pull)
}
