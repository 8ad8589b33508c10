/** Warns of fields without effect in messages and options: mostly, their names are misspelt. */

import type { Logger } from '../../../engine/base/logger.ts'
import type { Message, ReceivedMessage, SendOptions } from '../message/message.ts'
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

/** An application makes its messages in few places, so the first ones show its mistakes. */
const SENDS_CHECKED = 100

/** Warns of options that no client has. */
export function warnUnknownOptions<O extends object>(options: Listed<O>, logger: Logger): void {
  for (const name of unknownIn(options, CLIENT_FIELDS)) {
    logger.warn(`unknown option ${name}: it has no effect`)
  }
}

/** Checks the messages and options of a producer's first sends. */
export class SentFieldCheck {
  readonly #logger: Logger
  #leftCount = SENDS_CHECKED
  readonly #reported = new Set<string>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  check(message: object, options: object): void {
    if (this.#leftCount === 0) return
    this.#leftCount -= 1
    for (const name of unknownIn(message, MESSAGE_FIELDS)) this.#report('messages', name)
    for (const name of unknownIn(options, SEND_FIELDS)) this.#report('the options of a send', name)
  }

  #report(what: string, name: string): void {
    if (this.#reported.has(name)) return
    this.#reported.add(name)
    this.#logger.warn(`${what} have no field ${name}: it is not sent and has no effect`)
  }
}

function unknownIn(given: object, known: object): readonly string[] {
  return Object.keys(given).filter((name) => !Object.hasOwn(known, name))
}
