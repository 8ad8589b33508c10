/** Finds messages by id and key. RocketMQ: `MQAdminImpl`. */

import { describeError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { MIB } from '../../../engine/base/units.ts'
import { within } from '../../../engine/base/within.ts'
import { parseOffsetMessageId } from '../../../engine/format/message-id.ts'
import { saturateInt64 } from '../../protocol/field-value.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { QueryMessageRequestHeader, ViewMessageRequestHeader } from '../../protocol/view-message.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { checkedText } from '../instance/arguments.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { isText, numberOf } from '../instance/given-values.ts'
import { invalidOption, requireInteger, requireOptions } from '../instance/option-merge.ts'
import { refusal, toClientError } from '../instance/remote-failure.ts'
import { requestFields } from '../instance/request-content.ts'
import type { BrokerAddress } from '../instance/route-cache.ts'
import { ClientError } from '../message/client-error.ts'
import { decodeRecords } from '../message/pulled-messages.ts'
import { AdminCalls } from './admin-calls.ts'
import { byStoreOrder, type KeyPage, searchPages } from './key-pages.ts'
import { missingBrokers } from './missing-brokers.ts'
import { type StoredMessage, withRecordFields } from './stored-message.ts'

/** Options of `producer.queryMessages`. */
export interface QueryOptions {
  /** Largest number of messages from each broker; with more matches, the newest ones.
   *  @default no limit */
  readonly countMax?: number | undefined
  /** Earliest store time, in milliseconds since 1970. @default 0 */
  readonly fromMs?: number | undefined
  /** Latest store time, in milliseconds since 1970. @default no limit */
  readonly toMs?: number | undefined
  /** Called when the result may lack messages: a broker is down, or one of RocketMQ has
   *  stored more than 64 with the key within one second. @default logs a warning */
  readonly onIncomplete?: ((why: string) => void) | undefined
}

/** Options of `admin.messages.byKey`. */
export interface KeyQueryOptions extends QueryOptions {
  /** Whether the key is a tag. Java's brokers index tags only in RocksDB. @default false */
  readonly isTag?: boolean | undefined
  /** Entry of the index after which to go on, for brokers with an index in RocksDB.
   *  @default the first one */
  readonly lastKey?: string | undefined
  /** Another topic whose brokers are asked. The name of a cluster is a topic on all its brokers.
   *  @default the topic */
  readonly place?: string | undefined
}

/**
 * Most messages in a response, by key and by unique id (`maxMsgsNumBatch`, `defaultQueryMaxNum`).
 */
const PAGE_COUNT_MAX = 64
const UNIQUE_PAGE_COUNT_MAX = 32
/** A response of this size may have been cut to fit into a frame. */
const FULL_PAGE_BYTES = 8 * MIB
/** Java: MessageConst.INDEX_TAG_TYPE. */
const INDEX_TYPE_TAG = 'T'
/** Brokers read index files from the disk, which may take long (Java: 15 s). */
const QUERY_TIMEOUT_MS = 15_000
/** The queries of this time share a request for the missing brokers, and wait no longer for it. */
const ABSENCE_MS = 500

/** A look-up in the index files of a topic's brokers. */
interface Query {
  readonly topic: string
  readonly key: string
  readonly isUniqueId: boolean
  readonly hasKey: (message: StoredMessage) => boolean
  readonly options: KeyQueryOptions
}

interface Limits {
  readonly countMax: number
  readonly fromMs: number
  readonly toMs: number
}

export class MessageQuery {
  readonly #instance: ClientInstance
  #absence: { key: string; untilMs: number; missing: Promise<ClientError | undefined> } | undefined

  constructor(instance: ClientInstance) {
    this.#instance = instance
  }

  /**
   * Finds a message by its offset message id or unique id; undefined when there is none.
   * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, and as any request
   */
  async view(topic: string, id: string, place?: string): Promise<StoredMessage | undefined> {
    const location = parseOffsetMessageId(checkedText('id', id))
    const brokers = await this.#brokersOf(place ?? topic)
    // A unique id can look like an offset message id, with an address that is not a broker's.
    const broker = brokers.find(({ address }) => address === location?.storeHost)
    if (location !== undefined && broker !== undefined) {
      const message = await this.#viewAt(topic, broker, location.physicalOffset)
      if (message !== undefined) return message
    }
    const [withUniqueId] = await this.byUniqueId(topic, id, { place })
    if (withUniqueId !== undefined || location === undefined) return withUniqueId
    const others = brokers.filter((other) => other !== broker)
    return findByOffsetId(id, others, (other) =>
      this.#viewAt(topic, other, location.physicalOffset),
    )
  }

  /**
   * Finds the messages with a unique id, oldest first. There are several when a send was tried
   * again after its first message had been stored.
   * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, and as any request
   */
  async byUniqueId(
    topic: string,
    id: string,
    options: KeyQueryOptions,
  ): Promise<readonly StoredMessage[]> {
    const hasKey = ({ messageId }: StoredMessage): boolean => messageId === id
    return this.#askAll({ topic, key: id, isUniqueId: true, hasKey, options })
  }

  /**
   * Finds the messages of `topic` with `key`, oldest first. Brokers that fail are skipped as long
   * as one responds.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`, `CLIENT_TOPIC_NOT_FOUND`, and as any request
   *   when no broker responds
   */
  async byKey(
    topic: string,
    key: string,
    options: KeyQueryOptions,
  ): Promise<readonly StoredMessage[]> {
    const hasKey = (message: StoredMessage): boolean => {
      if (message.topic !== topic) return false
      return options.isTag === true ? message.tags === key : message.keys.includes(key)
    }
    return this.#askAll({ topic, key, isUniqueId: false, hasKey, options })
  }

  async #brokersOf(topic: string): Promise<readonly BrokerAddress[]> {
    const { routes } = this.#instance
    checkedText('topic', topic)
    if (routes.brokersOf(topic).length === 0) await routes.refresh(topic)
    const brokers = routes.brokersOf(topic)
    if (brokers.length > 0) return brokers
    throw new ClientError('CLIENT_TOPIC_NOT_FOUND', `no broker has the topic ${topic}`)
  }

  async #viewAt(
    topic: string,
    { address, brokerName }: BrokerAddress,
    offset: number,
  ): Promise<StoredMessage | undefined> {
    const extFields = requestFields(ViewMessageRequestHeader, { topic, offset })
    const request = createRequest(RequestCode.VIEW_MESSAGE_BY_ID, { extFields })
    const { body, code } = await this.#instance.brokers.invoke(address, request)
    // Java's broker has no code of its own for a message that does not exist.
    if (code !== ResponseCode.SUCCESS) return undefined
    return (await this.#decode(body, brokerName))[0]
  }

  async #askAll(query: Query): Promise<StoredMessage[]> {
    const limits = limitsOf(query.options)
    // No stored key is a number or has an unpaired surrogate, so nothing would be found.
    if (!isText(query.key)) throw invalidOption('key', query.key, 'well-formed text')
    const brokers = onePerName(await this.#brokersOf(query.options.place ?? query.topic))
    const absence = this.#absenceBeside(query.options.place ?? query.topic)
    const answers = await Promise.allSettled(
      brokers.map((broker) => this.#search(broker, query, limits)),
    )
    const failures = answers.filter((answer) => answer.status === 'rejected')
    if (failures.length === answers.length) throw failures[0]!.reason
    for (const { reason } of failures) {
      this.#incomplete(query, describeError(reason))
    }
    const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []))
    const missing = query.isUniqueId && found.length > 0 ? undefined : await absence
    if (missing !== undefined) this.#incomplete(query, missing.message)
    return found.sort(byStoreOrder)
  }

  /** A route lacks the brokers that are down. Never rejects. */
  #absenceBeside(topic: string): Promise<ClientError | undefined> {
    const { config, routes } = this.#instance
    const clusters = routes.clustersOf(topic)
    const key = String(clusters)
    if (this.#absence?.key !== key || performance.now() > this.#absence.untilMs) {
      const asked = missingBrokers(new AdminCalls(this.#instance), 'any', clusters).catch(
        (error) => {
          config.logger.info(`no list of the missing brokers: ${describeError(error)}`)
          return undefined
        },
      )
      const untilMs = performance.now() + ABSENCE_MS
      this.#absence = { key, untilMs, missing: within(ABSENCE_MS, asked) }
    }
    return this.#absence.missing
  }

  #search(broker: BrokerAddress, query: Query, limits: Limits): Promise<readonly StoredMessage[]> {
    return searchPages({
      ...limits,
      pageCountMax: query.isUniqueId ? UNIQUE_PAGE_COUNT_MAX : PAGE_COUNT_MAX,
      hasKey: query.hasKey,
      readPage: (toMs, countMax, beforeOffset) =>
        this.#ask(broker, query, { ...limits, toMs, countMax }, beforeOffset),
      onGap: (atMs) => {
        const where = `broker ${broker.brokerName} stored too many with the key around ${atMs}`
        this.#incomplete(query, where)
      },
    })
  }

  #incomplete({ options, topic }: Query, cause: string): void {
    const why = `a query of ${topic} may miss messages: ${cause}`
    if (options.onIncomplete === undefined) this.#instance.log.warn(`search ${topic}`, why)
    else options.onIncomplete(why)
  }

  async #ask(
    { address, brokerName }: BrokerAddress,
    query: Query,
    { countMax, fromMs, toMs }: Limits,
    beforeOffset: number,
  ): Promise<KeyPage> {
    const { isUniqueId, key, options, topic } = query
    const extFields = requestFields(QueryMessageRequestHeader, {
      topic,
      key,
      maxNum: countMax,
      beginTimestamp: fromMs,
      endTimestamp: toMs,
      indexType: options.isTag === true ? INDEX_TYPE_TAG : undefined,
      lastKey: options.lastKey,
      _UNIQUE_KEY_QUERY: isUniqueId,
      beforeOffset,
    })
    const request = createRequest(RequestCode.QUERY_MESSAGE, { extFields })
    const response = await this.#instance.brokers.invoke(address, request, QUERY_TIMEOUT_MS)
    const next = response.extFields.get('nextOffset')
    const nextOffset = next === undefined ? undefined : Number(next) || 0
    if (response.code === ResponseCode.QUERY_NOT_FOUND)
      return { messages: [], isFull: false, nextOffset }
    const peer = `broker ${brokerName} at ${address}`
    if (response.code !== ResponseCode.SUCCESS) throw refusal(response, peer)
    const messages = await this.#decode(response.body, brokerName)
    const isFull = messages.length >= countMax || response.body.length >= FULL_PAGE_BYTES
    // With `lastKey`, the caller does the paging.
    return { messages, isFull: isFull && options.lastKey === undefined, nextOffset }
  }

  async #decode(body: Buffer, brokerName: string): Promise<readonly StoredMessage[]> {
    const pulled = await decodeRecords(body, brokerName).catch((error: unknown) => {
      throw toClientError(error, `broker ${brokerName}`)
    })
    const messages = pulled.map(({ failure, message }) => {
      if (failure !== undefined) throw failure
      return message
    })
    return withRecordFields(body, messages)
  }
}

/**
 * Reads the same offset on all `brokers`, and returns the message that has this offset message id.
 * The id contains an IP address, but a broker may be known by a host name or an advertised address,
 * or have replaced the one that stored the message.
 */
export async function findByOffsetId<Message extends { readonly offsetMessageId: string }>(
  id: string,
  brokers: readonly BrokerAddress[],
  view: (broker: BrokerAddress) => Promise<Message | undefined>,
): Promise<Message | undefined> {
  // Most brokers have no record at this offset, and RocketMQ's then responds with arbitrary bytes.
  const results = await Promise.allSettled(brokers.map(view))
  const messages = results.map((result) =>
    result.status === 'fulfilled' ? result.value : undefined,
  )
  return messages.find((message) => message?.offsetMessageId === id.toUpperCase())
}

/** @throws {ClientError} `CLIENT_OPTION_INVALID` */
function limitsOf(options: KeyQueryOptions): Limits {
  requireOptions(options)
  const { countMax = Infinity, isTag = false, onIncomplete } = options
  if (countMax !== Infinity) requireInteger({ countMax }, 'countMax', 1)
  if (onIncomplete !== undefined && typeof onIncomplete !== 'function') {
    throw invalidOption('onIncomplete', onIncomplete, 'a function')
  }
  if (typeof isTag !== 'boolean') throw invalidOption('isTag', isTag)
  const fromMs = Math.ceil(timeOf('fromMs', options.fromMs ?? 0))
  return { countMax, fromMs, toMs: Math.floor(timeOf('toMs', options.toMs ?? Infinity)) }
}

function timeOf(name: string, given: unknown): number {
  const ms = numberOf(given)
  if (typeof ms === 'number' && !Number.isNaN(ms)) return saturateInt64(ms)
  throw invalidOption(name, ms, 'milliseconds since 1970')
}

/** One address for each broker: its master, or else a replica. */
function onePerName(brokers: readonly BrokerAddress[]): readonly BrokerAddress[] {
  const byName = new Map<string, BrokerAddress>()
  for (const broker of brokers) {
    if (broker.brokerId === MASTER_ID || !byName.has(broker.brokerName)) {
      byName.set(broker.brokerName, broker)
    }
  }
  return [...byName.values()]
}
