/** The codecs of the service. The build copies its `.proto` files from Apache's Node.js client. */
import { fileURLToPath } from 'node:url'
import protobuf from 'protobufjs'

const SERVICE = 'apache.rocketmq.v2.MessagingService'
const FILE = 'apache/rocketmq/v2/service.proto'

export interface MethodCodec {
  readonly name: string
  /** @throws when the bytes are not a request of this method */
  decode(bytes: Uint8Array): unknown
  encode(response: object): Uint8Array
}

/** Reads the definitions. */
export function loadService(): protobuf.Service {
  // Offsets and times fit into numbers. Each thread has its own copy of the library.
  Object.assign(protobuf.util, { Long: undefined })
  protobuf.configure()
  const root = new protobuf.Root()
  root.resolvePath = (_origin, path) => fileURLToPath(new URL(`./${path}`, import.meta.url))
  root.loadSync(FILE).resolveAll()
  return root.lookupService(SERVICE)
}

/** @returns the methods by their HTTP/2 path */
export function loadMethods(): ReadonlyMap<string, MethodCodec> {
  const codecs = loadService().methodsArray.map((method): MethodCodec => {
    const requests = method.resolvedRequestType!
    const responses = method.resolvedResponseType!
    return {
      name: method.name,
      decode: (bytes) => requests.decode(bytes),
      encode: (response) => responses.encode(response).finish(),
    }
  })
  return new Map(codecs.map((codec) => [`/${SERVICE}/${codec.name}`, codec]))
}
