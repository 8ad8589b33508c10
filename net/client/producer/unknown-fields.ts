/**
 * Finds fields without effect in messages and options: mostly, their names are misspelt. One that
 * would change the delivery is an error, and the others get a warning.
 */

import { closestName } from '../../../engine/base/closest-name.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { invalidOption } from '../instance/option-merge.ts'
import { ClientError } from '../message/client-error.ts'
import type { Message, ReceivedMessage, SendOptions } from '../message/message.ts'
import { illegalMessage } from './illegal-message.ts'
import { PRODUCER_DEFAULTS } from './producer-options.ts'

type Fields<T> = Readonly<Record<keyof T, true>>

/** Fields of messages to send, and of received ones, which may be passed on. */
const MESSAGE_FIELDS: Fields<Message & ReceivedMessage> = {
  topic: true,
  body: true,
  tags: true,
  keys: true,
  properties: true,
  flag: true,
  waitForStore: true,
  delayLevel: true,
  delayMs: true,
  deliverAt: true,
  priority: true,
  liteTopic: true,
  queue: true,
  queueOffset: true,
  messageId: true,
  offsetMessageId: true,
  reconsumeTimes: true,
  bornTimestampMs: true,
  bornHost: true,
  storeTimestampMs: true,
  storeHost: true,
  physicalOffset: true,
}

const SEND_FIELDS: Fields<SendOptions> = {
  timeoutMs: true,
  selector: true,
  shardingKey: true,
  queue: true,
}

/** Options of all clients, since an application may use one object for several clients. */
const CLIENT_FIELDS = {
  ...PRODUCER_DEFAULTS,
  // Options without a fixed default.
  nameServers: true,
  clientIp: true,
  instanceName: true,
  namespace: true,
  namespaceV2: true,
  group: true,
  // Options that only consumers have.
  onMessage: true,
  onAssigned: true,
  onRevoked: true,
  subscriptions: true,
  messageModel: true,
  offsetFolder: true,
  consumeFrom: true,
  allocateStrategy: true,
  startTimeoutMs: true,
  rebalanceIntervalMs: true,
  persistIntervalMs: true,
  queueCountMax: true,
  queueBytesMax: true,
  consumeHooks: true,
  filterHooks: true,
  consumeMode: true,
  requestMode: true,
  parentTopic: true,
  liteTopics: true,
  onEvicted: true,
  invisibleMs: true,
  suspendMs: true,
  lockIntervalMs: true,
  consumeConcurrency: true,
  batchSizeMax: true,
  batchWaitMs: true,
  pullCountMax: true,
  pullIntervalMs: true,
  pullBytesMax: true,
  queueSpanMax: true,
  totalCountMax: true,
  totalBytesMax: true,
  consumeTimeoutMs: true,
  reconsumeTimesMax: true,
  closeTimeoutMs: true,
  autoCommit: true,
}

/** The type `O`, which does not compile when {@link CLIENT_FIELDS} lacks one of its fields. */
type Listed<O> = O & { readonly [K in Exclude<keyof O, keyof typeof CLIENT_FIELDS>]?: never }

const MESSAGE_NAMES: ReadonlySet<string> = new Set(Object.keys(MESSAGE_FIELDS))
const SEND_NAMES: ReadonlySet<string> = new Set(Object.keys(SEND_FIELDS))
/** Fields that choose the time or the queue, also as RocketMQ's other clients call them. */
const DELIVERY_FIELDS = [
  'delay(time)?(ms|sec|seconds|level)?',
  'delivery?(at|time|timems|timestamp)',
  '(shard|sharding|ordering|partition)key|messagegroup|litetopic|priority',
]
/** A near miss of these is no field of the application. */
const NEAR = ['delayMs', 'delayLevel', 'deliverAt', 'shardingKey', 'liteTopic', 'priority']
/** The same for the options of clients. */
const DELIVERY_OPTIONS = ['consumeMode', 'consumeFrom', 'messageModel', 'namespace', 'autoCommit']
const DELIVERY_FIELD = new RegExp(`^(${DELIVERY_FIELDS.join('|')})$`, 'i')
/** Bounds the memory and the log for objects with ever new names. */
const NAMES_MAX = 1_000

/**
 * Warns of options that no client has.
 * @throws {ClientError} `CLIENT_OPTION_INVALID` for a misspelt one that changes the delivery
 */
export function warnUnknownOptions<O extends object>(options: Listed<O>, logger: Logger): void {
  for (const name of unknownIn(options, CLIENT_FIELDS)) {
    const meant = closestName(name, DELIVERY_OPTIONS)
    if (meant !== undefined && !(meant in options)) {
      throw new ClientError('CLIENT_OPTION_INVALID', `no option ${name}: did you mean ${meant}?`)
    }
    logger.warn(`unknown option ${name}: it has no effect`)
  }
}

/**
 * Rejects options of other consumers that promise another delivery than this one has.
 * @param implied the value that each of them has in effect; undefined where it has none
 * @throws {ClientError} `CLIENT_OPTION_INVALID`
 */
export function rejectForeignOptions(
  options: object,
  consumer: string,
  implied: Readonly<Record<string, unknown>>,
): void {
  for (const [name, value] of Object.entries(implied)) {
    const given: unknown = Reflect.get(options, name) ?? value
    if (given !== value) throw invalidOption(name, given, `none: a ${consumer} would ignore it`)
  }
}

/** Checks the messages and options of a producer's sends. */
export class SentFieldCheck {
  readonly #logger: Logger
  /** The harmless names that have had their warning. */
  readonly #reported = { message: new Set<string>(), options: new Set<string>() }

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL`, `CLIENT_OPTION_INVALID` */
  check(message: object, options: object): void {
    for (const name in message) {
      if (MESSAGE_NAMES.has(name) || this.#reported.message.has(name)) continue
      if (!changesDelivery(name)) this.#report('message', name)
      else if (isOnlyIn(message, options, SEND_NAMES, name)) {
        const known = 'delayMs, deliverAt and delayLevel, and a send has the option shardingKey'
        throw illegalMessage(`its field ${name} would be ignored: a message has ${known}`)
      }
    }
    for (const name in options) {
      if (SEND_NAMES.has(name) || this.#reported.options.has(name)) continue
      if (!changesDelivery(name)) this.#report('options', name)
      else if (isOnlyIn(options, message, MESSAGE_NAMES, name)) {
        const advice = 'it has shardingKey, and delays and priorities belong to the message'
        throw new ClientError('CLIENT_OPTION_INVALID', `a send has no option ${name}: ${advice}`)
      }
    }
  }

  #report(place: 'message' | 'options', name: string): void {
    if (this.#reported[place].size === NAMES_MAX) return
    this.#reported[place].add(name)
    const what = place === 'message' ? 'messages' : 'the options of a send'
    this.#logger.warn(`${what} have no field ${name}: it is not sent and has no effect`)
  }
}

function changesDelivery(name: string): boolean {
  return DELIVERY_FIELD.test(name.replaceAll('_', '')) || closestName(name, NEAR) !== undefined
}

/** Whether a field has a value that `other`, where it may belong, lacks. */
function isOnlyIn(
  given: object,
  other: object,
  otherNames: ReadonlySet<string>,
  name: string,
): boolean {
  const value: unknown = Reflect.get(given, name) ?? undefined
  return value !== undefined && !(otherNames.has(name) && Reflect.get(other, name) === value)
}

function unknownIn(given: object, known: object): readonly string[] {
  return Object.keys(given).filter((name) => !Object.hasOwn(known, name))
}
