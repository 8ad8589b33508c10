import { systemClock } from '../../../../engine/base/real-timers.ts'
import type { TopicNames } from '../topic-names.ts'
import { KeySerials } from './key-serials.ts'
import { drawRequests, type MixMessage, type MixShape } from './message-mix.ts'

/** A message as the log library and the producer take it. */
export interface SourceMessage {
  readonly topic: string
  readonly queueId: number
  readonly body: Buffer
  readonly keys: readonly string[] | undefined
  readonly tags: string | undefined
  readonly properties: ReadonlyMap<string, string> | undefined
}

/** A request of the mix, with its queue. */
export interface RoutedRequest {
  readonly topicIndex: number
  readonly topic: string
  readonly queueId: number
  readonly producerGroup: string
  readonly messages: readonly MixMessage[]
}

/** Draws the requests of a load, and gives each topic's queues one after the other to them. */
export function routeRequests(
  shape: MixShape,
  topics: TopicNames,
  queueCount: number,
): RoutedRequest[] {
  const sentCounts = new Map<number, number>()
  return drawRequests(shape, queueCount).map(({ producerGroup, messages, topicIndex: drawn }) => {
    const topicIndex = topics.digitCount > 0 ? 0 : drawn % topics.count
    const sentCount = sentCounts.get(topicIndex) ?? 0
    sentCounts.set(topicIndex, sentCount + 1)
    const queueId = sentCount % queueCount
    return { topicIndex, topic: topics.at(topicIndex), queueId, producerGroup, messages }
  })
}

/** The messages of a mix as objects, without end, for loads that call a library. */
export class MessageSource {
  readonly #requests: readonly RoutedRequest[]
  readonly #serials = new KeySerials(systemClock())
  #index = 0

  constructor(shape: MixShape, topics: TopicNames, queueCount: number) {
    this.#requests = routeRequests(shape, topics, queueCount)
  }

  /** The next message of a mix without batches. */
  next(): SourceMessage {
    const request = this.#take()
    return this.#complete(request, request.messages[0]!)
  }

  nextBatch(): SourceMessage[] {
    const request = this.#take()
    return request.messages.map((message) => this.#complete(request, message))
  }

  #take(): RoutedRequest {
    const request = this.#requests[this.#index]!
    this.#index = this.#index + 1 === this.#requests.length ? 0 : this.#index + 1
    return request
  }

  #complete({ topic, queueId }: RoutedRequest, message: MixMessage): SourceMessage {
    const { body, keyPrefixes, tag, properties } = message
    return {
      topic,
      queueId,
      body,
      keys: keyPrefixes.length === 0 ? undefined : keyPrefixes.map(this.#completeKey),
      tags: tag,
      properties: properties.size === 0 ? undefined : properties,
    }
  }

  readonly #completeKey = (prefix: string): string => prefix + this.#serials.next()
}
