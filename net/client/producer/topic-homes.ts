/**
 * The queues over which sharding keys, message groups and lite topics are placed. Unlike a route,
 * they include those of brokers that are down, which only brokers know.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import { mayBeUnknownRequest } from '../../protocol/access-failure.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { GetGroupHomesRequestHeader, GroupHomes } from '../../protocol/topic-layout.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { refusal } from '../instance/remote-failure.ts'
import { queuesOf } from '../instance/topic-queues.ts'
import { ClientError } from '../message/client-error.ts'
import { compareText, type MessageQueue } from '../message/message-queue.ts'

/**
 * `groups`, which include lite topics, are placed over the brokers' layout. `keys` are placed over
 * the route, as in Java's client, with the brokers of the layout that it lacks.
 */
export type HomeKind = 'groups' | 'keys'

/** Homes are renewed in the background after this time. Sends wait for those of twice the age. */
const VALID_MS = 2000
/** The same for keys while the route has all brokers. */
const SPARE_MS = 30_000
/** Sends go on with the old ones if brokers take longer, as while another server hangs. */
const WAIT_MS = 100
/** Brokers that cannot tell any, such as RocketMQ's, are asked again after this time. */
const UNTOLD_MS = 30_000
const TIMEOUT_MS = 2000
/** So many are asked at once, since one may hang. */
const ASKED_COUNT = 3

interface Known {
  /** Undefined if no broker has told any. The route counts then. */
  queues?: readonly MessageQueue[] | undefined
  lacksLiteTopics?: boolean | undefined
  /** Whether any send needs the homes of groups. Those of keys cost the brokers less. */
  readonly hasGroups?: boolean
  /** By `performance.now()`. Undefined until the first request has ended. */
  validUntilMs?: number
  /** The queues for keys, and what they were made of. */
  keyed?: Record<'queues' | 'routed' | 'told', readonly MessageQueue[]>
  /** The route as of the last {@link TopicHomes.find}. */
  routed?: readonly MessageQueue[] | undefined
  renewal?: Promise<void> | undefined
}

export class TopicHomes {
  readonly #instance: ClientInstance
  readonly #known = new Map<string, Known>()
  #turn = 0

  constructor(instance: ClientInstance) {
    this.#instance = instance
  }

  /** Whether a send can go on without {@link find}. @param routed the queues of the route */
  areKnown(topic: string, kind: HomeKind, routed: readonly MessageQueue[]): boolean {
    const known = this.#known.getOrInsertComputed(topic, () => ({}))
    if (kind === 'groups' && known.hasGroups !== true) {
      this.#known.set(topic, { hasGroups: true })
      return false
    }
    if (known.validUntilMs === undefined) return false
    // A broker that has left the route may be down, or have lost the topic.
    if (kind === 'keys' && known.routed !== routed) return false
    const spareMs = kind === 'keys' && this.of(topic, kind, routed) === routed ? SPARE_MS : 0
    const overdueMs = performance.now() - known.validUntilMs - spareMs
    if (overdueMs > 0) void this.renew(topic)
    return overdueMs < VALID_MS + spareMs
  }

  /** Whether a broker has said that the topic is no parent of lite topics. */
  lacksLiteTopics(topic: string): boolean {
    return this.#known.get(topic)?.lacksLiteTopics === true
  }

  /** As far as they are known. The list stays until they change. */
  of(topic: string, kind: HomeKind, routed: readonly MessageQueue[]): readonly MessageQueue[] {
    const known = this.#known.get(topic)
    const told = known?.queues
    if (known === undefined || told === undefined) return routed
    if (kind === 'groups') return known.hasGroups === true ? told : routed
    if (known.keyed?.routed !== routed || known.keyed.told !== told) {
      const isListed = this.#instance.routes.knownWriteRoute(topic)?.isListed === true
      known.keyed = { routed, told, queues: isListed ? routed : withAbsent(routed, told) }
    }
    return known.keyed.queues
  }

  /** Never rejects. */
  async find(topic: string): Promise<void> {
    const renewal = this.renew(topic)
    const known = this.#known.get(topic)!
    await (known.validUntilMs === undefined ? renewal : within(WAIT_MS, renewal))
    known.validUntilMs = Math.max(known.validUntilMs!, performance.now())
    known.routed = this.#instance.routes.knownWriteRoute(topic)?.writeQueues
  }

  /** Never rejects. */
  renew(topic: string): Promise<void> {
    const known = this.#known.getOrInsert(topic, {})
    known.renewal ??= this.#renew(topic, known).finally(() => (known.renewal = undefined))
    return known.renewal
  }

  async #renew(topic: string, known: Known): Promise<void> {
    const { config, routes } = this.#instance
    const masters = routes.brokersOf(topic).filter(({ brokerId }) => brokerId === MASTER_ID)
    const first = this.#turn++ % masters.length
    const asked = [...masters.slice(first), ...masters.slice(0, first)].slice(0, ASKED_COUNT)
    const listed = known.hasGroups ? undefined : routes.knownWriteRoute(topic)?.writeQueues
    const routed = listed && [...new Set(listed.map(({ brokerName }) => brokerName))].join(';')
    let validMs = VALID_MS
    try {
      const told = await Promise.any(asked.map(({ address }) => this.#ask(address, topic, routed)))
      const named = told.brokers.flatMap((one) => queuesOf(topic, one.name, one.writeQueueCount))
      const queues = listed === undefined ? named : withAbsent(listed, named)
      known.lacksLiteTopics = told.lacksLiteTopics
      if (queues.length === 0) known.queues = undefined
      else if (JSON.stringify(queues) !== JSON.stringify(known.queues)) known.queues = queues
    } catch (error) {
      const { errors } = error as AggregateError
      known.lacksLiteTopics = undefined
      if (errors.length > 0 && errors.every(isUnsupported)) {
        known.queues = undefined
        validMs = UNTOLD_MS
      } else
        config.logger.info(`homes of ${topic} not renewed: ${describeError(errors[0] ?? error)}`)
    }
    known.validUntilMs = performance.now() + validMs
  }

  async #ask(address: string, topic: string, routed?: string): Promise<GroupHomes> {
    const extFields = encodeHeaderFields(GetGroupHomesRequestHeader, { topic, routed })
    const request = createRequest(RequestCode.GET_GROUP_HOMES, { extFields })
    const peer = `broker ${address}`
    // Without a heartbeat, or a close would wait for brokers that have got no message.
    const response = await this.#instance.askServer(peer, address, request, TIMEOUT_MS)
    if (response.code !== ResponseCode.SUCCESS) throw refusal(response, peer)
    return decodeBody(GroupHomes, response.body)
  }
}

/** Returns `routed` itself if it has all brokers. */
function withAbsent(
  routed: readonly MessageQueue[],
  told: readonly MessageQueue[],
): readonly MessageQueue[] {
  const names = new Set(routed.map(({ brokerName }) => brokerName))
  const absent = told.filter(({ brokerName }) => !names.has(brokerName))
  if (absent.length === 0) return routed
  return [...routed, ...absent].sort((left, right) =>
    compareText(left.brokerName, right.brokerName),
  )
}

function isUnsupported(error: unknown): boolean {
  return error instanceof ClientError && mayBeUnknownRequest(error.responseCode)
}
