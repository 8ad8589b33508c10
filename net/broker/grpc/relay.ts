/**
 * Lets every member of an elected group serve gRPC clients: a slave relays each connection to its
 * master, with a ticket for the client's address. TLS ends at the slave.
 *
 * The slave sends nothing of its own. A client whose connection is closed that early tries the
 * next address of its route, and its calls wait while it connects.
 */
import type { Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance, sleep } from '../../../engine/base/real-timers.ts'
import type { PeerAddress } from '../../grpc/operations.ts'
import type { ClientSocket } from '../../remoting/client-socket.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { connectWith } from './grpc-cluster.ts'
import type { GrpcReplicas } from './grpc-replicas.ts'
import type { Serve, Tickets } from './tickets.ts'

/** A connection waits this long for an election. Clients give a call 3 s. */
const ELECTION_MS = 2000
const RETRY_MS = 50

type RelayParts = Pick<GatewayParts, 'config' | 'isLeading' | 'logger' | 'tls'>

export class Relay {
  readonly #parts: RelayParts
  readonly #replicas: GrpcReplicas
  readonly #tickets: Tickets
  readonly #log: LimitedLogger
  /** The connections of a slave, each with the address of its master; empty without one. */
  readonly #masters = new Map<ClientSocket, string>()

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
    if (socket.destroyed) {
      upstream?.destroy()
      return
    }
    this.#masters.set(socket, master)
    if (upstream === undefined) {
      serve()
      return
    }
    socket.once('close', () => upstream.destroy())
    upstream.once('close', () => socket.end(() => socket.destroy()))
    socket.setTimeout(this.#parts.config.idleMs, () => socket.destroy())
    socket.pipe(upstream).pipe(socket)
  }

  /** @returns undefined for a master that takes no relayed connections, such as RocketMQ's */
  async #open(master: string, client: PeerAddress): Promise<Socket | undefined> {
    const ticket = await this.#tickets.request(master, client)
    return ticket && connectWith(ticket, master, this.#parts.tls)
  }
}
