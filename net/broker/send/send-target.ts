import { MULTI_TAGS_FLAG } from '../../../engine/format/sys-flag.ts'
import type { QueueTail } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SendMessageRequestHeader } from '../../protocol/send-message.ts'
import type { Connection } from '../../remoting/connection.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { PutPlace } from '../base/put-hooks.ts'
import type { TopicSendStats } from '../stats/traffic-stats.ts'
import type { Topic } from '../topics/topic.ts'
import { wantsWholeBatches } from '../topics/topic-attributes.ts'

/** What the send path needs to know of a topic. */
export class SendTarget {
  /** False once the topic or a setting has changed: it has to be admitted again. */
  isCurrent = true
  readonly name: string
  readonly nameBytes: Buffer
  /** The group of a retry topic; undefined for any other topic. */
  readonly retryGroup: string | undefined
  /** A batch with a unique key is stored as one record. */
  readonly keepsBatches: boolean
  /** Bits that the topic adds to a message's `sysFlag`. */
  readonly sysFlag: number
  readonly stats: TopicSendStats
  readonly #writeQueueNums: number
  readonly #topic: Topic
  /** Number of queues that a request may name: read queues count, too. */
  readonly queueCount: number
  readonly #places: (PutPlace | undefined)[] = []
  readonly #findTail: (queueId: number) => QueueTail

  constructor(
    topic: Topic,
    parts: {
      readonly retryGroup: string | undefined
      readonly stats: TopicSendStats
      readonly findTail: (queueId: number) => QueueTail
    },
  ) {
    this.name = topic.name
    this.nameBytes = topic.nameBytes
    this.retryGroup = parts.retryGroup
    this.keepsBatches = wantsWholeBatches(topic.config)
    this.sysFlag = topic.config.topicFilterType === 'MULTI_TAG' ? MULTI_TAGS_FLAG : 0
    this.stats = parts.stats
    this.#findTail = parts.findTail
    this.#writeQueueNums = topic.config.writeQueueNums
    this.queueCount = topic.queueCount
    this.#topic = topic
  }

  /**
   * The queue that a request names; a random one when it names none of this topic. A retry goes to
   * a queue that its group reads.
   * @param isOneway the sender would never learn that its route is old, so another queue stands in
   * @throws {BrokerError} INVALID_PARAMETER for a queue that the topic does not have.
   */
  queueIdFor(header: SendMessageRequestHeader, connection: Connection, isOneway = false): number {
    return this.#topic.queueIdFor(this.#askedQueueId(header, connection, isOneway))
  }

  #askedQueueId(
    header: SendMessageRequestHeader,
    connection: Connection,
    isOneway: boolean,
  ): number {
    const { queueId } = header
    // A redirected request has chosen among the queues of another topic.
    const isChosen = queueId >= 0 && header.topic === this.name
    if (!isChosen) return Math.floor(Math.random() * Math.max(1, this.#writeQueueNums))
    if (queueId < this.queueCount) return queueId
    if (isOneway && this.#writeQueueNums > 0) return queueId % this.#writeQueueNums
    const remark =
      `${connection.remoteAddress} sent to queue ${queueId}, but ` +
      `topic ${this.name} has ${this.queueCount} queues`
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
  }

  /** The queue for messages with a priority. The last queue also gets all higher ones. */
  queueIdOfPriority(priority: number): number {
    return Math.min(priority, Math.max(1, this.#writeQueueNums) - 1)
  }

  tail(queueId: number): QueueTail {
    return this.place(queueId).tail
  }

  place(queueId: number): PutPlace {
    this.#places[queueId] ??= { tail: this.#findTail(queueId), stats: this.stats }
    return this.#places[queueId]
  }
}
