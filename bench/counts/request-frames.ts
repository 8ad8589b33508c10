import { pullFrames } from '../../net/cli/load/consumer-frames.ts'
import type { OffsetFrames } from '../../net/cli/load/frame-template.ts'
import { LaneOutput } from '../../net/cli/load/lane-output.ts'
import { realisticMix } from '../../net/cli/load/mix/message-mix.ts'
import { topicsOf } from '../../net/cli/load/mix/mix-options.ts'
import { OPAQUE_FIRST } from '../../net/cli/load/opaque-slots.ts'
import { LoadKeys, SendPool } from '../../net/cli/load/send-pool.ts'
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
const GROUP = 'counting'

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
  #count = 0

  constructor(brokerName: string, bodyBytes = 128) {
    const place = { topics: TOPICS, brokerName, queueCount: QUEUE_COUNT }
    this.#sends = new SendPool({ mix: realisticMix(bodyBytes), ...place }, new LoadKeys(Date.now()))
    const reading = { consumerGroup: GROUP, messageCountMax: 1 }
    this.#pulls = Array.from({ length: QUEUE_COUNT }, (_, queueId) => {
      return pullFrames(reading, { topic: TOPIC, brokerName }, queueId)
    })
  }

  /** The next `count` requests, to be written at once. The mix chooses the queues of sends. */
  take(request: CountedRequest, count: number): Buffer {
    const output = new LaneOutput()
    for (const end = this.#count + count; this.#count < end; this.#count += 1) {
      const opaque = OPAQUE_FIRST + (this.#count % OPAQUE_FIRST)
      const queueId = this.#count % QUEUE_COUNT
      const offset = PULLED_FIRST + (Math.floor(this.#count / QUEUE_COUNT) % PULLED_COUNT)
      if (request === 'send') this.#sends.write(output, opaque, Date.now(), 0)
      else if (request === 'pull') this.#pulls[queueId]!.write(output, opaque, offset)
      else writeAck(output, opaque, queueId)
    }
    return output.collected()
  }
}

/** Commits a consumer offset. */
function writeAck(output: LaneOutput, opaque: number, queueId: number): void {
  const header = { consumerGroup: GROUP, topic: TOPIC, queueId, commitOffset: PULLED_FIRST }
  const extFields = encodeHeaderFields(UpdateConsumerOffsetRequestHeader, header)
  const request = createRequest(RequestCode.UPDATE_CONSUMER_OFFSET, { extFields })
  const frame = encodeFrame({ ...request, language: 'JAVA', opaque })
  const at = output.reserve(frame.length)
  output.buffer.set(frame, at)
}
