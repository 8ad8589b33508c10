/**
 * GET_CONSUMER_RUNNING_INFO for a gRPC consumer. Its protocol has no such report, so the broker
 * tells what it knows. The consumer pops, and so has no queues of its own.
 */
import { systemClock } from '../../../engine/base/real-timers.ts'
import type { GrpcPeer } from '../../grpc/grpc-peer.ts'
import type { Membership } from '../../grpc/operations.ts'
import { type ConsumerRunningInfo, GRPC_PROPERTY } from '../../protocol/consumer-running-info.ts'
import type { ConsumerData } from '../../protocol/heartbeat.ts'
import type { GatewayParts } from './gateway-parts.ts'

/** The others send a placeholder, or no response. */
const LANGUAGES_WITH_STACKS: readonly string[] = ['JAVA', 'GO']

/** When each peer has first joined, in ms since 1970. */
const joinTimes = new WeakMap<GrpcPeer, number>()

export function listedTypeOf({ isPush }: Membership): string {
  return isPush ? 'CONSUME_PASSIVELY' : 'CONSUME_ACTIVELY'
}

/** Call it at each registration. @returns the `runningInfo` of the consumer's channel */
export function runningInfoOf(
  { clients, groups }: Pick<GatewayParts, 'clients' | 'groups'>,
  peer: GrpcPeer,
  membership: Membership,
  { groupName, subscriptionDataSet }: ConsumerData,
): (withStacks: boolean) => Promise<ConsumerRunningInfo> {
  if (!joinTimes.has(peer)) joinTimes.set(peer, systemClock())
  const { isLite, language, subscribedMs, version = '' } = membership
  return async (withStacks) => {
    const isOrderly = isLite || groups.get(groupName)?.consumeMessageOrderly === true
    // A member without a stream has sent no subscriptions, and consumes with those of its group.
    const ofGroup = clients.consumerGroup(groupName)?.subscriptions.values() ?? []
    return {
      properties: new Map([
        ['PROP_CLIENT_VERSION', version],
        ['PROP_CONSUMEORDERLY', String(isOrderly)],
        ['PROP_CONSUMER_START_TIMESTAMP', String(joinTimes.get(peer))],
        ['PROP_CONSUME_TYPE', listedTypeOf(membership)],
        ['consumerGroup', groupName],
        [GRPC_PROPERTY, language],
      ]),
      subscriptionSet: subscribedMs === undefined ? [...ofGroup] : subscriptionDataSet,
      mqTable: [],
      mqPopTable: [],
      statusTable: new Map(),
      userConsumerInfo: new Map(),
      jstack: withStacks ? await stacksOf(peer, language) : undefined,
    }
  }
}

/** The rest of the report is of use without them, so a failure is only described. */
async function stacksOf({ listener }: GrpcPeer, language: string): Promise<string> {
  if (!LANGUAGES_WITH_STACKS.includes(language)) {
    return `No thread dump: the gRPC client for ${language} has none.`
  }
  if (listener.onStacks === undefined) {
    return 'No thread dump: the client has no telemetry stream to this broker.'
  }
  return (await listener.onStacks()) ?? 'No thread dump: the client has sent none in time.'
}
