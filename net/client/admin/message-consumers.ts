/** Finds out which groups have consumed a message. RocketMQ: `messageTrackDetail`. */
import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import { inParallel } from '../instance/in-parallel.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { committedOffsetOf, type GroupAdmin } from './groups.ts'

/**
 * Whether a group has consumed a message (Java: TrackType). Brokers know it only of groups with
 * connected consumers.
 */
export type ConsumptionState =
  | 'CONSUMED'
  /** The offset is past the message, whose tag the group does not subscribe to. */
  | 'CONSUMED_BUT_FILTERED'
  | 'NOT_CONSUME_YET'
  /** The consumers pull as they like, and commit no offset that says so. */
  | 'PULL'
  /** Each consumer gets all messages, and keeps its own offsets. */
  | 'CONSUME_BROADCASTING'
  /** No consumer is connected. */
  | 'NOT_ONLINE'
  /** The brokers did not tell. */
  | 'UNKNOWN'

/** A group that consumes the topic of a message, and whether it has consumed the message. */
export interface MessageConsumption {
  readonly group: string
  readonly state: ConsumptionState
  /** Why the state is unknown. */
  readonly failure?: ClientError | undefined
}

const ALL_TAGS = '*'

/** Asks for each of the groups `names` whether it has consumed the message. */
export function consumptionsOf(
  groups: GroupAdmin,
  names: readonly string[],
  message: ReceivedMessage,
): Promise<readonly MessageConsumption[]> {
  return inParallel(names.toSorted(), async (group) => {
    try {
      return { group, state: await stateOf(groups, group, message) }
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      return { group, state: 'UNKNOWN', failure: error }
    }
  })
}

async function stateOf(
  groups: GroupAdmin,
  group: string,
  message: ReceivedMessage,
): Promise<ConsumptionState> {
  const connection = await groups.connections(group)
  if (connection === undefined) return 'NOT_ONLINE'
  const { brokerName, queueId, topic } = message.queue
  const { queues } = await groups.progress(group, topic)
  const isPopped = queues.some(({ pop }) => pop !== undefined)
  if (connection.consumeType === 'CONSUME_ACTIVELY' && !isPopped) return 'PULL'
  if (queues.length === 0 && connection.messageModel === 'BROADCASTING') {
    return 'CONSUME_BROADCASTING'
  }
  const isConsumed = queues.some((queue) => {
    const isSame = queue.topic === topic && queue.brokerName === brokerName
    return isSame && queue.queueId === queueId && committedOffsetOf(queue) > message.queueOffset
  })
  if (!isConsumed) return 'NOT_CONSUME_YET'
  const subscription = connection.subscriptionTable.get(topic)
  return hasWantedTag(subscription, message) ? 'CONSUMED' : 'CONSUMED_BUT_FILTERED'
}

export function hasWantedTag(
  subscription: SubscriptionData | undefined,
  message: ReceivedMessage,
): boolean {
  const tags = subscription?.tagsSet ?? []
  return tags.length === 0 || tags.includes(ALL_TAGS) || tags.includes(message.tags ?? '')
}
