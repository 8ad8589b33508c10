/**
 * Keeps brokers that are down among those of a topic with message groups. A group is hashed over
 * the queues of all, so a shorter list would let new messages overtake older ones.
 */
import { performance } from '../../../engine/base/real-timers.ts'
import type { BrokerQueues } from '../../grpc/operations.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { GetTopicConfigRequestHeader } from '../../protocol/topic-config.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { GatewayParts } from './gateway-parts.ts'
import type { TopicKind } from './message-types.ts'

const TIMEOUT_MS = 500

type AbsenceParts = Pick<GatewayParts, 'client' | 'config' | 'logger'>

export type TopicBroker = BrokerQueues & TopicKind

export interface FoundBroker {
  readonly queues: TopicBroker
  /** For the remoting protocol; undefined for this broker. */
  readonly address: string | undefined
}

interface Seen extends FoundBroker {
  /** By `performance.now()`. */
  readonly atMs: number
  /** The question whether it still has the topic, while that is open. */
  asking?: Promise<number | undefined> | undefined
}

export class AbsentBrokers {
  readonly #parts: AbsenceParts
  /** By topic and broker name. */
  readonly #seen = new Map<string, Map<string, Seen>>()

  constructor(parts: AbsenceParts) {
    this.#parts = parts
  }

  /** Remembers the brokers of a route. @returns those of earlier routes that belong to it, too */
  async missingFrom(topic: string, found: readonly FoundBroker[]): Promise<TopicBroker[]> {
    const seen = this.#seen.get(topic) ?? new Map<string, Seen>()
    const atMs = performance.now()
    const names = new Set(found.map(({ queues }) => queues.name))
    for (const one of found)
      if (one.address !== undefined) seen.set(one.queues.name, { ...one, atMs })
    if (seen.size > 0) this.#seen.set(topic, seen)
    const missing = [...seen.values()].filter(({ queues }) => !names.has(queues.name))
    const kept = await Promise.all(missing.map((one) => this.#check(topic, one)))
    for (const [at, { queues }] of missing.entries()) {
      if (kept[at] === undefined) seen.delete(queues.name)
    }
    if (seen.size === 0) this.#seen.delete(topic)
    return kept.filter((queues) => queues !== undefined)
  }

  /** Undefined when the broker has left the topic. */
  async #check(topic: string, seen: Seen): Promise<TopicBroker | undefined> {
    const { config, logger } = this.#parts
    const { queues } = seen
    if (performance.now() - seen.atMs >= config.grpcAbsentBrokerMs) {
      logger.warn(
        `broker ${queues.name} leaves the gRPC route of topic ${topic} (grpcAbsentBrokerMs): ` +
          'message groups move to other brokers',
      )
      return undefined
    }
    seen.asking ??= this.#askForTopic(topic, seen.address!).finally(() => (seen.asking = undefined))
    const code = await seen.asking
    if (code === ResponseCode.TOPIC_NOT_EXIST) return undefined
    // One that responds is only missing at the name server.
    return { ...queues, isAbsent: code !== ResponseCode.SUCCESS }
  }

  /** @returns the response code; undefined for a broker that is down */
  #askForTopic(topic: string, address: string): Promise<number | undefined> {
    const extFields = encodeHeaderFields(GetTopicConfigRequestHeader, { topic })
    const request = createRequest(RequestCode.GET_TOPIC_CONFIG, { extFields })
    return this.#parts.client.invoke(address, request, TIMEOUT_MS).then(
      ({ code }) => code,
      () => undefined,
    )
  }
}
