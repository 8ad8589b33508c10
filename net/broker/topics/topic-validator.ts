/** Checks the names of topics and groups (TopicValidator). */
import { ResponseCode } from '../../protocol/response-code.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../protocol/system-topics.ts'
import { BrokerError } from '../base/broker-error.ts'

const TOPIC_LENGTH_MAX = 127
export const RETRY_TOPIC_LENGTH_MAX = 255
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
  return `the group name ${group} is longer than ${GROUP_LENGTH_MAX} characters`
}

/** Like {@link flawOfGroupName}. */
export function flawOfTopicName(topic: string): string | undefined {
  return flawOfName('topic', topic) ?? flawOfTopicLength(topic)
}

function flawOfName(kind: 'topic' | 'group', name: string): string | undefined {
  if (name.trim() === '') return `the ${kind} name is empty`
  if (NAME_PATTERN.test(name)) return undefined
  return `the ${kind} name ${name} has illegal characters: use letters, digits, %, |, _ and -`
}

function flawOfTopicLength(topic: string): string | undefined {
  const isOfGroup = topic.startsWith(RETRY_PREFIX) || topic.startsWith(DEAD_LETTER_PREFIX)
  const lengthMax = isOfGroup ? RETRY_TOPIC_LENGTH_MAX : TOPIC_LENGTH_MAX
  if (topic.length <= lengthMax) return undefined
  return `the topic name ${topic} is longer than ${lengthMax} characters`
}
