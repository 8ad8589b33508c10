/** Contents of test/fixtures/store-agena/VERSION-progress, for its generator and its tests. */
import type { LogRecord } from '../../../../workers/index.ts'
import type { Popped } from '../../../helpers/pop-requests.ts'

export const PROGRESS_SUFFIX = '-progress'
export const HOUR_MS = 3_600_000

/** The group that pops `Invoices`, and `Ledger` in order. */
export const POP_GROUP = 'billing'
export const ORDERLY = { order: true }
/** Id of the request that has locked the queue of `Ledger`. */
export const ATTEMPT_ID = 'attempt 订单'

/** The group that pulls `Books`: it had committed 5, and has not heard of its reset to 2. */
export const RESET = { group: 'readers', topic: 'Books', committedOffset: 5, offset: 2 }

/** `expected.json` of a group. */
export interface ExpectedGroup {
  /** Time at which the brokers ended, in milliseconds since 1970. */
  readonly endedAtMs: number
  /** Fields of ACK_MESSAGE for the message `acknowledged later`. */
  readonly acknowledgement: Readonly<Record<string, string | number | boolean>>
}

/** `expected.json` of the library, by the name of a store's folder. */
export type ExpectedLibrary = Readonly<Record<string, ExpectedStore>>

export interface ExpectedStore {
  readonly positions: Readonly<Record<string, number>>
  /** The appended records that `trim` has left, in the order of the log. */
  readonly records: readonly ExpectedRecord[]
}

export interface ExpectedRecord
  extends Pick<LogRecord, 'topic' | 'queueId' | 'queueOffset' | 'physicalOffset' | 'keys'> {
  readonly body: string
}

/** Bodies with the number of their earlier deliveries, sorted. */
export function deliveriesOf(messages: readonly Popped[]): string[] {
  return messages.map(({ body, stored }) => `${body} #${stored.reconsumeTimes}`).toSorted()
}
