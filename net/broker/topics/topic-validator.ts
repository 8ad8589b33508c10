/** Checks the names of topics and groups (TopicValidator). */
import { ResponseCode } from '../../protocol/response-code.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../protocol/system-topics.ts'
import { BrokerError } from '../base/broker-error.ts'

const TOPIC_LENGTH_MAX = 127
const RETRY_TOPIC_LENGTH_MAX = 255
const GROUP_LENGTH_MAX = 120
const NAME_PATTERN = /^[%|a-zA-Z0-9_-]+$/

/** @throws {BrokerError} INVALID_PARAMETER saying what is wrong with the name. */
export function validateTopicName(topic: string): void {
  const flaw = flawOfTopicName(topic)
  if (flaw !== undefined) throw new BrokerError(ResponseCode.INVALID_PARAMETER, flaw)
}

/** @throws {BrokerError} INVALID_PARAMETER saying what is wrong with the name. */
export function validateGroupName(group: string): void {
  const flaw = flawOfGroupName(group)
  if (flaw !== undefined) throw new BrokerError(ResponseCode.INVALID_PARAMETER, flaw)
}

/** Describes what is wrong with a name; undefined when it is valid. */
export function flawOfGroupName(group: string): string | undefined {
  const flaw = flawOfName('group', group)
  if (flaw !== undefined || group.length <= GROUP_LENGTH_MAX) return flaw
  return `The specified group: ${group}, is longer than group max length: ${GROUP_LENGTH_MAX}`
}

/** Like {@link flawOfGroupName}. */
export function flawOfTopicName(topic: string): string | undefined {
  return flawOfName('topic', topic) ?? flawOfTopicLength(topic)
}

function flawOfName(kind: 'topic' | 'group', name: string): string | undefined {
  if (name.trim() === '') return `The specified ${kind} is blank.`
  if (NAME_PATTERN.test(name)) return undefined
  const allowed = 'contains illegal characters, allowing only ^[%|a-zA-Z0-9_-]+$'
  return `The specified ${kind}: ${name}, ${allowed}`
}

function flawOfTopicLength(topic: string): string | undefined {
  if (topic.startsWith(RETRY_PREFIX) || topic.startsWith(DEAD_LETTER_PREFIX)) {
    if (topic.length <= RETRY_TOPIC_LENGTH_MAX) return undefined
    const which = `The specified topic is DLQ or Retry topic: ${topic}`
    return `${which}, and it's longer than topic max length: ${RETRY_TOPIC_LENGTH_MAX}`
  }
  if (topic.length <= TOPIC_LENGTH_MAX) return undefined
  return `The specified topic: ${topic}, is longer than topic max length: ${TOPIC_LENGTH_MAX}`
}
