/**
 * Requests about lite topics. For consumers: POP_LITE_MESSAGE (200070), LITE_SUBSCRIPTION_CTL
 * (200071) and, from the broker, NOTIFY_UNSUBSCRIBE_LITE (200073). For tools: GET_BROKER_LITE_INFO
 * (200074), GET_PARENT_TOPIC_INFO (200075), GET_LITE_TOPIC_INFO (200076), GET_LITE_CLIENT_INFO
 * (200077), GET_LITE_GROUP_INFO (200078), TRIGGER_LITE_DISPATCH (200079).
 */
import { optional, required, withDefault } from './header-table.ts'
import {
  boolean,
  int32,
  int64,
  list,
  object,
  optional as optionalMember,
  type ShapeOf,
  text,
  textMap,
} from './json-shape.ts'
import { OffsetWrapper, TopicOffset } from './topic-stats.ts'

/** Java: PopLiteMessageRequestHeader. */
export const PopLiteMessageRequestHeader = {
  clientId: required('string'),
  consumerGroup: required('string'),
  /** The parent. */
  topic: required('string'),
  maxMsgNum: required('int32'),
  invisibleTime: required('int64'),
  pollTime: required('int64'),
  bornTime: withDefault('int64', 0),
  attemptId: optional('string'),
} as const

/**
 * The body is commit-log records, each with its offset in `INNER_MULTI_QUEUE_OFFSET`.
 * Java: PopLiteMessageResponseHeader.
 */
export const PopLiteMessageResponseHeader = {
  popTime: required('int64'),
  invisibleTime: required('int64'),
  reviveQid: required('int32'),
  /** The failed attempts of each message: `0;0;1`. */
  orderCountInfo: optional('string'),
} as const

/** In the order of their numbers in gRPC. `COMPLETE_ADD` replaces the client's names. */
export const LITE_ACTIONS = [
  'PARTIAL_ADD',
  'PARTIAL_REMOVE',
  'COMPLETE_ADD',
  'COMPLETE_REMOVE',
] as const

/** The values of an {@link OffsetOption} of the type `POLICY`. `LAST` is the group's offset. */
export const OFFSET_POLICY = Object.freeze({ LAST: 0, MIN: 1, MAX: 2 } as const)

/** Where a subscription starts. Its type is `POLICY`, `OFFSET`, `TAIL_N` or `TIMESTAMP`. */
const OffsetOption = object({ type: text, value: int64 })
export type OffsetOption = ShapeOf<typeof OffsetOption>

/** Java: LiteSubscriptionDTO. */
const LiteSubscriptionChange = object({
  /** One of {@link LITE_ACTIONS}. */
  action: text,
  clientId: text,
  group: text,
  liteTopicSet: list(text),
  /** Only for `PARTIAL_ADD`. */
  offsetOption: optionalMember(OffsetOption),
  topic: text,
  /** See `versionOf` in `lite-rules.ts`. Apache's clients and proxy send none, or 0. */
  version: optionalMember(int64),
})
export type LiteSubscriptionChange = ShapeOf<typeof LiteSubscriptionChange>

/**
 * How a change reaches a broker: `once`; `repeatedly`, since a gRPC client may send it to several
 * brokers that all forward it; or `late`, after the client has had its response.
 */
export type LiteArrival = 'once' | 'repeatedly' | 'late'

/** Agena's field in the response for an exclusive group: the broker's offer for the next add. */
export const NEXT_VERSION_FIELD = 'nextVersion'

/** Java: LiteSubscriptionCtlRequestBody. */
export const LiteSubscriptionBody = object({ subscriptionSet: list(LiteSubscriptionChange) })

/** Java: NotifyUnsubscribeLiteRequestHeader. */
export const NotifyUnsubscribeLiteHeader = {
  liteTopic: required('string'),
  consumerGroup: required('string'),
  clientId: required('string'),
  /** The sender's name. RocketMQ has none. */
  bname: optional('string'),
} as const

/** Java: GetBrokerLiteInfoResponseBody. */
export const BrokerLiteInfo = object({
  storeType: optionalMember(text),
  maxLmqNum: int32,
  currentLmqNum: int32,
  liteSubscriptionCount: int32,
  orderInfoCount: int32,
  cqTableSize: int32,
  offsetTableSize: int32,
  eventMapSize: int32,
  topicMeta: textMap(int32),
  groupMeta: textMap(list(text)),
})
export type BrokerLiteInfo = ShapeOf<typeof BrokerLiteInfo>

/** Java: GetParentTopicInfoRequestHeader. */
export const GetParentTopicInfoHeader = { topic: required('string') } as const

/** Java: GetParentTopicInfoResponseBody. */
export const ParentTopicInfo = object({
  topic: optionalMember(text),
  ttl: int32,
  groups: list(text),
  lmqNum: int32,
  liteTopicCount: int32,
})

/** Java: GetLiteTopicInfoRequestHeader. */
export const GetLiteTopicInfoHeader = {
  parentTopic: required('string'),
  liteTopic: required('string'),
} as const

/** Java: GetLiteTopicInfoResponseBody. */
export const LiteTopicInfo = object({
  subscriber: list(object({ clientId: text, group: text })),
  topicOffset: TopicOffset,
  shardingToBroker: boolean,
})

/** Java: GetLiteClientInfoRequestHeader. */
export const GetLiteClientInfoHeader = {
  parentTopic: required('string'),
  group: required('string'),
  clientId: required('string'),
  /** Of the lite topics in the answer. */
  maxCount: required('int32'),
} as const

/** Java: GetLiteClientInfoResponseBody. */
export const LiteClientInfo = object({
  lastAccessTime: int64,
  lastConsumeTime: int64,
  liteTopicCount: int32,
  liteTopicSet: list(text),
})

/** Java: GetLiteGroupInfoRequestHeader. */
export const GetLiteGroupInfoHeader = {
  group: required('string'),
  liteTopic: optional('string'),
  topK: required('int32'),
} as const

const LiteLag = object({ liteTopic: text, lagCount: int64, earliestUnconsumedTimestamp: int64 })
export type LiteLag = ShapeOf<typeof LiteLag>

/** Java: GetLiteGroupInfoResponseBody. */
export const LiteGroupInfo = object({
  earliestUnconsumedTimestamp: int64,
  totalLagCount: int64,
  /** Only when the request names a lite topic. */
  liteTopicOffsetWrapper: optionalMember(OffsetWrapper),
  lagCountTopK: list(LiteLag),
  lagTimestampTopK: list(LiteLag),
})

/** Java: TriggerLiteDispatchRequestHeader. */
export const TriggerLiteDispatchHeader = {
  group: required('string'),
  clientId: optional('string'),
} as const
