/** Recalls of scheduled messages. */
import { GrpcPeer } from '../../grpc/grpc-peer.ts'
import type { Recall } from '../../grpc/operations.ts'
import { Code } from '../../grpc/protocol/status.ts'
import {
  ForwardGrpcRecallRequestHeader,
  ForwardGrpcRecallResponseHeader,
} from '../../protocol/grpc-port.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { needToSend } from '../base/permissions.ts'
import { checkTopic, notLeading, statusOf } from './failures.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { GrpcCaller } from './grpc-caller.ts'

/** @returns the id of the message */
export function recall(
  parts: GatewayParts,
  caller: GrpcCaller,
  { topic, recallHandle }: Recall,
): Promise<string> {
  checkTopic(topic)
  caller.authorize(RequestCode.RECALL_MESSAGE, [needToSend(topic)])
  if (!parts.isLeading()) throw notLeading()
  return parts.recall({ topic, recallHandle, producerGroup: topic }, caller.connection)
}

/** Handles FORWARD_GRPC_RECALL, which only earlier releases send. */
export async function recallForwarded(
  parts: GatewayParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const header = decodeHeader(ForwardGrpcRecallRequestHeader, request.extFields)
  const { user = '', signedText = '', signature = '' } = header
  const peer = new GrpcPeer(header, { onClosed: () => undefined })
  const caller = new GrpcCaller(parts.guard, peer, { user, signedText, signature })
  const respond = (status: Code, text: string) => {
    const extFields = encodeHeaderFields(ForwardGrpcRecallResponseHeader, { status, text })
    return createResponse(request, ResponseCode.SUCCESS, { extFields })
  }
  try {
    return respond(Code.OK, await recall(parts, caller, header))
  } catch (error) {
    const { code, message } = statusOf(error)
    return respond(code, message)
  }
}
