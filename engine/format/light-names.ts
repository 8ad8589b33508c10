/**
 * The names of RocketMQ's light queues (MixAll.isLmq, LiteUtil):
 *
 *     %LMQ%Home%door%    any topic can feed it
 *     %LMQ%$Chats$ann    the lite topic `ann`: only its parent `Chats` can feed it
 */

/** Also of consumer groups that need no creation. */
export const LIGHT_PREFIX = '%LMQ%'
/** Agena's own: holds the offsets of groups in light queues, and the releases of names. */
export const LIGHT_JOURNAL_TOPIC = 'rmq_sys_agena_light'
const LITE_PREFIX = `${LIGHT_PREFIX}$`
export const LITE_TOPIC_LENGTH_MAX = 64
const LITE_TOPIC = /^[\w-]+$/
const LIGHT_NAME_BYTES_MAX = 1024
/** Separators of names, of properties and of RocketMQ's folders. */
const NOT_IN_LIGHT_NAME = /[,/\p{Cc}]/u
const TOPIC_OF_COPIES = /^(%RETRY%|%DLQ%|rmq_sys_|SCHEDULE_TOPIC_XXXX$)/

export interface LiteName {
  readonly parent: string
  readonly liteTopic: string
}

export function isLightName(name: string): boolean {
  return name.startsWith(LIGHT_PREFIX)
}

/** The light queue of a lite topic. */
export function lightNameOf(parent: string, liteTopic: string): string {
  return `${LITE_PREFIX}${parent}$${liteTopic}`
}

/** The reverse of {@link lightNameOf}; undefined for any other name. */
export function liteTopicOf(name: string): LiteName | undefined {
  const end = name.startsWith(LITE_PREFIX) ? name.indexOf('$', LITE_PREFIX.length) : -1
  if (end < 0) return undefined
  return { parent: name.slice(LITE_PREFIX.length, end), liteTopic: name.slice(end + 1) }
}

/**
 * The name under which statistics, rate limits and losses count a light queue or group, since there
 * may be millions: the parent of a lite topic, and otherwise the prefix. Other names stay.
 */
export function countedNameOf(name: string): string {
  return isLightName(name) ? (liteTopicOf(name)?.parent ?? LIGHT_PREFIX) : name
}

/** Retries, dead letters and waiting messages enter no light queue (MixAll.topicAllowsLMQ). */
export function feedsLightQueues(topic: string): boolean {
  return !TOPIC_OF_COPIES.test(topic)
}

/** RocketMQ also dispatches half messages, so its consumers get those that are rolled back. */
export function hasHalfMessages(topic: string): boolean {
  return topic === 'RMQ_SYS_TRANS_HALF_TOPIC' || topic === 'TRANS_CHECK_MAX_TIME_TOPIC'
}

/** Describes what is wrong with the name of a lite topic; undefined when it is valid. */
export function flawOfLiteTopic(name: string): string | undefined {
  if (name.length > LITE_TOPIC_LENGTH_MAX) {
    return `the name of a lite topic has at most ${LITE_TOPIC_LENGTH_MAX} characters`
  }
  if (LITE_TOPIC.test(name)) return undefined
  return `the lite topic ${JSON.stringify(name)} is illegal: use letters, digits, _ and -`
}

/** Like {@link flawOfLiteTopic}, for the full name of a light queue or group. */
export function flawOfLightName(name: string): string | undefined {
  if (Buffer.byteLength(name) > LIGHT_NAME_BYTES_MAX) {
    return `a ${LIGHT_PREFIX} name has at most ${LIGHT_NAME_BYTES_MAX} bytes`
  }
  if (isLightName(name) && name !== LIGHT_PREFIX && !NOT_IN_LIGHT_NAME.test(name)) return undefined
  const rule = `${LIGHT_PREFIX} and a name without commas, slashes and control characters`
  return `the name ${JSON.stringify(name)} is illegal: use ${rule}`
}
