/** Answers to actions and to the questions before them. This module has no code. */

/** A group's position in one queue, before and after. */
import type { SettingSource } from '../protocol/runtime-info.ts'
export interface QueueMove {
  readonly topic: string
  readonly brokerName: string
  readonly queueId: number
  readonly from: number
  readonly to: number
}

export interface MoveEffect {
  readonly moves: readonly QueueMove[]
  /** Messages that come again. */
  readonly againCount: number
  /** Messages that the group will not get. */
  readonly skippedCount: number
  /** False when the counts include messages that the group's filter may exclude. */
  readonly isExact: boolean
  /** The group's filter; null when it has none, or that is unknown. */
  readonly filter: string | null
}

export interface MovePreview extends MoveEffect {
  /** The same from a terminal. */
  readonly command: string
}

export interface MoveOutcome extends QueueMove {
  /** Null when it was done. */
  readonly error: string | null
}

export interface MoveResult {
  /** Of the change in the history; null if no queue was moved. */
  readonly id: string | null
  readonly outcomes: readonly MoveOutcome[]
}

/** Either the outcomes, or a preview if the offsets have moved since and nothing was done. */
export type UndoResult =
  { readonly outcomes: readonly MoveOutcome[] } | { readonly preview: MoveEffect }

export interface PositionChange {
  readonly id: string
  readonly topic: string
  readonly atMs: number
  /** Those that are not undone. */
  readonly moves: readonly QueueMove[]
}

/** Earlier positions of a group. */
export interface PositionHistory {
  /** Store time of the oldest message; 0 without one. */
  readonly oldestMs: number
  /** The newest first. */
  readonly changes: readonly PositionChange[]
}

/** The message that a skip makes a dead letter. */
export interface SkipOutcome {
  readonly messageId: string
  readonly offset: number
  /** The same from a terminal. */
  readonly command: string
}

export interface DeadLetterGroup {
  readonly name: string
  readonly count: number
  readonly lastMs: number
}

export interface ResendOutcome {
  /** Of the dead letter. */
  readonly place: string
  /** Null when it was sent. */
  readonly error: string | null
}

/** A message that a broker delivers later. */
export interface TimerRow {
  readonly brokerName: string
  readonly topic: string
  readonly messageId: string
  readonly deliverMs: number
  readonly storedMs: number
  readonly keys: string
  readonly tags: string
}

/** A transactional message that nobody has committed or rolled back. */
export interface TransactionRow {
  readonly brokerName: string
  readonly topic: string
  readonly producerGroup: string
  readonly messageId: string
  readonly storedMs: number
  readonly questionCount: number
  readonly producers: readonly string[]
  readonly keys: string
}

/** The beginning of a list that may be long. */
export interface PendingList<Row> {
  readonly rows: readonly Row[]
  /** Whether it was cut short, so that its length is no count. */
  readonly isCut: boolean
}

export interface Pending {
  readonly timers: PendingList<TimerRow>
  readonly transactions: PendingList<TransactionRow>
  /** Transactions that the broker no longer checks. They are neither committed nor rolled back. */
  readonly abandoned: PendingList<TransactionRow>
  /** Whether the user may not read all topics that were asked for. */
  readonly isFiltered: boolean
  /** Brokers whose messages are missing from the lists. */
  readonly unable: readonly { readonly brokerName: string; readonly reason: string }[]
}

/** The result of a test message. */
export interface SentMessage {
  readonly topic: string
  readonly messageId: string
  /** `SEND_OK`, or the reason why the message is not yet durable. */
  readonly status: string
}

export interface SettingChange {
  /** The brokers' reasons why the change does not last. */
  readonly warnings: readonly string[]
}

export interface SettingRow {
  readonly name: string
  /** The value on each broker, by its name. */
  readonly values: Readonly<Record<string, string>>
  /** The source of the value on each broker that tells it. */
  readonly sources: Readonly<Record<string, SettingSource | 'default'>>
  /** Whether brokers have different values. */
  readonly differs: boolean
  /** Whether a value is not the default; null when that is unknown. */
  readonly isChanged: boolean | null
  /** Whether a running broker can change it; null when that is unknown. */
  readonly isLive: boolean | null
  /** Empty when it is unknown. */
  readonly meaning: string
}

export interface UserRow {
  readonly name: string
  readonly isSuper: boolean
  readonly isEnabled: boolean
  readonly entries: readonly PolicyEntry[]
}

export interface PolicyEntry {
  readonly resource: string
  readonly actions: readonly string[]
  readonly sourceIps: readonly string[]
  readonly isAllowed: boolean
  /** Whether it is of the policy that counts only where no custom entry applies. */
  readonly isDefault: boolean
}

/** A message that one consumer got by request. */
export interface ConsumedDirectly {
  readonly clientId: string
  readonly isSuccess: boolean
  readonly tookMs: number
  readonly remark: string
}

/** A rate limit, with its traffic on all brokers that have it. */
export interface RateLimitRow {
  readonly resource: string
  readonly direction: 'send' | 'consume'
  readonly messagesPerSecond?: number | undefined
  readonly bytesPerSecond?: number | undefined
  readonly brokers: readonly string[]
  readonly lastSecondMessages: number
  readonly lastSecondBytes: number
  readonly delayedCount: number
  readonly rejectedCount: number
}
