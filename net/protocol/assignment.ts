/**
 * QUERY_ASSIGNMENT (400), SET_MESSAGE_REQUEST_MODE (401), GET_ALL_MESSAGE_REQUEST_MODE (402): the
 * broker allocates queues for clients that do not do it themselves.
 */
import type { ShapeOf } from './json-shape.ts'
import { int32, list, object, optional, text, textMap, withDefault } from './json-shape.ts'
import { MessageQueue } from './message-queue.ts'

/** How a consumer gets its messages (Java: MessageRequestMode). */
export const MODE_PULL = 'PULL'
export const MODE_POP = 'POP'

/** Java: QueryAssignmentRequestBody. */
export const QueryAssignmentRequestBody = object({
  clientId: withDefault(text, ''),
  consumerGroup: text,
  /** CLUSTERING or BROADCASTING. */
  messageModel: withDefault(text, 'CLUSTERING'),
  /** AVG or AVG_BY_CIRCLE. */
  strategyName: withDefault(text, ''),
  topic: text,
})
export type QueryAssignmentRequestBody = ShapeOf<typeof QueryAssignmentRequestBody>

/** Java: MessageQueueAssignment. */
export const MessageQueueAssignment = object({
  attachments: optional(textMap(text)),
  messageQueue: MessageQueue,
  /** PULL or POP. */
  mode: withDefault(text, MODE_PULL),
})

/** Java: QueryAssignmentResponseBody. */
export const QueryAssignmentResponseBody = object({
  /** Missing: the client keeps its queues. */
  messageQueueAssignments: optional(list(MessageQueueAssignment)),
})

/** The body of code 401 (Java: SetMessageRequestModeRequestBody). */
export const MessageRequestMode = object({
  consumerGroup: text,
  mode: withDefault(text, MODE_PULL),
  /** Number of other consumers whose queues a popping consumer shares; all when not positive. */
  popShareQueueNum: int32,
  topic: text,
})
export type MessageRequestMode = ShapeOf<typeof MessageRequestMode>

/** The body of code 402's response, and `config/messageRequestMode.json`: by topic, then by group
 *  (Java: MessageRequestModeManager). */
export const MessageRequestModeTable = object({
  messageRequestModeMap: textMap(textMap(MessageRequestMode)),
})
export type MessageRequestModeTable = ShapeOf<typeof MessageRequestModeTable>
