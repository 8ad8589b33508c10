/** Registers gRPC clients like all others, so that admin tools and transaction checks find them. */

import { performance } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { flawOfLiteTopic } from '../../../engine/format/light-names.ts'
import type { GroupSettings, Membership } from '../../grpc/operations.ts'
import { transactionIdOf } from '../../grpc/protocol/broker-names.ts'
import { Code, liteUnsupported, StatusError } from '../../grpc/protocol/status.ts'
import {
  type ConsumerData,
  EXPRESSION_TYPE_SQL92,
  EXPRESSION_TYPE_TAG,
} from '../../protocol/heartbeat.ts'
import type { LiteArrival, LiteSubscriptionChange } from '../../protocol/lite-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { GroupRetryPolicy } from '../../protocol/subscription-group.ts'
import { REMOTING_VERSION } from '../../remoting/remoting-command.ts'
import { AccessError } from '../access/access-guard.ts'
import { currentSigner } from '../base/connection-state.ts'
import { needsToConsume } from '../base/permissions.ts'
import type { ClientChannel } from '../clients/client-channel.ts'
import { joinGroups } from '../clients/join-groups.ts'
import { tagsIn } from '../filter/filter-expression.ts'
import { checkBinding } from '../lite/lite-consumers.ts'
import { isBroadcastGroup, liteRulesOf } from '../subscriptions/group-attributes.ts'
import { consumeDirectly } from './direct-consumption.ts'
import { checkGroup, checkTopic, notLeading } from './failures.ts'
import { type GatewayParts, isLiteGroup } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'
import { listedTypeOf, runningInfoOf } from './running-info.ts'

/** The defaults of Java's CustomizedRetryPolicy and ExponentialRetryPolicy. */
const STEPS_MS = [
  1, 5, 10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1200, 1800, 3600, 7200,
].map((seconds) => seconds * SECOND_MS)
const EXPONENTIAL = { initial: 5000, max: 7_200_000, multiplier: 2 }
const EXPONENTIAL_STEP_COUNT = 32
const INT32_MAX = 0x7fff_ffff

export function join(
  parts: GatewayParts,
  caller: GrpcCaller,
  membership: Membership,
): GroupSettings | undefined {
  const { clientId, group, language, producedTopics } = membership
  const topics = admit(caller, membership)
  if (group !== undefined) checkKind(parts, membership, group)
  const { connection } = caller
  const consumer = group === undefined ? undefined : consumerDataOf(group, membership)
  const channel: ClientChannel = {
    remoting: undefined,
    listedType: listedTypeOf(membership),
    runningInfo: consumer && runningInfoOf(parts, connection, membership, consumer),
    consume: (record) => consumeDirectly(connection.listener, membership, record),
    onRevoked: (rejection) => void connection.destroy(new AccessError(rejection)),
    checkTransaction: ({ offsetMessageId, record, topic }) => {
      const transactionId = transactionIdOf(offsetMessageId, parts.config.brokerName)
      connection.listener.onCheck?.({ transactionId, record, topic, attempt: 1 })
    },
  }
  const client = { clientId, language, version: REMOTING_VERSION, seenMs: performance.now() }
  const member = { ...client, connection, channel, signer: currentSigner(connection) }
  joinGroups(parts, member, {
    consumerDataSet: consumer === undefined ? [] : [consumer],
    producerDataSet: producedTopics.map((groupName) => ({ groupName })),
    heartbeatFingerprint: 0,
    withoutSub: membership.subscribedMs === undefined,
  })
  if (group === undefined) return undefined
  if (!membership.isLite) parts.pops()?.join(group, topics, clientId)
  const config = parts.groups.existing(group)
  const { consumeMessageOrderly, groupRetryPolicy, retryMaxTimes } = config
  return {
    liteQuota: membership.isLite ? liteRulesOf(config).quota : undefined,
    isBroadcast: !membership.isLite && isBroadcastGroup(config),
    isFifo: consumeMessageOrderly,
    attemptsMax: Math.min(Math.max(0, retryMaxTimes) + 1, INT32_MAX),
    backoffMs: backoffOf(groupRetryPolicy),
  }
}

export function announce(parts: GatewayParts, caller: GrpcCaller, membership: Membership): void {
  const { clientId, group = '' } = membership
  parts.pops()?.join(group, admit(caller, membership), clientId, true)
}

export async function subscribeLite(
  parts: GatewayParts,
  caller: GrpcCaller,
  change: LiteSubscriptionChange,
  onEvicted: (liteTopic: string) => void,
  arrival: LiteArrival,
): Promise<number | undefined> {
  const { group, topic } = change
  if (!parts.config.enableLmq) throw liteUnsupported()
  checkTopic(topic)
  checkGroup(group)
  caller.authorize(RequestCode.LITE_SUBSCRIPTION_CTL, needsToConsume(group, [topic]))
  for (const liteTopic of change.liteTopicSet) {
    const flaw = flawOfLiteTopic(liteTopic)
    if (flaw !== undefined) throw new StatusError(Code.ILLEGAL_LITE_TOPIC, flaw)
  }
  const lite = parts.lite()
  if (lite === undefined) throw notLeading()
  return lite.change(change, onEvicted, arrival)
}

/** A consumer of the wrong kind for its group would wait without an error. */
function checkKind(parts: GatewayParts, membership: Membership, group: string): void {
  if (membership.isLite) {
    if (!parts.config.enableLmq) throw liteUnsupported()
    for (const { topic } of membership.subscriptions) {
      // Topic and group may exist only on the brokers to which this one forwards.
      if (parts.topics.find(topic) !== undefined) checkBinding(parts, group, topic)
    }
  } else if (isLiteGroup(parts, group) && membership.subscribedMs !== undefined) {
    const message = `group ${group} has the attribute lite.bind.topic: use a lite consumer`
    throw new StatusError(Code.ILLEGAL_CONSUMER_GROUP, message)
  }
}

/** @returns the topics that the client consumes */
function admit(caller: GrpcCaller, { group, producedTopics, subscriptions }: Membership): string[] {
  for (const topic of [...producedTopics, ...subscriptions.map((one) => one.topic)]) {
    checkTopic(topic)
  }
  if (group !== undefined) checkGroup(group)
  const topics = subscriptions.map(({ topic }) => topic)
  caller.authorize(RequestCode.HEART_BEAT, group === undefined ? [] : needsToConsume(group, topics))
  return topics
}

export function checkMember(caller: GrpcCaller, group: string): void {
  caller.authorize(RequestCode.UNREGISTER_CLIENT, group === '' ? [] : needsToConsume(group, []))
}

function consumerDataOf(groupName: string, membership: Membership): ConsumerData {
  const subscriptionDataSet = membership.subscriptions.map(({ topic, isSql, expression }) => {
    const tagsSet = isSql ? [] : tagsIn(expression)
    return {
      topic,
      expressionType: isSql ? EXPRESSION_TYPE_SQL92 : EXPRESSION_TYPE_TAG,
      subString: expression,
      tagsSet,
      codeSet: tagsSet.map((tag) => javaHash(tag)),
      subVersion: membership.subscribedMs ?? 0,
      classFilterMode: false,
    }
  })
  return {
    groupName,
    subscriptionDataSet,
    consumeType: 'CONSUME_POP',
    consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
    messageModel: 'CLUSTERING',
    unitMode: false,
  }
}

function backoffOf(policy: GroupRetryPolicy): readonly number[] {
  if (policy.type !== 'EXPONENTIAL') {
    const next = policy.customizedRetryPolicy?.next ?? []
    return next.length > 0 ? next : STEPS_MS
  }
  const { initial, max, multiplier } = policy.exponentialRetryPolicy ?? EXPONENTIAL
  const stepOf = (_: unknown, at: number): number => Math.min(max, initial * multiplier ** at)
  return Array.from({ length: EXPONENTIAL_STEP_COUNT }, stepOf)
}
