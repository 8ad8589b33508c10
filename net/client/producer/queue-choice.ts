/** Chooses queues for messages. RocketMQ: `TopicPublishInfo`, `SelectMessageQueueByHash`. */

import { assert } from '../../../engine/base/assert.ts'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { homeOf, type WritableBroker } from '../../protocol/group-homes.ts'
import { AsyncScope } from '../instance/async-scope.ts'
import { ClientError } from '../message/client-error.ts'
import type {
  Message,
  QueueSelector,
  ReceivedMessage,
  SendableMessage,
  SendOptions,
} from '../message/message.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { unwrapQueue, wrapNamespace } from '../message/namespace.ts'
import type { LatencyFaults } from './latency-fault.ts'
import type { HomeKind } from './topic-homes.ts'

/** The queue of an ordered send, or a function that picks it. Topics have their namespace. */
export type QueueChoice = MessageQueue | QueuePicker

export interface QueuePicker {
  (queues: readonly MessageQueue[]): MessageQueue
  /** The kind of homes among which it picks. @default it picks from the topic's route */
  readonly homes?: HomeKind | undefined
  /** Whether it picks only for the first attempt of an unordered send. @default false */
  readonly isMovable?: boolean
  /** Whether the topic has to be a parent of lite topics. @default false */
  readonly needsParent?: boolean
}

/** Commands give a stored message its {@link resendChoice} with this key. */
const CHOICE = Symbol('choice')
type ResentMessage = Message & { readonly [CHOICE]?: QueuePicker | undefined }

/** The brokers of each list of queues. */
const BROKERS = new WeakMap<readonly MessageQueue[], readonly WritableBroker[]>()

/** Whether a broker is a preferred one. */
export type BrokerPreference = (brokerName: string) => boolean

const NO_PREFERENCES: readonly BrokerPreference[] = []
/** A larger index would need floating-point division. */
const INDEX_MASK = 0x3fff_ffff

/** Goes round the queues of a topic. */
export class RoundRobin {
  /** Begins at random, so that producers that start together use different queues. */
  #index = Math.floor(Math.random() * INDEX_MASK)

  /** The next queue whose broker meets the first of `preferences`, or else the second, and so
   *  on; the next queue when no broker meets any. */
  next(queues: readonly MessageQueue[], preferences: readonly BrokerPreference[]): MessageQueue {
    assert(queues.length > 0, 'there is a queue to choose')
    for (const isPreferred of preferences) {
      for (let tries = 0; tries < queues.length; tries += 1) {
        const queue = this.#advance(queues)
        if (isPreferred(queue.brokerName)) return queue
      }
    }
    return this.#advance(queues)
  }

  #advance(queues: readonly MessageQueue[]): MessageQueue {
    this.#index = (this.#index + 1) & INDEX_MASK
    return queues[this.#index % queues.length]!
  }
}

/**
 * Broker preferences for the next attempt, strongest first: one that was not tried yet, or at least
 * not last; among those, one that is available, or at least reachable.
 */
export function brokerPreferences(
  tried: readonly string[],
  faults: LatencyFaults,
): readonly BrokerPreference[] {
  const isNew: readonly BrokerPreference[] =
    tried.length === 0
      ? NO_PREFERENCES
      : [(name) => !tried.includes(name), (name) => name !== tried.at(-1)]
  if (faults.isEmpty) return isNew
  const isGood: readonly BrokerPreference[] = [
    (name) => faults.isAvailable(name),
    (name) => faults.isReachable(name),
  ]
  if (tried.length === 0) return isGood
  return isNew.flatMap((isFirst) => [
    ...isGood.map(
      (isSecond): BrokerPreference =>
        (name) =>
          isFirst(name) && isSecond(name),
    ),
    isFirst,
  ])
}

/** The queue for messages with `shardingKey`, which is the one that Java's clients choose. */
function queueByHash(queues: readonly MessageQueue[], shardingKey: string): MessageQueue {
  assert(queues.length > 0, 'there is a queue to choose')
  return queues[Math.abs(javaHash(shardingKey) % queues.length)]!
}

/**
 * The choice that `options` make, if any. A function picks once, for all parts of a batch, unless
 * the broker loses that queue.
 * @throws {ClientError} `CLIENT_OPTION_INVALID`
 */
export function choiceOf(
  message: Message,
  { queue, selector, shardingKey }: SendOptions,
  namespace: string,
): QueueChoice | undefined {
  const { liteTopic } = message
  if (queue === undefined && selector === undefined && shardingKey === undefined) {
    if (liteTopic === undefined) return (message as ResentMessage)[CHOICE]
    // A received message only tells where it has come from.
    const needsParent = !('offsetMessageId' in message || CHOICE in message)
    return homeChoice(liteTopic, { needsParent })
  }
  if (liteTopic !== undefined) throw invalidChoice('a lite topic chooses its own queue')
  if ([queue, selector, shardingKey].filter((given) => given !== undefined).length > 1) {
    throw invalidChoice('only one of queue, selector and shardingKey can be given')
  }
  if (queue !== undefined) return chosenQueue(message, queue, namespace)
  let picked: MessageQueue | undefined
  const pick = selector && pickerOf(selector, message, namespace)
  const pickOnce = (queues: readonly MessageQueue[]): MessageQueue => {
    if (picked !== undefined && isLost(picked, queues)) picked = undefined
    picked ??= pick?.(queues) ?? queueByHash(queues, shardingKey!)
    return picked
  }
  pickOnce.homes = pick === undefined ? ('keys' as const) : undefined
  return pickOnce
}

/** Chooses the home of a message group or lite topic. */
function homeChoice(group: string, { isMovable = false, needsParent = false } = {}): QueuePicker {
  const pick = (queues: readonly MessageQueue[]): MessageQueue => {
    const { broker, queueId } = homeOf(brokersOf(queues), javaHash(group))!
    return { topic: queues[0]!.topic, brokerName: broker.name, queueId }
  }
  pick.homes = 'groups' as const
  pick.isMovable = isMovable
  pick.needsParent = needsParent
  return pick
}

/**
 * The home of a stored message's lite topic or message group. The message has left its group's
 * order already, so an outage moves it. A lite topic would stay on two brokers, so it never moves.
 */
export function resendChoice({ properties }: ReceivedMessage): QueuePicker | undefined {
  const liteTopic = properties.get(PropertyName.LITE_TOPIC)
  if (liteTopic !== undefined) return homeChoice(liteTopic)
  const group = properties.get(PropertyName.SHARDING_KEY)
  return group === undefined ? undefined : homeChoice(group, { isMovable: true })
}

/** A stored message as one that goes to the same lite topic or message group again. */
export function withHome(message: ReceivedMessage): SendableMessage {
  const { body, flag, keys, properties, tags, topic } = message
  const liteTopic = properties.get(PropertyName.LITE_TOPIC)
  const grouped = {
    topic,
    body,
    flag,
    keys,
    tags,
    properties,
    liteTopic,
    [CHOICE]: resendChoice(message),
  }
  return grouped
}

function brokersOf(queues: readonly MessageQueue[]): readonly WritableBroker[] {
  if (!BROKERS.has(queues)) {
    const counts = new Map(queues.map(({ brokerName, queueId }) => [brokerName, queueId + 1]))
    BROKERS.set(
      queues,
      [...counts].map(([name, writeQueueCount]) => ({ name, writeQueueCount })),
    )
  }
  return BROKERS.get(queues)!
}

/** Whether the broker of `queue` has fewer queues now. */
export function isLost(
  { brokerName, queueId }: MessageQueue,
  queues: readonly MessageQueue[],
): boolean {
  const last = queues.findLast((one) => one.brokerName === brokerName)
  return last !== undefined && last.queueId < queueId
}

/** `queue` with its namespace. @throws {ClientError} `CLIENT_OPTION_INVALID` */
export function chosenQueue(
  message: Message,
  queue: MessageQueue,
  namespace: string,
): MessageQueue {
  const { brokerName, queueId, topic } = queue
  if (topic !== message.topic) {
    throw invalidChoice(`a message to ${message.topic} cannot go to a queue of ${topic}`)
  }
  // An application may give the id as text or as a BigInt.
  return { topic: wrapNamespace(namespace, topic), brokerName, queueId: Number(queueId) }
}

/** Calls a selector in the context of the send, with topics without their namespace. */
function pickerOf(selector: QueueSelector, message: Message, namespace: string) {
  const scope = new AsyncScope()
  return (queues: readonly MessageQueue[]): MessageQueue => {
    const shown = queues.map((queue) => unwrapQueue(namespace, queue))
    // A selector in JavaScript may forget to return a queue.
    const chosen: MessageQueue | undefined = scope.run(() => selector(shown, message))
    const key = chosen && queueKey(chosen)
    const known = queues.find((queue) => queueKey(unwrapQueue(namespace, queue)) === key)
    if (known !== undefined) return known
    throw invalidChoice('the selector returned a queue that was not in its list')
  }
}

function invalidChoice(why: string): ClientError {
  return new ClientError('CLIENT_OPTION_INVALID', why)
}
