/**
 * The layout of a topic with message groups, as brokers save it and tell it to each other.
 * `group-homes.ts` has its rules. RocketMQ has none of this.
 */
import { optional as optionalField, required } from './header-table.ts'
import {
  boolean,
  int32,
  int64,
  type JsonShape,
  list,
  object,
  optional,
  type ShapeOf,
  text,
  textMap,
  withDefault,
} from './json-shape.ts'

const PLACE = { host: text, port: int32, brokerPort: int32, advertised: list(text) }

/** A broker that has the topic. */
export const Member = object({
  /** For the remoting protocol. */
  address: text,
  /** Whether it is a shard of the same command as the layout's owner. */
  isShard: boolean,
  queues: object({
    name: text,
    ...PLACE,
    replicas: list(object(PLACE)),
    readQueueCount: int32,
    writeQueueCount: int32,
    type: optional(text),
    routesGroups: boolean,
  }),
  /** When it was seen like this, in milliseconds since 1970. */
  seenMs: withDefault(int64, 0),
  /** The address of the broker that saw it. */
  seenBy: optional(text),
})
export type Member = ShapeOf<typeof Member>

export interface TopicLayout {
  /** Whether message groups have been placed by it. */
  readonly isComplete: boolean
  /** All but the layout's owner, by name. */
  readonly brokers: ReadonlyMap<string, Member>
  /** When each former member left, so that an older layout does not bring it back. */
  readonly leftMs: ReadonlyMap<string, number>
}

const SavedLayout = object({
  isComplete: boolean,
  brokers: textMap(Member),
  /** Release 0.6.0 saves and sends the brokers without a gRPC port here. */
  withoutGrpc: textMap(Member),
  leftMs: textMap(int64),
})

export const TopicLayout: JsonShape<TopicLayout> = {
  read: (value, path) => {
    const { brokers, withoutGrpc, ...rest } = SavedLayout.read(value, path)
    return { ...rest, brokers: new Map([...brokers, ...withoutGrpc]) }
  },
  write: ({ isComplete, brokers, leftMs }) =>
    SavedLayout.write({
      isComplete,
      brokers: new Map(brokers),
      withoutGrpc: new Map(),
      leftMs: new Map(leftMs),
    }),
}

/** What a broker tells another one of its layout. */
export const LayoutReport = object({
  /** Without the members that the other broker asks itself. */
  layout: TopicLayout,
  /** The names of all members. */
  members: list(text),
})
export type LayoutReport = ShapeOf<typeof LayoutReport>

/** Agena's field in GET_BROKER_CLUSTER_INFO. The response has {@link Departures}. */
export const DEPARTURES = 'departures'

export const Departures = object({
  /** For how long each broker has had no master, if this name server saw that one leave. */
  absentMs: textMap(int64),
  /** Removed by an operator, and without a master since. */
  forgotten: list(text),
})
export type Departures = ShapeOf<typeof Departures>

/** GET_GROUP_HOMES. The response has {@link GroupHomes}. */
export const GetGroupHomesRequestHeader = {
  topic: required('string'),
  /**
   * For sharding keys, the brokers of the sender's route, separated by `;`. The response is then
   * exact only for the others, which needs no look-up while all brokers run.
   */
  routed: optionalField('string'),
} as const

/** The brokers of a topic, also those that are down, by name. None for an unknown topic. */
export const GroupHomes = object({
  brokers: list(object({ name: text, writeQueueCount: int32 })),
  /** Set if nobody could subscribe to a lite topic under this topic. */
  lacksLiteTopics: optional(boolean),
})
export type GroupHomes = ShapeOf<typeof GroupHomes>
