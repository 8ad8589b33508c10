/** Turns the lines of `consume --json` and `store export` into messages for `produce`. */
import type { Readable } from 'node:stream'
import { failureAt } from '../../../engine/base/errors.ts'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { Message, MessageQueue } from '../../client/index.ts'
import { withSystemProperties } from '../../client/producer/system-properties.ts'
import {
  MOVE_PROPERTY,
  NO_RETRIES_PROPERTY,
  RESENT_FOR_PROPERTY,
} from '../../protocol/dead-letters.ts'
import { ABANDONED_PROPERTY, ORIGIN_TIME_PROPERTY } from '../../protocol/pop/retry-topics.ts'
import type { Outgoing } from '../produce-messages.ts'
import { printNote } from '../terminal.ts'
import { jsonLines } from './import-messages.ts'
import { type ImportedMessage, lineMembers, messageIn, optionalText } from './imported-message.ts'

/** Where the messages go. */
export interface ResendTarget {
  readonly topic: string
  /** Added to each message. */
  readonly properties: Readonly<Record<string, string>>
  readonly fetchQueues: () => Promise<readonly MessageQueue[]>
}

interface SourceQueue {
  readonly brokerName: string | undefined
  readonly shard: number | undefined
  readonly queueId: number
}

/** Properties of the first delivery. They would delay the copy, hold it back or divert it. */
const LEFT_OUT: ReadonlySet<string> = new Set<string>([
  ...Object.values(PropertyName),
  ABANDONED_PROPERTY,
  ORIGIN_TIME_PROPERTY,
  MOVE_PROPERTY,
  NO_RETRIES_PROPERTY,
  RESENT_FOR_PROPERTY,
]).difference(
  new Set([PropertyName.SHARDING_KEY, PropertyName.TRACE_CONTEXT, PropertyName.BUYER_ID]),
)

/** @throws {AgenaError} `TRANSFER_LINE_INVALID` with the line's number, and as `fetchQueues` */
export async function* resentMessages(
  input: Readable,
  target: ResendTarget,
): AsyncGenerator<Outgoing, void, undefined> {
  // Asked once: a route that changes must not move a queue half-way.
  let queues: readonly MessageQueue[] | undefined
  /** The first source of each queue. */
  const orders = new Map<MessageQueue, string>()
  const said = new Set<string>()
  const warn = (text: string): void => {
    if (!said.has(text)) printNote(`warning: ${text}`)
    said.add(text)
  }
  const noteUnsent = (name: string): void => warn(`the member ${name} is not sent`)
  for await (const { number, text } of jsonLines(input)) {
    const place = { number, name: `line ${number}` }
    try {
      const members = lineMembers(text)
      const read = messageIn(members, target.topic, noteUnsent, 'broker')
      if (read.stream !== undefined) noteUnsent('stream')
      const message = messageOf(read, optionalText(members, 'liteTopic'), target)
      if (message.liteTopic !== undefined || (members['queueId'] ?? undefined) === undefined) {
        yield { place, message, options: {}, order: message.liteTopic }
        continue
      }
      const source = {
        brokerName: optionalText(members, 'brokerName'),
        shard: read.shard,
        queueId: read.queueId ?? 0,
      }
      queues ??= await target.fetchQueues()
      const queue = targetQueue(source, queues)
      const order = JSON.stringify(source)
      if (orders.getOrInsert(queue, order) !== order) {
        warn(`several queues go into one of ${target.topic}: new sends of a key may go to another`)
      }
      yield { place, message, options: { queue }, order }
    } catch (error) {
      throw failureAt(place.name, error)
    }
  }
}

/**
 * The same queue in a topic of the same shape. Otherwise the queues of a source broker follow each
 * other from a broker that depends only on its name, so that a continued copy keeps the order too.
 */
export function targetQueue(
  { brokerName, queueId, shard }: SourceQueue,
  queues: readonly MessageQueue[],
): MessageQueue {
  const names = [...new Set(queues.map((queue) => queue.brokerName))]
  const byNumber = names.toSorted(new Intl.Collator('en', { numeric: true }).compare)
  const other = byNumber[Math.abs(shard ?? javaHash(brokerName ?? '')) % names.length]
  const first = names.find((name) => name === brokerName) ?? other
  return queues[
    (queues.findIndex((queue) => queue.brokerName === first) + queueId) % queues.length
  ]!
}

function messageOf(
  read: ImportedMessage,
  liteTopic: string | undefined,
  { properties, topic }: ResendTarget,
): Message {
  const { body, flag, keys, tags } = read
  const stored = read.properties
  const priority = stored.get(PropertyName.PRIORITY)
  const message = {
    topic,
    body,
    flag,
    keys,
    tags,
    properties,
    liteTopic: liteTopic ?? stored.get(PropertyName.LITE_TOPIC),
    priority: priority === undefined ? undefined : Number(priority),
  }
  const isOwn = (name: string): boolean =>
    !LEFT_OUT.has(name) &&
    !name.startsWith(PropertyName.TRANSIENT_PREFIX) &&
    !Object.hasOwn(properties, name)
  // Other clients and the library can store blank values, which `properties` would reject.
  return withSystemProperties(
    message,
    [...stored].filter(([name]) => isOwn(name)),
  )
}
