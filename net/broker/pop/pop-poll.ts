import { performance } from '../../../engine/base/real-timers.ts'
import { ALL_QUEUES } from '../../protocol/pop/pop-headers.ts'
import type { Allowance } from '../limits/allowance.ts'
import type { Tenant } from '../limits/rate-limits.ts'
import type { LongPolls } from '../polling/long-polls.ts'
import type { NewMessages } from '../polling/new-messages.ts'
import { deadlineAfter, FILTER_CHARACTER_BYTES, Poll } from '../polling/poll.ts'
import type { PopSelection, ReadyQueues, Receiver } from './pop-operations.ts'

/** A request that may not wait still waits this long for a read, or for a rate limit. */
const READ_WAIT_MS = 1_000
/** An estimate of the heap that a waiting request takes, without its filter. */
const POP_BYTES = 1024

/** How one kind of request looks at the queues. */
export interface Search<Request, Result> {
  readonly code: number
  allowanceOf(tenant: Tenant): Allowance | undefined
  look(request: Request, allowance: Allowance | undefined): Result
  /** Who the request is in a broadcasting group. That changes with the group's attribute. */
  memberOf(request: Request): string | undefined
  /** The lite topics for which it waits. */
  readyOf(result: Result): ReadyQueues | undefined
  isFound(result: Result): boolean
  /** After finding nothing: whether later requests for its queues would find nothing either. */
  isDrained(result: Result): boolean
  /** Whether a queue has messages that can be read in a moment. */
  isReading(result: Result): boolean
  /** See {@link Poll.skips}. */
  skips(result: Result, messages: NewMessages): boolean
}

/** A pop or notification, which looks for messages until it finds some, or its time is over. */
export class PopPoll<Request extends PopSelection, Result> extends Poll {
  declare readonly isPop: true
  declare readonly group: string
  declare readonly topic: string
  declare queueId: number
  declare readonly heapBytes: number
  declare private readonly polls: LongPolls
  declare private readonly search: Search<Request, Result>
  declare private readonly request: Request
  declare private readonly receiver: Receiver<Result>
  declare private readonly endMs: number
  /** A request waits only after a look that did not fail. */
  declare private latest: Result

  constructor(
    polls: LongPolls,
    search: Search<Request, Result>,
    request: Request,
    receiver: Receiver<Result>,
  ) {
    super(receiver.connection, search.code)
    this.isPop = true
    this.group = request.group
    this.topic = request.topic
    this.queueId = Math.max(ALL_QUEUES, request.queueId)
    this.heapBytes = POP_BYTES + (request.filter?.expression.length ?? 0) * FILTER_CHARACTER_BYTES
    this.polls = polls
    this.search = search
    this.request = request
    this.receiver = receiver
    this.endMs = performance.now() + request.waitMs
    this.look()
  }

  look(): boolean {
    const search = this.search
    if (this.turn?.isWaiting === true) return true
    try {
      const allowance = search.allowanceOf(this)
      const blocker = allowance?.blocker
      const result = search.look(this.request, allowance)
      this.latest = result
      const isPending = blocker !== undefined || search.isReading(result)
      if (!search.isFound(result) && (isPending || performance.now() < this.endMs)) {
        const ready = search.readyOf(result)
        const member = ready ? undefined : search.memberOf(this.request)
        const queueId = ready?.lineId ?? this.queueId
        const isOtherLine = member !== this.member || queueId !== this.queueId
        const hasMoved = isOtherLine && this.polls.remove(this)
        this.queueId = queueId
        this.member = member
        const leftMs = hasMoved ? this.endMs - performance.now() : this.request.waitMs
        const waitMs = Math.max(leftMs, isPending ? READ_WAIT_MS : 0)
        if (this.line === undefined) this.polls.park(this, deadlineAfter(waitMs))
        if (ready) ready.line = this.line
        if (this.isCongested()) this.polls.lines.wake(this.line!)
        if (blocker !== undefined) this.awaitTurn(blocker)
        return blocker !== undefined || !search.isDrained(result)
      }
      this.polls.remove(this)
      this.receiver.resolve(result)
    } catch (error) {
      this.polls.remove(this)
      this.fail(error)
    }
    return true
  }

  skips(messages: NewMessages): boolean {
    return this.turn?.isWaiting !== true && this.search.skips(this.latest, messages)
  }

  override isCongested(): boolean {
    return this.member !== undefined && this.request.isCongested?.() === true
  }

  cancel(): void {
    if (this.polls.remove(this)) this.expire()
  }

  expire(): void {
    this.receiver.resolve(this.latest)
  }

  fail(error: unknown): void {
    this.receiver.reject(error)
  }
}
