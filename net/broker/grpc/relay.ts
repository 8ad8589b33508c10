/**
 * Lets every member of an elected group serve gRPC clients: a slave relays each connection to its
 * master, with a ticket for the client's address. TLS ends at the slave.
 *
 * The slave sends nothing of its own. A client whose connection is closed that early tries the
 * next address of its route, and its calls wait while it connects.
 */
import { randomUUID } from 'node:crypto'
import type { Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance, sleep } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import type { PeerAddress } from '../../grpc/operations.ts'
import { DrainGrpcRelayRequestHeader } from '../../protocol/grpc-port.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { ClientSocket } from '../../remoting/client-socket.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { connectWith } from './grpc-cluster.ts'
import type { GrpcReplicas } from './grpc-replicas.ts'
import type { Serve, Tickets } from './tickets.ts'

/** A connection waits this long for an election. Clients give a call 3 s. */
const ELECTION_MS = 2000
const RETRY_MS = 50
/** The time that the relayed calls get when the slave stops. */
const DRAIN_MS = 1000

type RelayParts = Pick<GatewayParts, 'client' | 'config' | 'isLeading' | 'logger' | 'tls'>

export class Relay {
  readonly #parts: RelayParts
  readonly #replicas: GrpcReplicas
  readonly #tickets: Tickets
  readonly #log: LimitedLogger
  readonly #id = randomUUID()
  /** The connections of a slave, each with the address of its master; empty without one. */
  readonly #masters = new Map<ClientSocket, string>()
  /** Those that the master serves. */
  readonly #relayed = new Set<ClientSocket>()
  #isDraining = false

  constructor(parts: RelayParts, replicas: GrpcReplicas, tickets: Tickets) {
    this.#parts = parts
    this.#replicas = replicas
    this.#tickets = tickets
    this.#log = new LimitedLogger(parts.logger)
  }

  /** Calls `serve` if this broker handles the calls of a connection. */
  admit(socket: ClientSocket, address: PeerAddress, serve: Serve): void {
    if (!this.#parts.isLeading()) void this.#findMaster(socket, address, serve)
    else this.#tickets.admit(socket, address, serve)
  }

  /** Ends the connections that do not lead to the master: a frozen one would keep them open. */
  everySecond(): void {
    const isLeading = this.#parts.isLeading()
    const { masterAddress } = this.#replicas.member
    for (const [socket, master] of this.#masters) {
      if (isLeading ? master !== '' : master !== masterAddress) socket.destroy()
    }
  }

  /**
   * Lets the master finish the relayed calls, and close their connections. A response that was cut
   * off would leave its messages invisible, and their FIFO queue locked, for a minute.
   */
  async drain(): Promise<void> {
    if (this.#isDraining) return
    this.#isDraining = true
    const master = this.#replicas.member.masterAddress
    const sockets = [...this.#relayed].filter((socket) => this.#masters.get(socket) === master)
    if (sockets.length === 0) return
    const closed = sockets.map((socket) => new Promise((end) => socket.once('close', end)))
    const extFields = encodeHeaderFields(DrainGrpcRelayRequestHeader, { relayId: this.#id })
    const request = createRequest(RequestCode.DRAIN_GRPC_RELAY, { extFields })
    const untilMs = performance.now() + DRAIN_MS
    try {
      const { code } = await this.#parts.client.invoke(master, request, DRAIN_MS)
      // A master of an earlier release does not know the request.
      if (code === ResponseCode.SUCCESS)
        await within(untilMs - performance.now(), Promise.all(closed))
    } catch (error) {
      this.#log.warn('drain', `relayed gRPC calls are cut off: ${describeError(error)}`)
    }
  }

  async #findMaster(socket: ClientSocket, client: PeerAddress, serve: Serve): Promise<void> {
    const untilMs = performance.now() + ELECTION_MS
    socket.once('close', () => this.#masters.delete(socket))
    while (!socket.destroyed) {
      const master = this.#replicas.member.masterAddress
      const isLate = performance.now() >= untilMs
      try {
        const isHere = this.#parts.isLeading() || (master === '' && isLate)
        const upstream = isHere || master === '' ? undefined : await this.#open(master, client)
        if (isHere || master !== '') {
          this.#begin(socket, upstream, master, () => serve(client))
          return
        }
      } catch (error) {
        if (isLate) {
          this.#log.warn(
            master,
            `gRPC clients are not relayed to ${master}: ${describeError(error)}`,
          )
          socket.destroy()
        }
      }
      await sleep(RETRY_MS, undefined, { ref: false })
    }
  }

  /** Without an upstream, the client gets routes here. */
  #begin(
    socket: ClientSocket,
    upstream: Socket | undefined,
    master: string,
    serve: () => void,
  ): void {
    if (socket.destroyed || this.#isDraining) {
      socket.destroy()
      upstream?.destroy()
      return
    }
    this.#masters.set(socket, master)
    if (upstream === undefined) {
      serve()
      return
    }
    this.#relayed.add(socket)
    socket.once('close', () => {
      this.#relayed.delete(socket)
      upstream.destroy()
    })
    upstream.once('close', () => socket.end(() => socket.destroy()))
    socket.setTimeout(this.#parts.config.idleMs, () => socket.destroy())
    socket.pipe(upstream).pipe(socket)
  }

  /** @returns undefined for a master that takes no relayed connections, such as RocketMQ's */
  async #open(master: string, client: PeerAddress): Promise<Socket | undefined> {
    const ticket = await this.#tickets.request(master, { ...client, relayId: this.#id })
    return ticket && connectWith(ticket, master, this.#parts.tls)
  }
}
