/** Recalls of scheduled messages. */
import type { Recall } from '../../grpc/operations.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { needToSend } from '../base/permissions.ts'
import { checkTopic, notLeading } from './failures.ts'
import type { GatewayParts } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'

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
