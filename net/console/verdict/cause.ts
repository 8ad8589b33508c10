import type { Sentence, Step } from '../answers.ts'

/** Names of the causes, for tests and logs. */
export type CauseCode =
  | 'switched-off'
  | 'topic-not-readable'
  | 'queue-not-read'
  | 'nobody-connected'
  | 'not-connected-to-broker'
  | 'nobody-subscribes'
  | 'silent-consumer'
  | 'same-client-id'
  | 'subscriptions-differ'
  | 'dividing-queues'
  | 'queue-not-taken'
  | 'lock-lost'
  | 'listener-busy'
  | 'message-fails-in-order'
  | 'one-message-busy'
  | 'paused'
  | 'takes-nothing'
  | 'unacknowledged'
  | 'unacknowledged-in-order'
  | 'not-popping'
  | 'most-fail'
  | 'rate-limited'
  | 'too-slow'

/** Why messages of a group wait. */
export interface Cause {
  readonly code: CauseCode
  /** Follows the trouble and a colon, and ends without a full stop. */
  readonly clause: Sentence
  /** Whole sentences that help to judge it. */
  readonly detail: Sentence
  readonly steps: readonly Step[]
}
