import { BytesMap } from '../../../engine/base/bytes-map.ts'
import type { MessageTypeName } from '../../grpc/protocol/messages.ts'
import type { SendRequest } from '../../grpc/protocol/send-request.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import { type Need, needToSend } from '../base/permissions.ts'
import type { SendTarget } from '../send/send-target.ts'
import type { Topic } from '../topics/topic.ts'
import { acceptedTypesOf, kindOf } from './message-types.ts'

/** A topic that has passed all checks, for as long as its target is current. */
export class SendTopic {
  readonly target: SendTarget
  readonly needs: readonly Need[]
  readonly acceptedTypes: readonly MessageTypeName[]
  readonly config: TopicConfig
  #turn = -1

  constructor(topic: Topic, target: SendTarget) {
    this.target = target
    this.needs = [needToSend(topic.name)]
    this.acceptedTypes = acceptedTypesOf(kindOf(topic))
    this.config = topic.config
  }

  /** The queue for the messages of a request that have no group: the one it has, or the next. */
  queueIdOfRequest(chosen: number | undefined): number {
    if (chosen !== undefined && chosen < this.config.writeQueueNums) return chosen
    this.#turn = (this.#turn + 1) % this.config.writeQueueNums
    return this.#turn
  }
}

/** The topics of gRPC sends, by the bytes of their names. */
export class SendTopics {
  readonly #topics = new BytesMap<SendTopic>()
  /** Outdated entries are removed whenever the table has doubled. */
  #sizeMax = 0

  find({ topic, topicStart, topicEnd }: SendRequest): SendTopic | undefined {
    const found = this.#topics.get(topic, topicStart, topicEnd, 0)
    return found?.target.isCurrent ? found : undefined
  }

  add({ topic, topicStart, topicEnd }: SendRequest, added: SendTopic): SendTopic {
    if (this.#topics.size > this.#sizeMax) {
      this.#topics.removeWhere(({ target }) => !target.isCurrent)
      this.#sizeMax = 2 * this.#topics.size
    }
    this.#topics.set(topic, topicStart, topicEnd, 0, added)
    return added
  }
}
