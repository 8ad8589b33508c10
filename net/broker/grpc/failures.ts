/** Checks of all operations, and the status of each failure of the broker. */
import { Code, type Status, StatusError } from '../../grpc/protocol/status.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { isSystemTopic } from '../../protocol/system-topics.ts'
import { AccessError } from '../access/access-guard.ts'
import { storeFailure } from '../base/store-failure.ts'
import { isSystemGroup } from '../subscriptions/subscription-groups.ts'
import { flawOfGroupName, flawOfTopicName } from '../topics/topic-validator.ts'

const CODES: ReadonlyMap<number, Code> = new Map([
  [ResponseCode.SYSTEM_BUSY, Code.TOO_MANY_REQUESTS],
  [ResponseCode.POLLING_FULL, Code.TOO_MANY_REQUESTS],
  [ResponseCode.FLOW_CONTROL, Code.TOO_MANY_REQUESTS],
  [ResponseCode.LMQ_QUOTA_EXCEEDED, Code.LITE_TOPIC_QUOTA_EXCEEDED],
  [ResponseCode.LITE_SUBSCRIPTION_QUOTA_EXCEEDED, Code.LITE_SUBSCRIPTION_QUOTA_EXCEEDED],
  [ResponseCode.FLUSH_DISK_TIMEOUT, Code.MASTER_PERSISTENCE_TIMEOUT],
  [ResponseCode.FLUSH_SLAVE_TIMEOUT, Code.SLAVE_PERSISTENCE_TIMEOUT],
  [ResponseCode.SLAVE_NOT_AVAILABLE, Code.HA_NOT_AVAILABLE],
  [ResponseCode.MESSAGE_ILLEGAL, Code.BAD_REQUEST],
  [ResponseCode.INVALID_PARAMETER, Code.BAD_REQUEST],
  [ResponseCode.ILLEGAL_OPERATION, Code.BAD_REQUEST],
  [ResponseCode.NO_PERMISSION, Code.FORBIDDEN],
  [ResponseCode.TOPIC_NOT_EXIST, Code.TOPIC_NOT_FOUND],
  [ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, Code.CONSUMER_GROUP_NOT_FOUND],
  [ResponseCode.SUBSCRIPTION_PARSE_FAILED, Code.ILLEGAL_FILTER_EXPRESSION],
])
/** Messages quote names from the request, which may be of any length. */
const MESSAGE_CHARS_MAX = 1024

export function statusOf(error: unknown): Status {
  const { code, message } = fullStatusOf(error)
  return { code, message: message.slice(0, MESSAGE_CHARS_MAX) }
}

function fullStatusOf(error: unknown): Status {
  if (error instanceof StatusError) return error.status
  if (error instanceof AccessError) return { code: Code.UNAUTHORIZED, message: error.message }
  const { responseCode, message } = storeFailure(error)
  return { code: CODES.get(responseCode) ?? Code.INTERNAL_SERVER_ERROR, message }
}

/** @throws {StatusError} ILLEGAL_TOPIC */
export function checkTopic(topic: string): void {
  const flaw = isSystemTopic(topic) ? `${topic} is a system topic` : flawOfTopicName(topic)
  if (flaw !== undefined) throw new StatusError(Code.ILLEGAL_TOPIC, flaw)
}

/** @throws {StatusError} ILLEGAL_CONSUMER_GROUP */
export function checkGroup(group: string): void {
  const flaw = isSystemGroup(group) ? `${group} is a system group` : flawOfGroupName(group)
  if (flaw !== undefined) throw new StatusError(Code.ILLEGAL_CONSUMER_GROUP, flaw)
}

export function topicNotFound(topic: string): StatusError {
  return new StatusError(Code.TOPIC_NOT_FOUND, `topic ${topic} does not exist`)
}

export function notLeading(code: Code = Code.HA_NOT_AVAILABLE): StatusError {
  return new StatusError(code, 'this broker is not the master: the next route names that')
}
