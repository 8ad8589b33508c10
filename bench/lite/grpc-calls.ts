/** The same requests over gRPC, as Apache's producer and simple consumers make them. */
import { randomBytes, randomUUID } from 'node:crypto'
import { ClientType, Encoding, MessageType, timeOf } from '../../net/grpc/protocol/messages.ts'
import { LITE_ACTIONS } from '../../net/protocol/lite-topic.ts'
import { ALL_TAGS, checkStatus, propertiesIn, REQUEST_TIMEOUT } from '../versus/grpc/grpc-calls.ts'
import { encodeRequest, GrpcConnection, service } from '../versus/grpc/grpc-connection.ts'
import { brokerName } from '../versus/sides/side.ts'
import {
  BATCH_COUNT,
  type Calls,
  type Channel,
  CONSUMER_COUNT,
  INVISIBLE_MS,
  messagesOf,
  POLL_MS,
  PRODUCER_COUNT,
} from './calls.ts'

const SystemProperties = service.lookupType('SystemProperties')
const longPollingTimeout = { seconds: POLL_MS / 1000 }
const ID_DIGITS = 12
/** The benchmark's HTTP/2 client sends a request as one frame. */
const NAMES_PER_FRAME = 500

export async function openGrpcCalls(endpoint: string, channel: Channel): Promise<Calls> {
  const { isLite } = channel
  const [topic, group] = [{ name: channel.topic }, { name: channel.group }]
  const open = (length: number, settings: object) => {
    const all = { requestTimeout: REQUEST_TIMEOUT, ...settings }
    return Promise.all(Array.from({ length }, () => GrpcConnection.open(endpoint, false, all)))
  }
  const publishing = { topics: [topic] }
  const producers = await open(PRODUCER_COUNT, { clientType: ClientType.PRODUCER, publishing })
  const consumers = await open(CONSUMER_COUNT, {
    clientType: isLite ? ClientType.LITE_SIMPLE_CONSUMER : ClientType.SIMPLE_CONSUMER,
    subscription: { group, subscriptions: [{ topic, expression: ALL_TAGS }], longPollingTimeout },
  })
  const nextSend = sendRequests(channel)
  return {
    send: (producer, name, queueId) =>
      call(producers[producer]!, 'SendMessage', nextSend(name, queueId)),
    // Its load keeps its names, so adding them is enough.
    async subscribe(consumer, names) {
      for (let at = 0; at < names.length; at += NAMES_PER_FRAME) {
        const liteTopicSet = names.slice(at, at + NAMES_PER_FRAME)
        const request = { action: LITE_ACTIONS.indexOf('PARTIAL_ADD'), topic, group, liteTopicSet }
        await call(consumers[consumer]!, 'SyncLiteSubscription', request)
      }
    },
    async consume(consumer) {
      const connection = consumers[consumer]!
      const receive = encodeRequest('ReceiveMessage', {
        group,
        messageQueue: { topic, id: isLite ? -1 : consumer, broker: { name: brokerName } },
        filterExpression: ALL_TAGS,
        batchSize: BATCH_COUNT,
        invisibleDuration: { seconds: INVISIBLE_MS / 1000 },
        longPollingTimeout,
        attemptId: randomUUID(),
      })
      const acks = propertiesIn(await connection.call('ReceiveMessage', receive)).map((bytes) => {
        const { messageId, receiptHandle, liteTopic } = SystemProperties.decode(bytes)
        const entries = [{ messageId, receiptHandle, liteTopic }]
        return call(connection, 'AckMessage', { group, topic, entries })
      })
      return (await Promise.all(acks)).length
    },
    async close() {
      for (const connection of [...producers, ...consumers]) connection.close()
    },
  }
}

function sendRequests(channel: Channel): (name: string, queueId: number) => object {
  const source = messagesOf(channel)
  const idPrefix = `01${randomBytes(10).toString('hex')}`.toUpperCase()
  let count = 0
  return (name, queueId) => {
    const { body, keys, properties, tags, topic } = source.next()
    const systemProperties = {
      tag: tags,
      keys,
      messageId: idPrefix + String(++count).padStart(ID_DIGITS, '0'),
      bodyEncoding: Encoding.IDENTITY,
      messageType: channel.isLite ? MessageType.LITE : MessageType.FIFO,
      bornTimestamp: timeOf(Date.now()),
      bornHost: 'chat-7d9c6b5f4-x2k8p',
      queueId,
      liteTopic: channel.isLite ? name : undefined,
      messageGroup: channel.isLite ? undefined : name,
    }
    const userProperties = Object.fromEntries(properties ?? [])
    return { messages: [{ topic: { name: topic }, userProperties, systemProperties, body }] }
  }
}

async function call(connection: GrpcConnection, method: string, request: object): Promise<void> {
  checkStatus(await connection.call(method, encodeRequest(method, request)))
}
