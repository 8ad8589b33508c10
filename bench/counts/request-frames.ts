import { pullFrames } from '../../net/cli/load/consumer-frames.ts'
import type { OffsetFrames } from '../../net/cli/load/frame-template.ts'
import { LoadOutput } from '../../net/cli/load/load-output.ts'
import { realisticMix } from '../../net/cli/load/mix/message-mix.ts'
import { topicsOf } from '../../net/cli/load/mix/mix-options.ts'
import { OPAQUE_FIRST } from '../../net/cli/load/opaque-slots.ts'
import { LoadKeys, SendPool } from '../../net/cli/load/send-pool.ts'
import { TopicNames } from '../../net/cli/load/topic-names.ts'
import { UpdateConsumerOffsetRequestHeader } from '../../net/protocol/consumer-offset.ts'
import { encodeHeaderFields } from '../../net/protocol/header-table.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { encodeFrame } from '../../net/remoting/command-codec.ts'
import { createRequest } from '../../net/remoting/remoting-command.ts'
import type { CountedRequest } from './count-row.ts'

/** Sends go to the topics of the realistic mix. Pulls and acks are for the first. */
export const TOPICS = topicsOf({ mix: 'realistic' })
const TOPIC = TOPICS.at(0)
export const QUEUE_COUNT = 4
/** The topic of waiting pulls, with one queue. */
export const AWAITED_TOPIC = 'Awaited'
const GROUP = 'counting'
/** That of Java's push consumer. */
const SUSPEND_MS = 15_000

/**
 * Pulls read these offsets of each queue again and again. All have the same number of digits, so
 * that all requests have the same length.
 */
const PULLED_FIRST = 1000
const PULLED_COUNT = 256

/** Builds requests as the Java client sends them. */
export class RequestFrames {
  readonly #sends: SendPool
  readonly #pulls: readonly OffsetFrames[]
  readonly #waitingPulls: OffsetFrames
  readonly #awaitedSends: SendPool
  #count = 0
  #awaitedOffset = 0

  constructor(brokerName: string, bodyBytes = 128) {
    const place = { topics: TOPICS, brokerName, queueCount: QUEUE_COUNT }
    const awaited = { topics: new TopicNames(AWAITED_TOPIC), brokerName, queueCount: 1 }
    const mix = realisticMix(bodyBytes)
    const keys = new LoadKeys(Date.now())
    this.#sends = new SendPool({ mix, ...place }, keys)
    this.#awaitedSends = new SendPool({ mix, ...awaited }, keys)
    const reading = { consumerGroup: GROUP, messageCountMax: 1 }
    this.#pulls = Array.from({ length: QUEUE_COUNT }, (_, queueId) => {
      return pullFrames(reading, { topic: TOPIC, brokerName }, queueId)
    })
    const waiting = { ...reading, suspendMs: SUSPEND_MS }
    this.#waitingPulls = pullFrames(waiting, { topic: AWAITED_TOPIC, brokerName }, 0)
  }

  /** The next `count` requests, to be written at once. The mix chooses the queues of sends. */
  take(request: CountedRequest, count: number): Buffer {
    const output = new LoadOutput()
    for (const end = this.#count + count; this.#count < end; this.#count += 1) {
      const opaque = OPAQUE_FIRST + (this.#count % OPAQUE_FIRST)
      const queueId = this.#count % QUEUE_COUNT
      const offset = PULLED_FIRST + (Math.floor(this.#count / QUEUE_COUNT) % PULLED_COUNT)
      if (request === 'pull') this.#pulls[queueId]!.write(output, opaque, offset)
      else if (request === 'ack') writeAck(output, opaque, queueId)
      else if (request === 'waiting-pull') {
        this.#waitingPulls.write(output, opaque, this.#awaitedOffset++)
        this.#awaitedSends.write(output, opaque + 1, Date.now(), 0)
      } else this.#sends.write(output, opaque, Date.now(), 0)
    }
    return output.collected()
  }
}

/** Commits a consumer offset. */
function writeAck(output: LoadOutput, opaque: number, queueId: number): void {
  const header = { consumerGroup: GROUP, topic: TOPIC, queueId, commitOffset: PULLED_FIRST }
  const extFields = encodeHeaderFields(UpdateConsumerOffsetRequestHeader, header)
  const request = createRequest(RequestCode.UPDATE_CONSUMER_OFFSET, { extFields })
  const frame = encodeFrame({ ...request, language: 'JAVA', opaque })
  const at = output.reserve(frame.length)
  output.buffer.set(frame, at)
}
