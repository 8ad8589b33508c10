/** The calls of a producer and of a simple consumer, as Apache's clients make them. */
import { randomBytes } from 'node:crypto'
import protobuf from 'protobufjs'
import { realisticMix } from '../../../net/cli/load/mix/message-mix.ts'
import { MessageSource } from '../../../net/cli/load/mix/message-source.ts'
import type { TopicNames } from '../../../net/cli/load/topic-names.ts'
import { ClientType, Encoding, MessageType, timeOf } from '../../../net/grpc/protocol/messages.ts'
import { Code } from '../../../net/grpc/protocol/status.ts'
import { encodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import {
  defaultSubscriptionGroup,
  SubscriptionGroupConfig,
} from '../../../net/protocol/subscription-group.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import {
  encodeRequest,
  type GrpcConnection,
  LENGTH_AT,
  PREFIX_BYTES,
  withPrefix,
} from './grpc-connection.ts'

export interface GrpcCalls {
  /** For the telemetry stream. */
  readonly settings: object
  /** Sends one message, or receives and acknowledges some. @returns their number */
  next(connection: GrpcConnection): Promise<number>
}

export const QUEUE_COUNT = 8
const TIMEOUT_MS = 10_000
export const ALL_TAGS = { type: 1, expression: '*' }
export const REQUEST_TIMEOUT = { seconds: 3 }
/** The shortest that Apache's proxy accepts. */
const POLLING_TIME = { seconds: 5 }
/** Longer than a comparison: RocketMQ would merge the acks of one round during another. */
const INVISIBLE_TIME = { seconds: 3600 }
/** So many different sends are encoded beforehand. Each use gives one a new id. */
const SEND_COUNT = 65_536
const ID_DIGITS = 8
/** Numbers of fields in the protocol. */
const Path = { CODE: [1, 1], PROPERTIES: [2, 3], MESSAGE_ID: [3], RECEIPT_HANDLE: [12] } as const
const AckTag = { ENTRY: 0x1a, MESSAGE_ID: 0x0a, RECEIPT_HANDLE: 0x12 } as const
const WIRE_TYPE_BITS = 3
const WIRE_TYPE_MASK = 7

/** One call for each message. */
export function sendCalls(topics: TopicNames, bodyBytes: number): GrpcCalls {
  const source = new MessageSource(realisticMix(bodyBytes), topics, QUEUE_COUNT)
  const idPrefix = `01${randomBytes(12).toString('hex')}`.toUpperCase()
  const sends = Array.from({ length: SEND_COUNT }, () => {
    const { body, keys, properties, queueId, tags, topic } = source.next()
    const systemProperties = {
      tag: tags,
      keys,
      messageId: idPrefix + '0'.repeat(ID_DIGITS),
      bodyEncoding: Encoding.IDENTITY,
      messageType: MessageType.NORMAL,
      bornTimestamp: timeOf(Date.now()),
      bornHost: 'shop-7d9c6b5f4-x2k8p',
      queueId,
    }
    const userProperties = Object.fromEntries(properties ?? [])
    const messages = [{ topic: { name: topic }, userProperties, systemProperties, body }]
    const request = encodeRequest('SendMessage', { messages })
    return { request, digitsAt: request.indexOf(idPrefix) + idPrefix.length }
  })
  let count = 0
  const publishing = { topics: [...topics].map((name) => ({ name })) }
  return {
    settings: { clientType: ClientType.PRODUCER, requestTimeout: REQUEST_TIMEOUT, publishing },
    async next(connection) {
      count += 1
      const { request, digitsAt } = sends[count % SEND_COUNT]!
      request.write(String(count).padStart(ID_DIGITS, '0'), digitsAt, 'latin1')
      checkStatus(await connection.call('SendMessage', request))
      return 1
    },
  }
}

/** A new group starts at the first message of its topics. @returns its name */
export async function createGroup(broker: string): Promise<string> {
  await using client = new RemotingClient()
  const group = `versus-${Date.now().toString(36)}`
  const body = encodeBody(SubscriptionGroupConfig, defaultSubscriptionGroup(group))
  const request = createRequest(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, { body })
  const { code, remark } = await client.invoke(broker, request, TIMEOUT_MS)
  if (code !== ResponseCode.SUCCESS) throw new Error(`cannot create the group: ${remark}`)
  return group
}

/** Receives from the topics in turn, and acknowledges each message with a call of its own. */
export function receiveCalls(
  topics: TopicNames,
  { group: groupName, brokerName, batch }: { group: string; brokerName: string; batch: number },
): GrpcCalls {
  const group = { name: groupName }
  const subscriptions = [...topics].map((name) => ({ topic: { name }, expression: ALL_TAGS }))
  const requests = subscriptions.map(({ topic }) => ({
    receive: encodeRequest('ReceiveMessage', {
      group,
      messageQueue: { topic, id: -1, broker: { name: brokerName } },
      filterExpression: ALL_TAGS,
      batchSize: batch,
      invisibleDuration: INVISIBLE_TIME,
      longPollingTimeout: POLLING_TIME,
    }),
    ackHead: encodeRequest('AckMessage', { group, topic }).subarray(PREFIX_BYTES),
  }))
  let count = 0
  return {
    settings: {
      clientType: ClientType.SIMPLE_CONSUMER,
      requestTimeout: REQUEST_TIMEOUT,
      subscription: { group, subscriptions, longPollingTimeout: POLLING_TIME },
    },
    async next(connection) {
      count += 1
      const { receive, ackHead } = requests[count % requests.length]!
      const acks = propertiesIn(await connection.call('ReceiveMessage', receive)).map(
        (properties) => connection.call('AckMessage', ackOf(ackHead, properties)),
      )
      return (await Promise.all(acks)).map(checkStatus).length
    },
  }
}

/** The encoded system properties of each message that a receive has returned. */
export function propertiesIn(responses: Buffer): Uint8Array[] {
  // RocketMQ may find nothing while other calls have locked the queues.
  if (codeOf(responses) === Code.MESSAGE_NOT_FOUND) return []
  checkStatus(responses)
  const all: Uint8Array[] = []
  for (let at = 0; at < responses.length;) {
    const end = at + PREFIX_BYTES + responses.readUInt32BE(at + LENGTH_AT)
    const properties = find(responses.subarray(at + PREFIX_BYTES, end), Path.PROPERTIES)?.bytes()
    if (properties !== undefined) all.push(properties)
    at = end
  }
  return all
}

function ackOf(head: Buffer, properties: Uint8Array): Buffer {
  const entry = protobuf.Writer.create().uint32(AckTag.ENTRY).fork()
  entry.uint32(AckTag.MESSAGE_ID).bytes(find(properties, Path.MESSAGE_ID)!.bytes())
  entry.uint32(AckTag.RECEIPT_HANDLE).bytes(find(properties, Path.RECEIPT_HANDLE)!.bytes())
  return withPrefix(Buffer.concat([head, entry.ldelim().finish()]))
}

/** Reads no more of a message than the way to one field. @returns a reader at its value */
function find(message: Uint8Array, path: readonly number[]): protobuf.Reader | undefined {
  const reader = protobuf.Reader.create(message)
  for (let depth = 0, end = reader.len; reader.pos < end;) {
    const tag = reader.uint32()
    if (tag >>> WIRE_TYPE_BITS !== path[depth]) reader.skipType(tag & WIRE_TYPE_MASK)
    else if (++depth === path.length) return reader
    else end = reader.uint32() + reader.pos
  }
  return undefined
}

/** The status is in the first response. */
function codeOf(responses: Buffer): number | undefined {
  return find(responses.subarray(PREFIX_BYTES), Path.CODE)?.int32()
}

export function checkStatus(responses: Buffer): void {
  const code = codeOf(responses)
  if (code !== Code.OK)
    throw new Error(`a call failed with status ${code}: ${responses.toString()}`)
}
