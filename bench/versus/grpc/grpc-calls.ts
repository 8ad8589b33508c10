/** The calls of a producer and of a simple consumer, as Apache's clients make them. */
import { randomBytes } from 'node:crypto'
import { realisticMix } from '../../../net/cli/load/mix/message-mix.ts'
import { MessageSource } from '../../../net/cli/load/mix/message-source.ts'
import type { TopicNames } from '../../../net/cli/load/topic-names.ts'
import { ClientType, Encoding, MessageType, timeOf } from '../../../net/grpc/protocol/messages.ts'
import { Code, type Status } from '../../../net/grpc/protocol/status.ts'
import type { GrpcConnection } from './grpc-connection.ts'

export interface GrpcCalls {
  /** For the telemetry stream. */
  readonly settings: object
  /** Sends one message, or receives and acknowledges some. @returns their number */
  next(connection: GrpcConnection): Promise<number>
}

interface Response {
  readonly status: Status | null
  readonly message?: {
    readonly systemProperties: { readonly messageId: string; readonly receiptHandle: string }
  } | null
}

export const QUEUE_COUNT = 8
const ALL_TAGS = { type: 1, expression: '*' }
const REQUEST_TIMEOUT = { seconds: 3 }
/** The shortest that Apache's proxy accepts. */
const POLLING_TIME = { seconds: 5 }
/** Longer than a comparison: RocketMQ would merge the acks of one round during another. */
const INVISIBLE_TIME = { seconds: 3600 }

/** One call for each message. */
export function sendCalls(topics: TopicNames, bodyBytes: number): GrpcCalls {
  const source = new MessageSource(realisticMix(bodyBytes), topics, QUEUE_COUNT)
  const idPrefix = `01${randomBytes(12).toString('hex')}`.toUpperCase()
  let count = 0
  const publishing = { topics: [...topics].map((name) => ({ name })) }
  return {
    settings: { clientType: ClientType.PRODUCER, requestTimeout: REQUEST_TIMEOUT, publishing },
    async next(connection) {
      const { body, keys, properties, queueId, tags, topic } = source.next()
      count += 1
      const systemProperties = {
        tag: tags,
        keys,
        messageId: idPrefix + String(count).padStart(8, '0'),
        bodyEncoding: Encoding.IDENTITY,
        messageType: MessageType.NORMAL,
        bornTimestamp: timeOf(Date.now()),
        bornHost: 'shop-7d9c6b5f4-x2k8p',
        queueId,
      }
      const userProperties = Object.fromEntries(properties ?? [])
      const messages = [{ topic: { name: topic }, userProperties, systemProperties, body }]
      succeeded(await connection.call<Response>('SendMessage', { messages }))
      return 1
    },
  }
}

/** Receives from the topics in turn, and acknowledges each message with a call of its own. */
export function receiveCalls(
  topics: TopicNames,
  { group: groupName, brokerName, batch }: { group: string; brokerName: string; batch: number },
): GrpcCalls {
  const group = { name: groupName }
  const subscriptions = [...topics].map((name) => ({ topic: { name }, expression: ALL_TAGS }))
  let count = 0
  return {
    settings: {
      clientType: ClientType.SIMPLE_CONSUMER,
      requestTimeout: REQUEST_TIMEOUT,
      subscription: { group, subscriptions, longPollingTimeout: POLLING_TIME },
    },
    async next(connection) {
      count += 1
      const { topic } = subscriptions[count % subscriptions.length]!
      const responses = await connection.call<Response>('ReceiveMessage', {
        group,
        messageQueue: { topic, id: -1, broker: { name: brokerName } },
        filterExpression: ALL_TAGS,
        batchSize: batch,
        invisibleDuration: INVISIBLE_TIME,
        longPollingTimeout: POLLING_TIME,
      })
      // RocketMQ may find nothing while other calls have locked the queues.
      if (responses[0]?.status?.code === Code.MESSAGE_NOT_FOUND) return 0
      const messages = succeeded(responses).flatMap(({ message }) => message ?? [])
      const acks = messages.map(({ systemProperties: { messageId, receiptHandle } }) => {
        const entries = [{ messageId, receiptHandle }]
        return connection.call<Response>('AckMessage', { group, topic, entries })
      })
      return (await Promise.all(acks)).map(succeeded).length
    },
  }
}

function succeeded(responses: readonly Response[]): readonly Response[] {
  const status = responses[0]?.status
  if (status?.code === Code.OK) return responses
  throw new Error(`a call failed with status ${status?.code}: ${status?.message}`)
}
