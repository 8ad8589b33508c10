import { assert } from '../../../engine/base/assert.ts'
import type { ReceivedMessage } from '../message/message.ts'

/** A queue with messages that wait to be polled. */
export interface PolledQueue {
  readonly hasMessages: boolean
  /** Returns at most `countMax` messages, the oldest first. */
  take(countMax: number): readonly ReceivedMessage[]
  /** Continues pulling if there is room. */
  checkRoom(): void
}

/**
 * Messages of all queues that wait to be polled. Queues are polled in the order of their pulls, so
 * that a full queue does not delay the others.
 */
export class LiteInbox {
  readonly #countMax: number
  /** Has a queue once for each of its waiting pulls. */
  readonly #line: PolledQueue[] = []
  #count = 0
  #isClosed = false
  readonly #pollers = new Set<() => void>()
  /** Queues that are not pulled until there is room. */
  readonly #blocked = new Set<PolledQueue>()

  constructor(countMax: number) {
    this.#countMax = countMax
  }

  get hasRoom(): boolean {
    return this.#count < this.#countMax
  }

  /** Adds the `count` messages of one pull. */
  added(queue: PolledQueue, count: number): void {
    this.#count += count
    this.#line.push(queue)
    this.#wakePollers()
  }

  /** Removes `count` messages that were polled or dropped. */
  removed(count: number): void {
    this.#count -= count
    for (const queue of this.#blocked) queue.checkRoom()
  }

  block(queue: PolledQueue): void {
    this.#blocked.add(queue)
  }

  unblock(queue: PolledQueue): void {
    this.#blocked.delete(queue)
  }

  /** The first queue in line; undefined when no messages wait. */
  next(): PolledQueue | undefined {
    // Revoked queues have no messages any more.
    while (this.#line[0]?.hasMessages === false) this.#line.shift()
    return this.#line[0]
  }

  /** Removes the first pull of `queue`, whose messages were all polled. */
  removeFirst(queue: PolledQueue): void {
    const at = this.#line.indexOf(queue)
    assert(at >= 0, 'every waiting pull is in line')
    this.#line.splice(at, 1)
  }

  /** Resolves after the next pull, after `timeoutMs`, or when the inbox is closed. */
  wait(timeoutMs: number): Promise<void> {
    if (this.#isClosed) return Promise.resolve()
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer)
        this.#pollers.delete(wake)
        resolve()
      }
      const timer = setTimeout(wake, timeoutMs)
      this.#pollers.add(wake)
    })
  }

  /** Ends all waits. */
  close(): void {
    this.#isClosed = true
    this.#wakePollers()
  }

  #wakePollers(): void {
    for (const wake of this.#pollers) wake()
  }
}
