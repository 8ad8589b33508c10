/** HEART_BEAT, in both versions (ClientManageProcessor.heartBeat, heartBeatV2). */

import { encodeHeaderFields } from '../../protocol/header-table.ts'
import {
  type ConsumerData,
  HeartbeatData,
  HeartbeatResponseHeader,
} from '../../protocol/heartbeat.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { currentSigner } from '../base/connection-state.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { ClientMember } from './client-member.ts'
import type { ClientRegistry } from './client-registry.ts'
import { RepeatedHeartbeats } from './repeated-heartbeats.ts'

export interface HeartbeatParts {
  readonly clients: ClientRegistry
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
}

export class HeartbeatHandler {
  readonly #parts: HeartbeatParts
  readonly #repeated: RepeatedHeartbeats

  constructor(parts: HeartbeatParts) {
    this.#parts = parts
    const { clients, groups, topics } = parts
    this.#repeated = new RepeatedHeartbeats(
      () => clients.version + groups.dataVersion.counter + topics.dataVersion.counter,
    )
  }

  handle(request: RemotingCommand, connection: Connection): RemotingCommand {
    if (this.#repeated.renew(connection, request.body)) return accepted(request, true)
    const data = decodeBody(HeartbeatData, request.body)
    const { language, version } = request
    const seenMs = performance.now()
    const signer = currentSigner(connection)
    const member = { connection, signer, clientId: data.clientID, language, version, seenMs }
    // Clients of version 1 have to send everything each time.
    const isFirstVersion = data.heartbeatFingerprint === 0
    let wantsSubscriptions = isFirstVersion
    for (const consumer of data.consumerDataSet) {
      if (this.#acceptConsumer(member, consumer, data)) wantsSubscriptions = true
    }
    for (const { groupName } of data.producerDataSet) {
      this.#parts.clients.registerProducer(groupName, member)
    }
    if (isFirstVersion && this.#isInAllGroups(member, data)) {
      this.#repeated.keep(member, request.body)
    }
    return accepted(request, wantsSubscriptions)
  }

  /** False when one of its groups may not be created now. */
  #isInAllGroups({ connection }: ClientMember, { consumerDataSet }: HeartbeatData): boolean {
    const { clients } = this.#parts
    return consumerDataSet.every(({ groupName }) => {
      return clients.consumerGroup(groupName)?.has(connection) === true
    })
  }

  /** @returns true when the client has to send its subscriptions with its next heartbeat */
  #acceptConsumer(member: ClientMember, consumer: ConsumerData, data: HeartbeatData): boolean {
    const { clients, topics, groups } = this.#parts
    const config = groups.find(consumer.groupName)
    // A group that may not be created is left out. Its pulls get the reason.
    if (config === undefined) return false
    topics.createRetryTopic(consumer.groupName, config.retryQueueNums, consumer.unitMode)

    const known = clients.consumerGroup(consumer.groupName)?.fingerprint
    const subscriptions = data.withoutSub ? undefined : consumer.subscriptionDataSet
    clients.registerConsumer(member, consumer, subscriptions)
    const group = clients.consumerGroup(consumer.groupName)
    if (group !== undefined && !data.withoutSub) group.fingerprint = data.heartbeatFingerprint
    // After a restart the broker does not have subscriptions that the client thinks it has.
    // RocketMQ's own broker never asks for them again.
    if (known === undefined) return data.withoutSub
    return known !== data.heartbeatFingerprint
  }
}

function accepted(request: RemotingCommand, wantsSubscriptions: boolean): RemotingCommand {
  const extFields = encodeHeaderFields(HeartbeatResponseHeader, {
    IS_SUPPORT_HEART_BEAT_V2: true,
    IS_SUB_CHANGE: wantsSubscriptions,
  })
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}
