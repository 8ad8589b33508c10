import { PropertyName } from '../../../engine/format/message-const.ts'
import type { ReceivedMessage } from '../../client/admin/index.ts'
import { originTopicOf } from '../../protocol/dead-letters.ts'
import {
  DEAD_LETTER_PREFIX,
  isNotAllowedSendTopic,
  RETRY_PREFIX,
} from '../../protocol/system-topics.ts'
import { shellWord } from '../text/shell-word.ts'

/** A longer command is no help. */
const TEXT_MAX = 2_000
/** Clients and brokers set these, for one message alone. */
const SYSTEM_NAMES: ReadonlySet<string> = new Set(Object.values(PropertyName))
const { INNER_MULTI_DISPATCH, LITE_TOPIC, PRIORITY, SHARDING_KEY, TAGS } = PropertyName
const { REAL_TOPIC } = PropertyName

/** The command that sends a message with this content now; null if there is none. */
export function produceCommand(
  nameServers: readonly string[],
  { keys, properties, topic }: Pick<ReceivedMessage, 'keys' | 'properties' | 'topic'>,
  body: string,
): string | null {
  const isLite = properties.has(LITE_TOPIC)
  const own = [...properties].filter(([name]) => {
    // A producer names its light queues itself, and the broker that of a lite topic.
    return !SYSTEM_NAMES.has(name) || (name === INNER_MULTI_DISPATCH && !isLite)
  })
  if (body.length > TEXT_MAX || own.some(([name]) => name.includes('='))) return null
  const flag = (word: string, name: string): string[] => {
    const value = properties.get(name)
    return value === undefined ? [] : [word, value]
  }
  const words = [
    ...['-n', nameServers.join(';'), '-t', originOf(topic, properties)],
    ...keys.flatMap((key) => ['--key', key]),
    ...flag('--tags', TAGS),
    ...(isLite ? flag('--lite-topic', LITE_TOPIC) : flag('--sharding-key', SHARDING_KEY)),
    ...flag('--priority', PRIORITY),
    ...own.flatMap(([name, value]) => ['--property', `${name}=${value}`]),
  ]
  return `printf %s ${shellWord(body)} | agena produce ${words.map(shellWord).join(' ')} --file -`
}

/** The topic that its producer named, for a message that waits or has failed. */
function originOf(topic: string, properties: ReadonlyMap<string, string>): string {
  const target = isNotAllowedSendTopic(topic) ? (properties.get(REAL_TOPIC) ?? topic) : topic
  const hasFailed = target.startsWith(RETRY_PREFIX) || target.startsWith(DEAD_LETTER_PREFIX)
  return hasFailed ? originTopicOf(target, properties) : target
}
