import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { LockBatchRequestBody, LockBatchResponseBody } from '../../protocol/lock.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { masterAddressOf } from '../instance/broker-choice.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { PeriodicTask } from '../instance/periodic-task.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'

/** Options of {@link QueueLocks}. */
export interface QueueLocksOptions {
  readonly instance: ClientInstance
  readonly group: string
  /** Interval at which locks are renewed, in milliseconds. */
  readonly intervalMs: number
  /** Called when another member has locked a queue that was locked here. */
  readonly onLost: (queue: MessageQueue) => void
  /** Called when a lock is held again after a time in which another member may have had it. */
  readonly onRegained: (queue: MessageQueue) => void
}

interface QueueLock {
  readonly queue: MessageQueue
  /** Time of the last successful request by `performance.now`. */
  confirmedMs: number
  /** The same time in ms since 1970. */
  confirmedAtMs: number
}

/** A queue that brokers do not grant, with the times of the first and the last refusal. */
interface LockWait {
  readonly sinceMs: number
  lastMs: number
  isReported: boolean
}

/** A running member gives a queue up sooner. A longer pause between two requests ends a wait. */
const USUAL_WAIT_MS = 5_000
/** Time for which a lock counts as held after a request. Brokers keep it for longer
 *  (Java: ProcessQueue.REBALANCE_LOCK_MAX_LIVE_TIME, RebalanceLockManager). */
const LOCK_RELIED_ON_MS = 30_000
/** Java: RebalanceImpl.lock, unlock. */
const LOCK_TIMEOUT_MS = 1_000
/** Delay after a failed renewal, in milliseconds. */
const RENEW_RETRY_MS = 500

/**
 * Locks queues at their brokers, so that one member of the group alone consumes each of them in
 * order. Locks expire unless they are renewed. RocketMQ: `RebalanceImpl.lock`, `lockAll`, `unlock`.
 *
 * Unlike in RocketMQ, a lock does not count as held after the connection to its broker is lost,
 * until the broker confirms it: a broker that restarts forgets its locks, and another member may be
 * first.
 */
export class QueueLocks {
  readonly #options: QueueLocksOptions
  readonly #locks = new Map<string, QueueLock>()
  /** Queues that a broker may have locked for this member, also if its response was lost. */
  readonly #asked = new Map<string, MessageQueue>()
  /** The last request to each broker. The next one waits for it, so that renewals and unlocks
   *  stay in order. */
  readonly #lastRequests = new Map<string, Promise<unknown>>()
  /** By broker, so that the requests that wait for one delay no renewal at another. */
  readonly #renewTasks = new Map<string, PeriodicTask>()
  readonly #waits = new Map<string, LockWait>()
  #isStopped = false

  constructor(options: QueueLocksOptions) {
    this.#options = options
  }

  /** Whether no other member can have locked the queue. */
  isHeld(queue: MessageQueue): boolean {
    const lock = this.#locks.get(queueKey(queue))
    return lock !== undefined && isReliable(lock)
  }

  /** Time of the last renewal, in ms since 1970; 0 when the queue is not locked. */
  confirmedAtMs(queue: MessageQueue): number {
    return this.#locks.get(queueKey(queue))?.confirmedAtMs ?? 0
  }

  /** Locks queues and returns those that are locked now. Failures are logged. */
  async lock(queues: readonly MessageQueue[]): Promise<readonly MessageQueue[]> {
    const grants = [...byBroker(queues)].map(([brokerName, ofBroker]) =>
      this.#inTurn(brokerName, () => this.#tryLock(brokerName, ofBroker)),
    )
    return (await Promise.all(grants)).flat()
  }

  /** Unlocks queues. Failures are logged; the locks then expire. */
  async unlock(queues: readonly MessageQueue[]): Promise<void> {
    for (const key of queues.map(queueKey)) {
      this.#locks.delete(key)
      this.#asked.delete(key)
    }
    const ends = [...byBroker(queues)].map(([brokerName, ofBroker]) =>
      this.#inTurn(brokerName, () => this.#tryUnlock(brokerName, ofBroker)),
    )
    await Promise.all(ends)
  }

  /** Also unlocks the queues that are still being assigned or restarted. */
  unlockAll(isKept: (queue: MessageQueue) => boolean): Promise<void> {
    return this.unlock([...this.#asked.values()].filter((queue) => !isKept(queue)))
  }

  /** Doubts the locks of a broker whose connection was lost, and renews them at once. */
  doubt(brokerName: string): void {
    const doubted = [...this.#locks.values()].filter(({ queue }) => queue.brokerName === brokerName)
    for (const lock of doubted) lock.confirmedMs = Number.NEGATIVE_INFINITY
    if (doubted.length > 0) this.#renewTasks.get(brokerName)?.trigger()
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all([...this.#renewTasks.values()].map((task) => task.stop()))
  }

  #startRenewals(brokerName: string): void {
    if (this.#isStopped || this.#renewTasks.has(brokerName)) return
    const { instance, intervalMs } = this.#options
    const task = new PeriodicTask({
      name: 'renewal of queue locks',
      intervalMs,
      log: instance.log,
      run: () => this.#renewAt(brokerName),
    })
    this.#renewTasks.set(brokerName, task)
  }

  /** Renews the locks of a broker and returns the milliseconds until the next time. */
  async #renewAt(brokerName: string): Promise<number> {
    const { intervalMs } = this.#options
    const all = [...this.#locks.values()].map(({ queue }) => queue)
    const queues = all.filter((queue) => queue.brokerName === brokerName)
    if (queues.length === 0) return intervalMs
    const isDone = await this.#inTurn(brokerName, () => this.#tryRenew(brokerName, queues))
    return isDone ? intervalMs : Math.min(RENEW_RETRY_MS, intervalMs)
  }

  async #tryLock(
    brokerName: string,
    queues: readonly MessageQueue[],
  ): Promise<readonly MessageQueue[]> {
    for (const queue of queues) this.#asked.set(queueKey(queue), queue)
    try {
      const { granted, sentMs } = await this.#askFor(brokerName, queues)
      const held = queues.filter((queue) => granted.has(queueKey(queue)))
      for (const queue of held) this.#locks.set(queueKey(queue), lockOf(queue, sentMs))
      this.#startRenewals(brokerName)
      for (const key of granted) this.#waits.delete(key)
      this.#noteRefused(queues.map(queueKey).filter((key) => !granted.has(key)))
      return held
    } catch (error) {
      this.#warn(`no locks from ${brokerName}`, error)
      return []
    }
  }

  /** Logs each long wait once. */
  #noteRefused(keys: readonly string[]): void {
    const nowMs = performance.now()
    const overdue: string[] = []
    for (const key of keys) {
      const known = this.#waits.get(key)
      const isNew = known === undefined || nowMs - known.lastMs > USUAL_WAIT_MS
      const wait = isNew ? { sinceMs: nowMs, lastMs: nowMs, isReported: false } : known
      wait.lastMs = nowMs
      this.#waits.set(key, wait)
      if (wait.isReported || nowMs - wait.sinceMs < USUAL_WAIT_MS) continue
      wait.isReported = true
      overdue.push(key)
    }
    if (overdue.length === 0) return
    const { group, instance } = this.#options
    const others = overdue.length > 1 ? ` and ${overdue.length - 1} more` : ''
    instance.config.logger.warn(
      `another member of group ${group} has the lock of ${overdue[0]}${others}: this consumer ` +
        "waits until that member's listener has returned, or at most 60 s if it is dead",
    )
  }

  async #tryRenew(brokerName: string, queues: readonly MessageQueue[]): Promise<boolean> {
    // Queues that were unlocked meanwhile must not be locked again.
    const kept = queues.filter((queue) => this.#locks.has(queueKey(queue)))
    if (kept.length === 0) return true
    try {
      const { granted, sentMs } = await this.#askFor(brokerName, kept)
      for (const queue of kept) this.#noteRenewal(queue, granted.has(queueKey(queue)), sentMs)
      return true
    } catch (error) {
      this.#warn(`locks of ${brokerName} not renewed`, error)
      return false
    }
  }

  #noteRenewal(queue: MessageQueue, isGranted: boolean, sentMs: number): void {
    const { onLost, onRegained } = this.#options
    const lock = this.#locks.get(queueKey(queue))
    // Unlocked meanwhile; that request follows this one.
    if (lock === undefined) return
    if (!isGranted) {
      this.#locks.delete(queueKey(queue))
      onLost(queue)
      return
    }
    const wasReliable = isReliable(lock)
    this.#locks.set(queueKey(queue), lockOf(queue, sentMs))
    if (!wasReliable) onRegained(queue)
  }

  async #tryUnlock(brokerName: string, queues: readonly MessageQueue[]): Promise<void> {
    try {
      await this.#request(RequestCode.UNLOCK_BATCH_MQ, brokerName, queues)
    } catch (error) {
      this.#warn(`queues of ${brokerName} not unlocked`, error)
    }
  }

  async #askFor(
    brokerName: string,
    queues: readonly MessageQueue[],
  ): Promise<{ readonly granted: ReadonlySet<string>; readonly sentMs: number }> {
    const sentMs = performance.now()
    const { body } = await this.#request(RequestCode.LOCK_BATCH_MQ, brokerName, queues)
    const { lockOKMQSet } = decodeBody(LockBatchResponseBody, body)
    const granted = new Set(lockOKMQSet.map(queueKey))
    for (const key of queues.map(queueKey)) if (!granted.has(key)) this.#asked.delete(key)
    return { granted, sentMs }
  }

  async #request(
    code: number,
    brokerName: string,
    queues: readonly MessageQueue[],
  ): Promise<{ readonly body: Buffer }> {
    const { group, instance } = this.#options
    const address = masterAddressOf(instance.routes, brokerName)
    const body = encodeBody(LockBatchRequestBody, {
      clientId: instance.clientId,
      consumerGroup: group,
      mqSet: [...queues],
      onlyThisBroker: false,
    })
    return instance.brokers.invokeChecked(address, createRequest(code, { body }), LOCK_TIMEOUT_MS)
  }

  /** Sends one request to a broker after the other. `request` must not reject. */
  async #inTurn<T>(brokerName: string, request: () => Promise<T>): Promise<T> {
    const before = this.#lastRequests.get(brokerName)
    const mine = (async () => {
      await before
      return request()
    })()
    this.#lastRequests.set(brokerName, mine)
    const result = await mine
    if (this.#lastRequests.get(brokerName) === mine) this.#lastRequests.delete(brokerName)
    return result
  }

  #warn(what: string, error: unknown): void {
    this.#options.instance.log.failed('locks', what, error)
  }
}

function lockOf(queue: MessageQueue, confirmedMs: number): QueueLock {
  return { queue, confirmedMs, confirmedAtMs: systemClock() }
}

function isReliable(lock: QueueLock): boolean {
  return performance.now() - lock.confirmedMs <= LOCK_RELIED_ON_MS
}

function byBroker(queues: readonly MessageQueue[]): ReadonlyMap<string, readonly MessageQueue[]> {
  const groups = new Map<string, MessageQueue[]>()
  for (const queue of queues) {
    const group = groups.get(queue.brokerName)
    if (group === undefined) groups.set(queue.brokerName, [queue])
    else group.push(queue)
  }
  return groups
}
