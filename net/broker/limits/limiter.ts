/**
 * Enforces one rate limit. A request may pass while the balance is above a floor, and is charged
 * afterwards, for what it has stored or read:
 *
 *     balance     +1 s        +50 ms         0                       -1 s
 *     consume       │   passes   │   waits in line
 *     send          │   passes               │   response is delayed   │   rejected, or in line
 */
import { type Link, LinkedList, unlink } from '../../../engine/base/linked-list.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import {
  describeRates,
  RATE_LIMITED,
  type RateLimit,
  type RateLimitStatus,
  SEND_DELAY_MS_MAX,
} from '../../protocol/rate-limit.ts'
import { TokenBucket } from './token-bucket.ts'

/** Above 0 for consumers, which would otherwise fetch each message with a request of its own. */
const FLOORS_MS = { send: -SEND_DELAY_MS_MAX, consume: 50 } as const
/** The line moves at most this often. */
const STEP_MS = 20

/** The place of a request that waits for its limits, one after the other. */
export class Turn {
  link: Link<Turn> | undefined
  /** These stop it no more: two busy limits could otherwise pass it back and forth for ever. */
  readonly passed = new Set<Limiter>()
  readonly onTurn: () => void

  constructor(onTurn: () => void) {
    this.onTurn = onTurn
  }

  get isWaiting(): boolean {
    return this.link?.list !== undefined
  }

  leave(): void {
    unlink(this.link)
  }
}

/** Gets the messages and bytes that a limit allows without a debt, at least. */
type BalanceMirror = (messages: number, bytes: number) => void

/** Is told of the traffic of this process. */
interface Usage {
  note(limiter: Limiter, messages: number, bytes: number): void
}

export class Limiter {
  limit!: RateLimit
  /** The remark of a rejection. */
  remark = ''
  messages = new TokenBucket()
  bytes = new TokenBucket()
  /** Totals of this process. */
  messageCount = 0
  byteCount = 0
  delayedCount = 0
  rejectedCount = 0
  readonly #line = new LinkedList<Turn>()
  readonly #usage: Usage
  #mirror: BalanceMirror | undefined
  #timer: NodeJS.Timeout | undefined
  /** The number of the second of the last charge, its traffic, and that of the second before. */
  #second = 0
  #current = { messages: 0, bytes: 0 }
  #previous = this.#current

  constructor(limit: RateLimit, usage: Usage) {
    this.#usage = usage
    this.configure(limit)
  }

  /** A rate that changes starts with a full bucket. */
  configure(limit: RateLimit): void {
    this.limit = limit
    this.remark = `${RATE_LIMITED} ${limit.resource} may ${limit.direction} ${describeRates(limit)}`
    this.messages = bucketFor(limit.messagesPerSecond, this.messages)
    this.bytes = bucketFor(limit.bytesPerSecond, this.bytes)
    this.#publish(performance.now())
    this.#schedule()
  }

  /** The mirror is called now, and whenever the balance falls. */
  mirrorIn(mirror: BalanceMirror | undefined): void {
    this.#mirror = mirror
    this.#publish(performance.now())
  }

  balanceMs(nowMs: number): number {
    return Math.min(this.messages.balanceMs(nowMs), this.bytes.balanceMs(nowMs))
  }

  /** Whether a new request cannot pass. It must not overtake those in line. */
  isBlocking(nowMs: number): boolean {
    return this.#line.size > 0 || this.#waitMs(nowMs) > 0
  }

  /** Charges traffic of this process. */
  charge(messageCount: number, byteCount: number, nowMs: number): void {
    this.debit(messageCount, byteCount, nowMs)
    this.messageCount += messageCount
    this.byteCount += byteCount
    this.#enterSecond(nowMs)
    this.#current.messages += messageCount
    this.#current.bytes += byteCount
    this.#usage.note(this, messageCount, byteCount)
  }

  /** Takes tokens without counting the traffic. */
  debit(messageCount: number, byteCount: number, nowMs: number): void {
    this.messages.take(messageCount, nowMs)
    this.bytes.take(byteCount, nowMs)
    this.#publish(nowMs)
  }

  enqueue(turn: Turn): void {
    turn.link = this.#line.add(turn)
    if (this.#timer === undefined) this.#schedule()
  }

  status(nowMs: number): RateLimitStatus {
    this.#enterSecond(nowMs)
    const { delayedCount, rejectedCount } = this
    const { messages: lastSecondMessages, bytes: lastSecondBytes } = this.#previous
    return { ...this.limit, lastSecondMessages, lastSecondBytes, delayedCount, rejectedCount }
  }

  /** Lets all in line pass, after the limit was removed. */
  release(): void {
    this.messages = new TokenBucket()
    this.bytes = new TokenBucket()
    this.#advance()
  }

  /** Nothing may overtake those in line. */
  #publish(nowMs: number): void {
    if (this.#line.size > 0) this.#mirror?.(0, 0)
    else this.#mirror?.(this.messages.tokens(nowMs), this.bytes.tokens(nowMs))
  }

  #waitMs(nowMs: number): number {
    return FLOORS_MS[this.limit.direction] - this.balanceMs(nowMs)
  }

  #advance(): void {
    for (let turn = this.#line.first; turn !== undefined; turn = this.#line.first) {
      if (this.#waitMs(performance.now()) > 0) break
      turn.leave()
      turn.passed.add(this)
      turn.onTurn()
      if (!turn.isWaiting) turn.passed.clear()
    }
    this.#schedule()
  }

  #schedule(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#line.size === 0) return
    // A debt can last longer than a timer may.
    const waitMs = Math.min(Math.max(STEP_MS, this.#waitMs(performance.now())), SECOND_MS)
    this.#timer = setTimeout(() => this.#advance(), Math.ceil(waitMs)).unref()
  }

  #enterSecond(nowMs: number): void {
    const second = Math.floor(nowMs / SECOND_MS)
    if (second === this.#second) return
    this.#previous = second === this.#second + 1 ? this.#current : { messages: 0, bytes: 0 }
    this.#current = { messages: 0, bytes: 0 }
    this.#second = second
  }
}

function bucketFor(perSecond: number | undefined, present: TokenBucket): TokenBucket {
  const bucket = new TokenBucket(perSecond)
  return bucket.perSecond === present.perSecond ? present : bucket
}
