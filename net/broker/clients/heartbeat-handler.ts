/** HEART_BEAT, in both versions (ClientManageProcessor.heartBeat, heartBeatV2). */

import { performance } from '../../../engine/base/real-timers.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { HeartbeatData, HeartbeatResponseHeader } from '../../protocol/heartbeat.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { currentSigner } from '../base/connection-state.ts'
import { RemotingChannel } from './client-channel.ts'
import type { ClientMember } from './client-member.ts'
import { type JoinParts, joinGroups } from './join-groups.ts'
import { RepeatedHeartbeats } from './repeated-heartbeats.ts'

export class HeartbeatHandler {
  readonly #parts: JoinParts
  readonly #repeated: RepeatedHeartbeats

  constructor(parts: JoinParts) {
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
    const { clientID: clientId } = data
    const channel = new RemotingChannel(connection)
    const member = { connection, signer, channel, clientId, language, version, seenMs }
    // Clients of version 1 have to send everything each time.
    const isFirstVersion = data.heartbeatFingerprint === 0
    const wantsSubscriptions = joinGroups(this.#parts, member, data) || isFirstVersion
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
}

function accepted(request: RemotingCommand, wantsSubscriptions: boolean): RemotingCommand {
  const extFields = encodeHeaderFields(HeartbeatResponseHeader, {
    IS_SUPPORT_HEART_BEAT_V2: true,
    IS_SUB_CHANGE: wantsSubscriptions,
  })
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}
