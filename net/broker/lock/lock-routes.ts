/** LOCK_BATCH_MQ and UNLOCK_BATCH_MQ (AdminBrokerProcessor.lockBatchMQ, unlockBatchMQ). */
import { performance } from '../../../engine/base/real-timers.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { LockBatchRequestBody, LockBatchResponseBody } from '../../protocol/lock.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { Route } from '../base/routes.ts'
import type { QueueLocks } from './queue-locks.ts'

export function lockRoutes(locks: QueueLocks): readonly Route[] {
  return [
    [RequestCode.LOCK_BATCH_MQ, (request, connection) => lockQueues(locks, request, connection)],
    [RequestCode.UNLOCK_BATCH_MQ, (request) => unlockQueues(locks, request)],
  ]
}

function lockQueues(
  locks: QueueLocks,
  request: RemotingCommand,
  connection: Connection,
): RemotingCommand {
  const { consumerGroup, mqSet, clientId } = decodeBody(LockBatchRequestBody, request.body)
  const lockOKMQSet = locks.lock(consumerGroup, mqSet, clientId, performance.now(), connection)
  const body = encodeBody(LockBatchResponseBody, { lockOKMQSet })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function unlockQueues(locks: QueueLocks, request: RemotingCommand): RemotingCommand {
  const { consumerGroup, mqSet, clientId } = decodeBody(LockBatchRequestBody, request.body)
  locks.unlock(consumerGroup, mqSet, clientId)
  return createResponse(request, ResponseCode.SUCCESS)
}
