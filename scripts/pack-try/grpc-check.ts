import { connect } from 'node:http2'
import { buffer } from 'node:stream/consumers'

const HEADERS = {
  ':method': 'POST',
  ':path': '/apache.rocketmq.v2.MessagingService/QueryRoute',
  'content-type': 'application/grpc',
  'x-mq-client-id': 'check',
}
/** gRPC's prefix, and a request for the route of topic `T`. */
const REQUEST = Buffer.from('00000000050a03120154', 'hex')

/** Asks for a route over TLS, which needs the thread, its libraries and the protocol's files. */
export async function checkGrpc(address: string): Promise<void> {
  const session = connect(`https://${address}`, { rejectUnauthorized: false })
  // The stream fails with it.
  session.on('error', () => undefined)
  try {
    const response = await buffer(session.request(HEADERS).end(REQUEST))
    if (!response.includes('OK')) throw new Error(`gRPC returns no route: ${response.toString()}`)
  } finally {
    session.destroy()
  }
}
