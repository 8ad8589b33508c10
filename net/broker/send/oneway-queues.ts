/**
 * One-way sends that wait for a rate limit, or for the disk longer than a connection may be held.
 * They have no response that could be delayed, and a rejection would lose them. So they wait in
 * memory, in their order, while their connection is read on. Only when that memory is full is the
 * connection paused.
 */
import { LinkedList } from '../../../engine/base/linked-list.ts'
import { clearTimeout, setImmediate, setTimeout } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import type { SendMessageRequestHeader } from '../../protocol/send-message.ts'
import type { Connection } from '../../remoting/connection.ts'
import { keepBody, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { Allowance } from '../limits/allowance.ts'
import { Turn } from '../limits/limiter.ts'
import type { RateLimits, Tenant } from '../limits/rate-limits.ts'
import type { Obstacle } from './send.ts'

const QUEUE_BYTES_MAX = 16 * MIB
const TOTAL_BYTES_MAX = 64 * MIB
/** An estimate of the heap that a decoded request takes, without its body and properties. */
const REQUEST_BYTES = KIB
/** The pause before a send that has met an obstacle is tried again. */
const RETRY_MS = 10

export interface OnewaySend {
  readonly request: RemotingCommand
  readonly header: SendMessageRequestHeader
  readonly connection: Connection
}

export interface OnewayQueuesParts {
  readonly limits: Pick<RateLimits, 'toSend'>
  /** Stores a send, or counts its failure. @returns what it has to wait for */
  readonly append: (send: OnewaySend, allowance: Allowance | undefined) => Obstacle | undefined
}

/** The waiting sends of one topic, producer group and user. */
interface Queue extends Tenant {
  readonly turn: Turn
  readonly sends: LinkedList<OnewaySend>
  readonly pausedConnections: Set<Connection>
  bytes: number
  /** Undefined unless the first send waits for the log. */
  stall: { readonly obstacle: Obstacle; readonly timer: NodeJS.Timeout } | undefined
}

export class OnewayQueues {
  /** Queues that wait for the log instead of a limit. The fast path could overtake them. */
  stalledCount = 0
  readonly #parts: OnewayQueuesParts
  readonly #queues = new Map<string, Queue>()
  #bytes = 0

  constructor(parts: OnewayQueuesParts) {
    this.#parts = parts
  }

  has(tenant: Tenant): boolean {
    return this.#queues.size > 0 && this.#queues.has(keyOf(tenant))
  }

  /**
   * Keeps a send, with a copy of its body.
   * @returns false when there is no room: the connection is called when there may be some
   */
  add(tenant: Tenant, send: OnewaySend): boolean {
    const queue = this.#queues.get(keyOf(tenant))
    if (this.#bytes >= TOTAL_BYTES_MAX || (queue?.bytes ?? 0) >= QUEUE_BYTES_MAX) {
      const [oldest] = this.#queues.values()
      ;(queue ?? oldest!).pausedConnections.add(send.connection)
      return false
    }
    const own = queue ?? this.#open(tenant)
    keepBody(send.request)
    own.sends.add(send)
    this.#count(own, bytesOf(send))
    const blocker = this.#parts.limits.toSend(tenant)?.blocker
    if (blocker !== undefined) blocker.delayedCount += 1
    if (queue === undefined) this.#drain(own)
    return true
  }

  /** What a stalled queue waits for. A send with a response must not overtake that queue. */
  obstacleOf(tenant: Tenant): Obstacle | undefined {
    return this.stalledCount === 0 ? undefined : this.#queues.get(keyOf(tenant))?.stall?.obstacle
  }

  /** Discards the sends to a deleted topic, which they would create again. */
  dropTopic(topic: string): void {
    for (const queue of this.#queues.values()) if (queue.topic === topic) this.#close(queue)
  }

  /** Stores what still waits, whatever the limits say. */
  close(): void {
    for (const queue of this.#queues.values()) {
      queue.sends.every((send) => this.#parts.append(send, undefined) === undefined)
      this.#close(queue)
    }
  }

  #open({ topic, group, signer }: Tenant): Queue {
    const queue: Queue = {
      topic,
      group,
      signer,
      turn: new Turn(() => this.#drain(queue)),
      sends: new LinkedList(),
      pausedConnections: new Set(),
      bytes: 0,
      stall: undefined,
    }
    this.#queues.set(keyOf(queue), queue)
    return queue
  }

  #drain(queue: Queue): void {
    const { sends, turn } = queue
    for (let send = sends.first; send !== undefined; send = sends.first) {
      const allowance = this.#parts.limits.toSend(queue)
      if (allowance?.blocker !== undefined) return allowance.blocker.enqueue(turn)
      const obstacle = this.#parts.append(send, allowance)
      if (obstacle !== undefined) return this.#stall(queue, obstacle)
      sends.shift()
      turn.passed.clear()
      this.#count(queue, -bytesOf(send))
      resumeSoon(queue)
    }
    this.#close(queue)
  }

  #stall(queue: Queue, obstacle: Obstacle): void {
    this.stalledCount += 1
    const timer = setTimeout(() => {
      this.#endStall(queue)
      this.#drain(queue)
    }, RETRY_MS).unref()
    queue.stall = { obstacle, timer }
  }

  #endStall(queue: Queue): void {
    if (queue.stall === undefined) return
    clearTimeout(queue.stall.timer)
    queue.stall = undefined
    this.stalledCount -= 1
  }

  #close(queue: Queue): void {
    this.#endStall(queue)
    queue.turn.leave()
    this.#count(queue, -queue.bytes)
    this.#queues.delete(keyOf(queue))
    resumeSoon(queue)
  }

  #count(queue: Queue, bytes: number): void {
    queue.bytes += bytes
    this.#bytes += bytes
  }
}

function resumeSoon({ pausedConnections }: Queue): void {
  for (const connection of pausedConnections) setImmediate(() => connection.retryHeld())
  pausedConnections.clear()
}

function keyOf({ topic, group, signer }: Tenant): string {
  return JSON.stringify([topic, group, signer?.name])
}

function bytesOf({ request, header }: OnewaySend): number {
  return REQUEST_BYTES + request.body.length + (header.properties?.length ?? 0)
}
