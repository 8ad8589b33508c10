import type { Link, LinkedList } from '../../../engine/base/linked-list.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { Peer } from '../../remoting/peer.ts'
import { currentSigner, type Sender, type Signer } from '../base/connection-state.ts'
import { type Limiter, Turn } from '../limits/limiter.ts'
import type { NewMessages } from './new-messages.ts'

/** Waits that end within the same step share a deadline. */
const STEP_MS = 100
/** From this time on, a wait may end up to a second late. RocketMQ's may end five seconds late. */
const LONG_WAIT_MS = 10_000
const LONG_STEP_MS = 1_000
const WAIT_MS_MAX = 60 * 60 * 1000
/** An estimate of the heap that a filter takes for each character of its expression. */
export const FILTER_CHARACTER_BYTES = 16

/**
 * A request that can wait in `LongPolls`. It removes itself there before it responds.
 *
 * Subclasses `declare` their fields and assign them. V8 sizes a class by its first instances, and
 * reserves no room if those were collected. Many class fields then turn every later instance into a
 * dictionary, several times the size that {@link heapBytes} assumes. Assignments do not.
 */
export abstract class Poll<From extends Peer = Peer> implements Sender {
  readonly connection: From
  readonly signer: Signer | undefined
  /** The request code by which it was authorized. */
  readonly code: number
  abstract readonly group: string
  abstract readonly topic: string
  /** Only a pop can have `ALL_QUEUES`. */
  abstract readonly queueId: number
  /** A pop also reads the retries of its group, and competes with the group's other pops. */
  abstract readonly isPop: boolean
  /** A member of a broadcasting group competes with nobody. It changes only outside of a line. */
  member: string | undefined
  /** An estimate of the heap that it takes. */
  abstract readonly heapBytes: number
  /** Set by `LongPolls`: where it waits, if it does, and until when, by `performance.now()`. */
  line: Line | undefined
  deadlineMs = 0
  /** Its places among the requests of its line, of its connection and of its deadline. */
  lineLink: Link<Poll> | undefined
  connectionLink: Link<Poll> | undefined
  deadlineLink: Link<Poll> | undefined
  /** Its place among the requests that wait for a rate limit. */
  turn: Turn | undefined

  constructor(connection: From, code: number) {
    this.connection = connection
    this.signer = currentSigner(connection)
    this.code = code
  }

  /** Makes a parked request look again when a rate limit lets it pass. */
  awaitTurn(limiter: Limiter): void {
    if (this.turn === undefined) limiter.delayedCount += 1
    this.turn ??= new Turn(() => this.look())
    limiter.enqueue(this.turn)
  }

  /** Whether it is a member's, and gets no messages until other responses have left. */
  isCongested(): boolean {
    return false
  }

  /**
   * Checks and reads again, and responds or keeps waiting. It does not throw.
   * @returns false when the requests behind it in its line need not look
   */
  abstract look(): boolean
  /** Moves past new messages if it wants none of them. @returns false when it has to look */
  abstract skips(messages: NewMessages): boolean
  /** Its time is over. Like {@link fail}, this is called after its removal. */
  abstract expire(): void
  abstract fail(error: unknown): void
  /** Stops waiting, if it still does, because nobody wants its messages any more. */
  abstract cancel(): void
}

/** The pulls of one queue, or the pops of one group and queue id, in the order of their arrival. */
export interface Line {
  readonly topic: string
  /** Empty for pulls, and `group@client` for a member of a broadcasting group. */
  readonly group: string
  readonly isOfMember: boolean
  readonly queueId: number
  readonly polls: LinkedList<Poll>
  /** The number of the last write that woke it. */
  lastWrite: number
}

export function wake({ polls }: Line): void {
  polls.every(look)
}

function look(poll: Poll): boolean {
  return poll.look()
}

/** When a wait ends that begins now, by `performance.now()`. */
export function deadlineAfter(waitMs: number): number {
  const stepMs = waitMs < LONG_WAIT_MS ? STEP_MS : LONG_STEP_MS
  return Math.ceil((performance.now() + Math.min(waitMs, WAIT_MS_MAX)) / stepMs) * stepMs
}
