/** A client of the messaging service that sends any bytes, also invalid ones. */
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type OutgoingHttpHeaders,
  type SecureClientSessionOptions,
} from 'node:http2'
import type { Socket } from 'node:net'
import { fileURLToPath } from 'node:url'
import protobuf from 'protobufjs'
import type { Credentials } from '../../../net/protocol/request-signature.ts'
import { parseAddress } from '../../../net/remoting/address.ts'
import { newName } from '../../helpers/running-standalone.ts'
import { until } from '../../helpers/until.ts'

const SERVICE = 'apache.rocketmq.v2.MessagingService'
const FOLDER = new URL('../../../net/grpc/protocol/', import.meta.url)
const root = new protobuf.Root()
root.resolvePath = (_origin, path) => fileURLToPath(new URL(path, FOLDER))
root.loadSync('apache/rocketmq/v2/service.proto').resolveAll()

/** A response with the names of enum values, and with numbers for 64-bit integers. */
// oxlint-disable-next-line typescript/no-explicit-any
export type Decoded = any

export interface ClientOptions {
  readonly clientId?: string
  readonly credentials?: Credentials | undefined
  readonly localAddress?: string
  /** An open connection to use. */
  readonly socket?: Socket
  readonly tls?: SecureClientSessionOptions
}

export function frameOf(message: Uint8Array, announcedBytes = message.length): Buffer {
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(announcedBytes, 1)
  return Buffer.concat([prefix, message])
}

export class ClientCall {
  readonly responses: Decoded[] = []
  /** The gRPC status; -1 when the stream ended without one. */
  readonly ended: Promise<{ readonly status: number; readonly details: string }>
  readonly stream: ClientHttp2Stream
  readonly #method: protobuf.Method | undefined
  #rest = Buffer.alloc(0)
  /** Follow `#rest`, and are joined with it when they complete a response. */
  readonly #chunks: Buffer[] = []
  #missingBytes = 0

  constructor(stream: ClientHttp2Stream, method: string) {
    this.stream = stream
    this.#method = root.lookupService(SERVICE).methods[method]
    // A stream that fails is closed, too.
    stream.on('error', () => undefined)
    stream.on('data', (chunk: Buffer) => this.#receive(chunk))
    let last: Record<string, unknown> = {}
    for (const event of ['response', 'trailers']) {
      stream.on(event, (headers) => {
        last = headers
      })
    }
    this.ended = new Promise((resolve) => {
      const end = (): void => {
        const details = decodeURIComponent(String(last['grpc-message']))
        resolve({ status: Number(last['grpc-status'] ?? -1), details })
      }
      stream.on('end', end).on('close', end)
    })
  }

  encode(request: object): Buffer {
    const type = this.#method!.resolvedRequestType!
    return frameOf(type.encode(type.fromObject(request)).finish())
  }

  /** Waits for the first response that has this field. */
  async next(field: string): Promise<Decoded> {
    await until(() => this.responses.some((response) => field in response))
    const index = this.responses.findIndex((response) => field in response)
    return this.responses.splice(index, 1)[0][field]
  }

  #receive(chunk: Buffer): void {
    const type = this.#method!.resolvedResponseType!
    this.#chunks.push(chunk)
    this.#missingBytes -= chunk.length
    if (this.#missingBytes > 0) return
    this.#rest = Buffer.concat([this.#rest, ...this.#chunks.splice(0)])
    while (this.#rest.length >= 5 && this.#rest.length >= 5 + this.#rest.readUInt32BE(1)) {
      const end = 5 + this.#rest.readUInt32BE(1)
      const message = type.decode(this.#rest.subarray(5, end))
      this.responses.push(type.toObject(message, { enums: String, longs: Number, defaults: true }))
      this.#rest = this.#rest.subarray(end)
    }
    const { length } = this.#rest
    this.#missingBytes = length < 5 ? 0 : 5 + this.#rest.readUInt32BE(1) - length
  }
}

export class GrpcClient implements Disposable {
  readonly clientId: string
  readonly session: ClientHttp2Session
  readonly endpoints: object
  readonly #credentials: Credentials | undefined

  constructor(address: string | undefined, options: ClientOptions = {}) {
    this.clientId = options.clientId ?? newName('client')
    this.#credentials = options.credentials
    this.endpoints = { scheme: 'IPv4', addresses: [parseAddress(address!)] }
    const url = `${options.tls === undefined ? 'http' : 'https'}://${address}`
    const { localAddress, socket, tls } = options
    const own = socket && { createConnection: () => socket }
    const all = { ...tls, ...own, localAddress, maxSessionMemory: 256 }
    this.session = connect(url, all)
    // Its calls end without a status.
    this.session.on('error', () => undefined)
  }

  open(method: string, more: OutgoingHttpHeaders = {}): ClientCall {
    const headers = {
      ':method': 'POST',
      ':path': `/${SERVICE}/${method}`,
      'content-type': 'application/grpc',
      'x-mq-client-id': this.clientId,
      ...this.#signature(),
      ...more,
    }
    return new ClientCall(this.session.request(headers), method)
  }

  /** Sends the only request of a call. */
  start(method: string, request: object, headers?: OutgoingHttpHeaders): ClientCall {
    const call = this.open(method, headers)
    call.stream.end(call.encode(request))
    return call
  }

  async ask(method: string, request: object, headers?: OutgoingHttpHeaders): Promise<Decoded> {
    const [response] = await responsesOf(this.start(method, request, headers))
    return response
  }

  /** Resolves when the broker has handled all that was sent before. */
  async roundTrip(): Promise<void> {
    await this.ask('AckMessage', {})
  }

  route(topic: string, language = ''): Promise<Decoded> {
    const request = { topic: { name: topic }, endpoints: this.endpoints }
    return this.ask('QueryRoute', request, { 'x-mq-language': language })
  }

  /** @returns the message's entry, or the response if the whole request is rejected */
  async send(topic: string, body: string | Buffer, fields: object = {}): Promise<Decoded> {
    const response = await this.ask('SendMessage', { messages: [messageOf(topic, body, fields)] })
    return response.entries[0] ?? response
  }

  /** Opens the telemetry stream. */
  introduce(settings: object): ClientCall {
    const call = this.open('Telemetry')
    call.stream.write(call.encode({ settings }))
    return call
  }

  startReceive(group: string, topic: string, more: object = {}): ClientCall {
    return this.start('ReceiveMessage', receiveRequest(group, topic, more))
  }

  /** Waits until it has received `count` messages. */
  async receive(group: string, topic: string, count = 1, more: object = {}): Promise<Decoded[]> {
    const messages: Decoded[] = []
    while (messages.length < count) {
      const request = { batchSize: count - messages.length, ...more }
      const [{ status }, ...rest] = await responsesOf(this.startReceive(group, topic, request))
      if (status.code !== 'OK') throw new Error(`${status.code}: ${status.message}`)
      messages.push(...rest.flatMap(({ message }) => message ?? []))
    }
    return messages
  }

  /** Sends a request about one delivery. @returns its status code */
  async settle(method: string, group: string, message: Decoded, more = {}): Promise<string> {
    const { receiptHandle } = message.systemProperties
    const about = { group: { name: group }, topic: message.topic, receiptHandle }
    const response = await this.ask(method, { ...about, entries: [{ receiptHandle }], ...more })
    return response.status.code
  }

  async connected(): Promise<this> {
    await once(this.session, 'connect')
    return this
  }

  [Symbol.dispose](): void {
    this.session.destroy()
  }

  #signature(): OutgoingHttpHeaders {
    if (this.#credentials === undefined) return {}
    const { accessKey, secretKey } = this.#credentials
    const time = '20260101T120000Z'
    const signature = createHmac('sha1', secretKey).update(time).digest('hex').toUpperCase()
    const fields = `Credential=${accessKey}, SignedHeaders=x-mq-date-time, Signature=${signature}`
    return { 'x-mq-date-time': time, authorization: `MQv2-HMAC-SHA1 ${fields}` }
  }
}

export async function responsesOf(call: ClientCall): Promise<Decoded[]> {
  const { status, details } = await call.ended
  if (status !== 0) throw new Error(`gRPC status ${status}: ${details}`)
  return call.responses
}

/** @param fields system properties, and `userProperties` */
export function messageOf(topic: string, body: string | Buffer, fields: Decoded = {}): object {
  const { userProperties, ...system } = fields
  const systemProperties = { messageId: newName('01ID'), ...system }
  return { topic: { name: topic }, body: Buffer.from(body), userProperties, systemProperties }
}

export function receiveRequest(group: string, topic: string, more: object = {}): object {
  return {
    group: { name: group },
    messageQueue: { topic: { name: topic } },
    filterExpression: { type: 'TAG', expression: '*' },
    batchSize: 32,
    invisibleDuration: { seconds: 600 },
    longPollingTimeout: { seconds: 25 },
    ...more,
  }
}

export function producerSettings(...topics: readonly string[]): object {
  return { clientType: 'PRODUCER', publishing: { topics: topics.map((name) => ({ name })) } }
}

export function consumerSettings(group: string, topic: string, more: object = {}): object {
  const subscriptions = [{ topic: { name: topic }, expression: { type: 'TAG', expression: '*' } }]
  const subscription = { group: { name: group }, subscriptions }
  return { clientType: 'PUSH_CONSUMER', subscription, ...more }
}

export function bodiesOf(messages: readonly Decoded[]): string[] {
  return messages.map(({ body }) => Buffer.from(body).toString())
}
