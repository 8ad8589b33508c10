import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { until } from '../../../helpers/until.ts'
import { type Capture, type CapturedRequest, isSend, SENDER, sentProperties } from './captures.ts'
import { onFrames, signedAgain, type WireFrame, withField } from './wire-frame.ts'

const END_TRANSACTION = 37
/** An offset message id ends with the physical offset, in hexadecimal. */
const OFFSET_DIGITS = 16

/**
 * Sends the requests of a capture to the broker on a port of 127.0.0.1, pipelined, on as many
 * connections as the client had. All frames go out byte for byte, except END_TRANSACTION: it gets
 * the offsets of its half message in this broker, and a new signature.
 * @returns the response to each request that gets one
 */
export async function replayCapture(
  { isSigned, requests }: Capture,
  port: number,
): Promise<ReadonlyMap<CapturedRequest, WireFrame>> {
  const responses = new Map<CapturedRequest, WireFrame>()
  const answered = requests.filter(getsResponse)
  const strays: WireFrame[] = []
  const sockets: Socket[] = []
  try {
    for (const number of new Set(requests.map(({ connection }) => connection))) {
      const own = answered.filter(({ connection }) => connection === number)
      const unanswered = new Map(own.map((request) => [request.opaque, request]))
      const socket = connect({ host: '127.0.0.1', port, noDelay: true })
      sockets[number] = socket
      onFrames(socket, (frame) => {
        if (!frame.isResponse) return
        const request = unanswered.get(frame.opaque)
        if (request === undefined) strays.push(frame)
        else responses.set(request, frame)
        unanswered.delete(frame.opaque)
      })
      await once(socket, 'connect')
    }
    for (const request of requests) {
      let frame: WireFrame = request
      if (request.code === END_TRANSACTION) {
        const half = halfMessageOf(request, requests)
        await until(() => responses.has(half))
        frame = withOffsetsOf(responses.get(half)!, request)
        if (isSigned) frame = signedAgain(frame, SENDER.secretKey)
      }
      sockets[request.connection]!.write(frame.bytes)
    }
    await until(() => responses.size === answered.length)
    // The broker closes its side after it has read the last one-way requests.
    await Promise.all(Object.values(sockets).map((socket) => once(socket.end(), 'close')))
  } finally {
    for (const socket of Object.values(sockets)) socket.destroy()
  }
  if (strays.length > 0) throw new Error(`unexpected response: ${strays[0]!.header.toString()}`)
  return responses
}

/** The physical offset in an offset message id. */
export function physicalOffsetOf(offsetMessageId: string): number {
  return Number.parseInt(offsetMessageId.slice(-OFFSET_DIGITS), 16)
}

/** The Go client marks nothing as one-way, but an unknown transaction state gets no response. */
function getsResponse({ code, fields, isOneway }: WireFrame): boolean {
  return !isOneway && !(code === END_TRANSACTION && fields.get('commitOrRollback') === '0')
}

function halfMessageOf(end: WireFrame, requests: readonly CapturedRequest[]): CapturedRequest {
  const id = end.fields.get('msgId')
  const half = requests.find((one) => isSend(one) && sentProperties(one).get('UNIQ_KEY') === id)
  if (half === undefined) throw new Error(`no half message has the id ${id}`)
  return half
}

function withOffsetsOf({ code, fields, remark }: WireFrame, end: WireFrame): WireFrame {
  if (code !== 0) throw new Error(`a half message was rejected with code ${code}: ${remark}`)
  const physicalOffset = String(physicalOffsetOf(fields.get('msgId')!))
  const moved = withField(end, 'commitLogOffset', physicalOffset)
  return withField(moved, 'tranStateTableOffset', fields.get('queueOffset')!)
}
