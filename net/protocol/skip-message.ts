/** SKIP_MESSAGE: makes a dead letter of the message at which a group stands in a queue. */
import { optional, required, withDefault } from './header-table.ts'
import { int64, object, type ShapeOf, text } from './json-shape.ts'

export const SkipMessageRequestHeader = {
  group: required('string'),
  /** For a lite topic, `%LMQ%$parent$name`. */
  topic: required('string'),
  queueId: required('int32'),
  /** The request fails if the group's next message has another offset. */
  offset: optional('int64'),
  /** Only names the message. */
  isDryRun: withDefault('boolean', false),
} as const

export const SkippedMessage = object({
  offset: int64,
  /** The unique id that its producer gave it; the offset message id without one. */
  msgId: text,
})
export type SkippedMessage = ShapeOf<typeof SkippedMessage>
