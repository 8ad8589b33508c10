import { required } from './header-table.ts'
import type { ExpectedGroup } from './health.ts'
import { boolean, int32, list, object, optional, type ShapeOf, text } from './json-shape.ts'

/**
 * Agena's field with the brokers that a name server has seen: in REGISTER_BROKER and its response,
 * and in the FORGET_MISSING_BROKERS that a name server passes on to its brokers.
 */
export const SEEN_BROKERS = 'seenBrokers'

/** Agena's field in REGISTER_BROKER of a shard, with a {@link ShardSet}. */
export const SHARD_SET = 'shardSet'

export const ShardSet = object({
  /** All shards of the sender's command. The port is 0 if the system chooses it. */
  shards: list(object({ brokerName: text, listenPort: int32 })),
  /** The topics of applications in which the shards differ. */
  disputedTopics: list(text),
})
export type ShardSet = ShapeOf<typeof ShardSet>

/** Agena's field in GET_BROKER_CLUSTER_INFO. The response has {@link IncompleteGroups}. */
export const INCOMPLETE_GROUPS = 'incompleteGroups'

/** The groups that lack their master or an expected slave. */
export const IncompleteGroups = list(
  object({
    brokerName: text,
    /** Undefined for a broker that has never registered. */
    clusterName: optional(text),
    /** Whether it is a shard, and one of its command is registered. */
    hasRunningShard: boolean,
  }),
)

export const ForgetMissingBrokersRequestHeader = { brokerName: required('string') } as const

/** A field in its response, only if the name server has not known the name. */
export const UNKNOWN_BROKER = 'unknownBroker'

/** Reads `NAME`, or `NAME:COUNT` for a master with slaves. Undefined for any other text. */
export function parseExpectedGroup(entry: string): ExpectedGroup | undefined {
  const [, brokerName, count = '1'] = /^([^\s:;,]+)(?::([1-9]\d{0,2}))?$/.exec(entry) ?? []
  return brokerName === undefined ? undefined : { brokerName, count: Number(count) }
}
