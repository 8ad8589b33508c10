import type { MessageQueue } from '../../protocol/message-queue.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { Capability } from '../base/capability.ts'

/**
 * A lock expires after this time unless its owner renews it (Java: REBALANCE_LOCK_MAX_LIVE_TIME).
 */
const LOCK_LIFETIME_MS = 60_000
/**
 * The same once the connection of the last renewal has ended. Clients rely on a lock for 30 s after
 * the response, for which they wait 1 s (Java: ProcessQueue.isLockExpired). An earlier release is
 * not safe: the owner may be alive, and not know of the end.
 */
const ORPHAN_LIFETIME_MS = 32_000
/** An expired lock holds nothing, so its removal can wait. */
const SWEPT_PER_SECOND = 5_000

interface QueueLock {
  readonly clientId: string
  readonly renewedMs: number
  readonly connection: Pick<Connection, 'status'> | undefined
}

/**
 * Locks that let one consumer of a group read a queue in order (Java: RebalanceLockManager). The
 * broker only grants them; consumers must respect them.
 */
export class QueueLocks implements Capability {
  /** By group, then by queue. */
  readonly #locks = new Map<string, Map<string, QueueLock>>()
  /** The groups that {@link everySecond} has yet to look at. */
  #unswept = this.#locks.entries()

  /**
   * Locks the queues that are free or expired, and renews the client's own locks.
   * @returns the queues that the client holds now
   */
  lock(
    group: string,
    queues: readonly MessageQueue[],
    clientId: string,
    nowMs: number,
    connection?: QueueLock['connection'],
  ): MessageQueue[] {
    const locks = this.#locks.getOrInsertComputed(group, () => new Map())
    const held: MessageQueue[] = []
    for (const queue of queues) {
      const key = keyOf(queue)
      const holder = locks.get(key)
      const isOthers = holder !== undefined && holder.clientId !== clientId
      if (isOthers && !isExpired(holder, nowMs)) continue
      locks.set(key, { clientId, renewedMs: nowMs, connection })
      held.push(queue)
    }
    return held
  }

  /** Unlocks the queues that the client holds. */
  unlock(group: string, queues: readonly MessageQueue[], clientId: string): void {
    const locks = this.#locks.get(group)
    if (locks === undefined) return
    for (const queue of queues) {
      const key = keyOf(queue)
      if (locks.get(key)?.clientId === clientId) locks.delete(key)
    }
    if (locks.size === 0) this.#locks.delete(group)
  }

  /** Whether a consumer of the group holds any queue (RebalanceLockManager.isLockAllExpired). */
  isHeld(group: string, nowMs: number): boolean {
    const locks = this.#locks.get(group)
    return locks !== undefined && [...locks.values()].some((lock) => !isExpired(lock, nowMs))
  }

  /** Removes expired locks of some groups, so that no memory is kept for those that are gone. */
  everySecond(nowMs: number): void {
    for (let left = SWEPT_PER_SECOND; left > 0;) {
      const next = this.#unswept.next()
      if (next.done === true) {
        this.#unswept = this.#locks.entries()
        return
      }
      const [group, locks] = next.value
      left -= 1 + locks.size
      for (const [key, lock] of locks) {
        if (isExpired(lock, nowMs)) locks.delete(key)
      }
      if (locks.size === 0) this.#locks.delete(group)
    }
  }
}

function keyOf({ topic, brokerName, queueId }: MessageQueue): string {
  return `${topic}@${brokerName}@${queueId}`
}

function isExpired({ connection, renewedMs }: QueueLock, nowMs: number): boolean {
  return (
    nowMs - renewedMs > (connection?.status === 'closed' ? ORPHAN_LIFETIME_MS : LOCK_LIFETIME_MS)
  )
}
