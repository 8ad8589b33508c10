/** A connection of the port on a socket in memory. */
import type { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { MIB } from '../../../engine/base/units.ts'
import type { Call, CallConnection } from '../../../net/grpc/transport/call.ts'
import { GrpcConnection } from '../../../net/grpc/transport/grpc-connection.ts'
import { GrpcServer, type ServerParts } from '../../../net/grpc/transport/grpc-server.ts'
import { type HeaderField, OPENING } from './http2/client-frames.ts'

export const IDLE_MS = 120_000
export const FIELDS: HeaderField[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/apache.rocketmq.v2.MessagingService/Heartbeat'],
]

export function open(onCall = (call: Call): void => call.readBytes(() => undefined)) {
  const lines: string[] = []
  const note = (line: string): void => void lines.push(line)
  const log = new LimitedLogger({ info: note, warn: note, error: note })
  const settings = { bodyBytesMax: MIB, idleMs: IDLE_MS }
  const broker = { callerOf: () => ({ admit: () => undefined }) }
  const server = new GrpcServer({ broker, log, settings } as unknown as ServerParts, onCall)
  const socket = new PassThrough({ highWaterMark: MIB })
  const peer = { remoteAddress: 'client' } as CallConnection['peer']
  const connection = new GrpcConnection(socket as unknown as Socket, peer, server)
  /** @returns the server's output */
  const send = async (...frames: Buffer[]): Promise<Buffer> => {
    for (const one of frames) connection.onInput(one, 0, one.length)
    await nextTurn()
    await nextTurn()
    return socket.read() ?? Buffer.alloc(0)
  }
  connection.onInput(OPENING, 0, OPENING.length)
  return { budget: server.budget, connection, lines, send }
}
