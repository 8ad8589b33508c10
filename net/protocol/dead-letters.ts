/**
 * GET_DEAD_LETTERS and FINISH_DEAD_LETTERS, which RocketMQ does not have, and the properties of
 * dead letters. A letter is finished when it is resent, purged, or consumed from its topic.
 */
import { PropertyName } from '../../engine/format/message-const.ts'
import { optional, required } from './header-table.ts'
import { boolean, int32, int64, list, object, type ShapeOf, text } from './json-shape.ts'
import { OffsetRanges } from './offset-ranges.ts'
import { poppedTopicOf } from './pop/retry-topics.ts'
import { DEAD_LETTER_PREFIX } from './system-topics.ts'

/** On a resend: the group that has to get it. Its broker finds the way, or rejects it. */
export const RESENT_FOR_PROPERTY = 'AGENA_RESENT_FOR'
/** On a skipped message of a group that was not known to read retries. */
export const NO_RETRIES_PROPERTY = 'AGENA_NO_RETRIES'
/** See {@link formatMove}. */
export const MOVE_PROPERTY = 'AGENA_MOVED_LETTER'

export const GetDeadLettersRequestHeader = {
  /** `%DLQ%group`. @default those of all groups */
  topic: optional('string'),
} as const

const DeadLetterQueue = object({
  topic: text,
  queueId: int32,
  maxOffset: int64,
  unfinished: OffsetRanges,
  /** The end of the copies that retention has appended to the queue. */
  copiedOffset: int64,
})
export type DeadLetterQueue = ShapeOf<typeof DeadLetterQueue>

export const DeadLetterQueues = object({
  queues: list(DeadLetterQueue),
  /** Whether the broker has the topic that was asked for, or its group. */
  isKnown: boolean,
})
export type DeadLetterQueues = ShapeOf<typeof DeadLetterQueues>

export const FinishDeadLettersRequestHeader = {
  topic: required('string'),
  queueId: required('int32'),
  /** `maxOffset` when the letters were selected. Their later copies are finished too. */
  seenOffset: required('int64'),
} as const

export const FinishDeadLettersBody = object({ offsets: OffsetRanges })

/** The count leaves out those that were finished before. */
export const FinishedDeadLetters = object({ count: int64 })

interface StoredLetter {
  readonly queueOffset: number
  readonly reconsumeTimes: number
  readonly storeTimestampMs: number
  readonly properties: ReadonlyMap<string, string>
}

/** What stays the same when retention moves a letter to the end of its queue. */
export interface LetterHistory {
  /** The queue offset and the time at which it became a dead letter. */
  readonly firstOffset: number
  readonly firstMs: number
  /** The offset of the letter that it replaces; undefined for the first. */
  readonly movedFrom: number | undefined
}

export function historyOf(letter: StoredLetter): LetterHistory {
  const { properties, queueOffset, reconsumeTimes, storeTimestampMs } = letter
  const numbers = properties.get(MOVE_PROPERTY)?.split(' ').map(Number) ?? []
  const [offset, times, movedFrom = 0, firstOffset = 0, firstMs = 0] = numbers
  const isCopy =
    offset === queueOffset && times === reconsumeTimes && numbers.every(Number.isFinite)
  if (isCopy) return { firstOffset, firstMs, movedFrom }
  return { firstOffset: queueOffset, firstMs: storeTimestampMs, movedFrom: undefined }
}

/**
 * The {@link MOVE_PROPERTY} of a letter's copy. It begins with the copy's offset and attempts, so
 * it is void on a message that has only inherited it.
 */
export function formatMove(letter: StoredLetter, copyOffset: number): string {
  const { firstOffset, firstMs } = historyOf(letter)
  return [copyOffset, letter.reconsumeTimes, letter.queueOffset, firstOffset, firstMs].join(' ')
}

/** The topic that the producer named. A letter of a POP retry names the retry topic instead. */
export function originTopicOf(topic: string, properties: ReadonlyMap<string, string>): string {
  const origin = properties.get(PropertyName.RETRY_TOPIC) ?? topic
  if (!topic.startsWith(DEAD_LETTER_PREFIX)) return origin
  return poppedTopicOf(origin, topic.slice(DEAD_LETTER_PREFIX.length)) ?? origin
}
