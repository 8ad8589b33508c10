/** The codecs of the service. The build copies its `.proto` files from Apache's Node.js client. */
import { fileURLToPath } from 'node:url'
import protobuf from 'protobufjs'
import { RequestReader } from './request-reader.ts'

export const SERVICE = 'apache.rocketmq.v2.MessagingService'
const FILE = 'apache/rocketmq/v2/service.proto'
/** The standard health service of gRPC. The status is an enum, which is an `int32` on the wire. */
const HEALTH = `
  syntax = "proto3";
  package grpc.health.v1;
  message Request { string service = 1; }
  message Response { int32 status = 1; }
  service Health {
    rpc Check(Request) returns (Response);
    rpc Watch(Request) returns (stream Response);
  }`

export interface MethodCodec {
  readonly name: string
  readonly path: string
  /** Whether it belongs to the health service, which has no credentials and no `Status`. */
  readonly isHealth: boolean
  /**
   * @param memory is told how much heap the request takes
   * @throws {RequestTooLarge} or another error when the bytes are not a request of this method
   */
  decode(bytes: Uint8Array, memory?: { holdHeap(bytes: number): void }): unknown
  encode(response: object): Buffer
}

let service: protobuf.Service | undefined
let messageType: protobuf.Type | undefined

/** The fields of a `Message`. */
export function encodeMessage(message: object): Uint8Array {
  messageType ??= loadService().lookupType('Message')
  return messageType.encode(message).finish()
}

/** Reads the definitions, once. */
export function loadService(): protobuf.Service {
  if (service !== undefined) return service
  const root = new protobuf.Root()
  root.resolvePath = (_origin, path) => fileURLToPath(new URL(`./${path}`, import.meta.url))
  root.loadSync(FILE).resolveAll()
  useNumbers(root)
  service = root.lookupService(SERVICE)
  return service
}

/** Decodes a message of {@link loadService}. */
export function decodeWithNumbers(type: protobuf.Type, bytes: Uint8Array): protobuf.Message {
  return type.decode(new RequestReader(bytes))
}

/** Missing 64-bit fields become the number 0. */
function useNumbers(namespace: protobuf.NamespaceBase): void {
  for (const nested of namespace.nestedArray) {
    if (nested instanceof protobuf.Namespace) useNumbers(nested)
    if (!(nested instanceof protobuf.Type)) continue
    for (const field of nested.fieldsArray) {
      const isZero = field.long && !field.repeated && nested.ctor.prototype[field.name] !== null
      if (isZero) nested.ctor.prototype[field.name] = 0
    }
  }
}

/** @returns the methods by their HTTP/2 path */
export function loadMethods(): ReadonlyMap<string, MethodCodec> {
  const health = protobuf.parse(HEALTH).root.resolveAll().lookupService('Health')
  return new Map([...methodsOf(loadService(), false), ...methodsOf(health, true)])
}

function methodsOf(
  { fullName, methodsArray }: protobuf.Service,
  isHealth: boolean,
): [string, MethodCodec][] {
  const codecs = methodsArray.map((method): MethodCodec => {
    const requests = method.resolvedRequestType!
    const responses = method.resolvedResponseType!
    return {
      name: method.name,
      path: `/${fullName.slice(1)}/${method.name}`,
      isHealth,
      decode: (bytes, memory) => {
        const reader = new RequestReader(bytes)
        const request = requests.decode(reader)
        memory?.holdHeap(reader.heapBytes)
        return request
      },
      encode: (response) => responses.encode(response).finish() as Buffer,
    }
  })
  return codecs.map((codec) => [codec.path, codec])
}
