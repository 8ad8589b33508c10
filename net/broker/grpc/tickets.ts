/**
 * Lets a broker connect to a master under the address of its client, for which policies may ask.
 *
 *     broker ── OPEN_GRPC_RELAY: the client's address ──▶ master
 *            ◀───────────────── ticket ──────────────────
 *            ── gRPC port: MARK, ticket, HTTP/2 ────────▶
 *
 * With access control, that needs a Super user. The shards of one command have none, and prove with
 * a key from their parent process that they belong together (OPEN_GRPC_SHARD_RELAY). A ticket gives
 * no permission: the master checks the signature of every call as usual.
 */
import { createHmac, randomUUID, timingSafeEqual } from 'node:crypto'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { PeerAddress } from '../../grpc/operations.ts'
import {
  OpenGrpcRelayRequestHeader,
  OpenGrpcRelayResponseHeader,
  SHARD_KEY_VARIABLE,
} from '../../protocol/grpc-port.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { ClientSocket } from '../../remoting/client-socket.ts'
import type { Peer } from '../../remoting/peer.ts'
import {
  createRequest,
  createResponse,
  type RemotingCommand,
} from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import { currentSigner } from '../base/connection-state.ts'
import type { Route } from '../base/routes.ts'
import type { GatewayParts } from './gateway-parts.ts'

/** HTTP/2 begins with a `P`. */
const MARK = 'R'
/** The mark and a UUID. */
const PREFACE_BYTES = 37
const VALID_MS = 10_000
const COUNT_MAX = 65_536
const TIMEOUT_MS = 1000

type TicketParts = Pick<GatewayParts, 'client' | 'config' | 'guard' | 'isLeading' | 'logger'>
export type Serve = (address: PeerAddress) => void

export interface Ticket {
  /** The master's gRPC port; 0 when it has none. */
  readonly port: number
  /** The first bytes of the connection. */
  readonly preface: string
}

export class Tickets {
  readonly routes: readonly Route[] = [
    [RequestCode.OPEN_GRPC_RELAY, (request, sender) => this.#issue(request, sender)],
    [RequestCode.OPEN_GRPC_SHARD_RELAY, (request, sender) => this.#issue(request, sender)],
  ]
  readonly #parts: TicketParts
  readonly #endpoint: { readonly port: number }
  readonly #log: LimitedLogger
  readonly #shardKey = process.env[SHARD_KEY_VARIABLE] ?? ''
  /** Each is valid once. Times are by `performance.now()`. */
  readonly #issued = new Map<string, { readonly client: PeerAddress; readonly atMs: number }>()

  constructor(parts: TicketParts, endpoint: { readonly port: number }) {
    this.#parts = parts
    this.#endpoint = endpoint
    this.#log = new LimitedLogger(parts.logger)
  }

  /** @returns undefined from a master that issues none, such as RocketMQ's */
  async request(master: string, client: PeerAddress): Promise<Ticket | undefined> {
    return ticketIn(await this.#ask(master, RequestCode.OPEN_GRPC_RELAY, client))
  }

  /** @returns undefined unless both brokers are shards of one command */
  async requestAsShard(
    master: string,
    brokerName: string,
    client: PeerAddress,
  ): Promise<Ticket | undefined> {
    const proof = this.#proofOf(brokerName, client)
    if (proof === undefined) return undefined
    const response = await this.#ask(master, RequestCode.OPEN_GRPC_SHARD_RELAY, client, proof)
    return response.code === ResponseCode.NO_PERMISSION ? undefined : ticketIn(response)
  }

  /** A connection that begins with a ticket is served under the address of its client. */
  admit(socket: ClientSocket, address: PeerAddress, serve: Serve): void {
    if (this.#issued.size === 0) {
      serve(address)
      return
    }
    let bytes = Buffer.alloc(0)
    const end = (): void => void socket.destroy()
    const onData = (chunk: Buffer): void => {
      bytes = Buffer.concat([bytes, chunk])
      const length = bytes.toString('latin1', 0, MARK.length) === MARK ? PREFACE_BYTES : 0
      if (bytes.length < length) return
      socket.off('data', onData).setTimeout(0, end).pause()
      if (bytes.length > length) socket.unshift(bytes.subarray(length))
      const ticket = bytes.toString('latin1', MARK.length, length)
      const client = length === 0 ? address : this.#issued.get(ticket)?.client
      this.#issued.delete(ticket)
      if (client !== undefined) return serve(client)
      this.#log.warn('ticket', `${address.remoteHost} relays a gRPC client without a valid ticket`)
      end()
    }
    socket.setTimeout(this.#parts.config.idleMs, end).on('data', onData).resume()
  }

  everySecond(nowMs: number): void {
    for (const [ticket, { atMs }] of this.#issued) {
      if (nowMs - atMs > VALID_MS) this.#issued.delete(ticket)
    }
  }

  #ask(master: string, code: number, client: PeerAddress, body?: Buffer): Promise<RemotingCommand> {
    const extFields = encodeHeaderFields(OpenGrpcRelayRequestHeader, client)
    return this.#parts.client.invoke(master, createRequest(code, { extFields, body }), TIMEOUT_MS)
  }

  /** Only a master issues tickets, and it relays nothing. So no connection is relayed twice. */
  #issue(request: RemotingCommand, sender: Peer): RemotingCommand {
    if (!this.#parts.isLeading()) {
      throw new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, 'this broker is not the master')
    }
    const { guard } = this.#parts
    const client: PeerAddress = decodeHeader(OpenGrpcRelayRequestHeader, request.extFields)
    if (request.code === RequestCode.OPEN_GRPC_SHARD_RELAY) this.#checkProof(client, request.body)
    // With `accessControl=report`, anyone gets here, and the connection may outlast that mode.
    else if (guard.isOn && !guard.isSuper(currentSigner(sender)))
      client.secondHost = sender.remoteHost
    if (this.#issued.size >= COUNT_MAX) {
      throw new BrokerError(ResponseCode.SYSTEM_BUSY, `${COUNT_MAX} tickets are unused`)
    }
    const ticket = randomUUID()
    this.#issued.set(ticket, { client, atMs: performance.now() })
    const header = { ticket, port: this.#endpoint.port }
    const extFields = encodeHeaderFields(OpenGrpcRelayResponseHeader, header)
    return createResponse(request, ResponseCode.SUCCESS, { extFields })
  }

  #checkProof(client: PeerAddress, given: Buffer): void {
    const expected = this.#proofOf(this.#parts.config.brokerName, client)
    if (expected?.length === given.length && timingSafeEqual(given, expected)) return
    throw new BrokerError(ResponseCode.NO_PERMISSION, 'the sender is no shard of the same command')
  }

  /** It names its receiver, so a foreign broker that gets one cannot use it. */
  #proofOf(brokerName: string, { remoteHost }: PeerAddress): Buffer | undefined {
    if (this.#shardKey === '') return undefined
    return createHmac('sha256', this.#shardKey).update(`${brokerName} ${remoteHost}`).digest()
  }
}

/** Whether any master issues tickets to this broker, and not only the shards of its command. */
export function getsTickets({ config, guard }: Pick<GatewayParts, 'config' | 'guard'>): boolean {
  return !guard.isOn || config.innerClientCredentials.accessKey !== ''
}

function ticketIn(response: RemotingCommand): Ticket | undefined {
  const { code, extFields, remark = `response code ${code}` } = response
  if (code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) return undefined
  if (code === ResponseCode.NO_PERMISSION) {
    throw new Error(`it rejects this broker (innerClientAuthenticationCredentials): ${remark}`)
  }
  if (code !== ResponseCode.SUCCESS) throw new Error(remark)
  const { port, ticket } = decodeHeader(OpenGrpcRelayResponseHeader, extFields)
  return { port, preface: MARK + ticket }
}
