import { randomUUID } from 'node:crypto'
import type protobuf from 'protobufjs'
import { loadService } from '../../../net/grpc/protocol/definitions.ts'
import { Headers, Http2Client } from './http2-client.ts'

/** gRPC's prefix of a message: a flag for compression, and the length. */
const LENGTH_AT = 1
const PREFIX_BYTES = 5
const REQUEST_ID = 'x-mq-request-id'
const service = loadService()

/** One gRPC client with its own connection. Its calls have the headers of Apache's Java client. */
export class GrpcConnection {
  readonly #client: Http2Client
  /** By the name of the method. */
  readonly #headers = new Map<string, Headers>()

  private constructor(client: Http2Client, endpoint: string) {
    this.#client = client
    const clientId = `versus@${process.pid}@${randomUUID().slice(0, 8)}`
    for (const { name } of service.methodsArray) {
      const headers = new Headers({
        ':method': 'POST',
        ':scheme': 'http',
        ':authority': endpoint,
        ':path': `/${service.fullName.slice(1)}/${name}`,
        'content-type': 'application/grpc',
        te: 'trailers',
        'grpc-timeout': name === 'Telemetry' ? '8760H' : '30S',
        'x-mq-client-id': clientId,
        'x-mq-client-version': '5.2.2',
        'x-mq-date-time': new Date().toISOString().replaceAll(/[-:]|\.\d+/g, ''),
        'x-mq-language': 'JAVA',
        'x-mq-protocol': 'v2',
        [REQUEST_ID]: randomUUID(),
      })
      this.#headers.set(name, headers)
    }
  }

  /** Connects, and sends the client's settings on a telemetry stream that stays open. */
  static async open(endpoint: string, settings: object): Promise<GrpcConnection> {
    const connection = new GrpcConnection(await Http2Client.open(endpoint), endpoint)
    await connection.#request(service.methods['Telemetry']!, { settings }, true)
    return connection
  }

  /** @returns the responses of the call. @throws when there is none */
  async call<Response>(name: string, request: object): Promise<Response[]> {
    const method = service.methods[name]!
    const bytes = await this.#request(method, request, false)
    const responses: unknown[] = []
    for (let at = 0; at < bytes.length; ) {
      const end = at + PREFIX_BYTES + bytes.readUInt32BE(at + LENGTH_AT)
      responses.push(method.resolvedResponseType!.decode(bytes.subarray(at + PREFIX_BYTES, end)))
      at = end
    }
    return responses as Response[]
  }

  close(): void {
    this.#client.close()
  }

  #request(method: protobuf.Method, request: object, staysOpen: boolean): Promise<Buffer> {
    const message = method.resolvedRequestType!.encode(request).finish()
    const frame = Buffer.allocUnsafe(PREFIX_BYTES + message.length)
    frame[0] = 0
    frame.writeUInt32BE(message.length, LENGTH_AT)
    frame.set(message, PREFIX_BYTES)
    const headers = this.#headers.get(method.name)!
    headers.values.get(REQUEST_ID)!.write(randomUUID(), 'latin1')
    return this.#client.request(headers, frame, staysOpen)
  }
}
