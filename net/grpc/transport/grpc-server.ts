/** The connections of a gRPC port, on the sockets that the broker hands over. */
import type { Socket } from 'node:net'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { MIB, SECOND_MS } from '../../../engine/base/units.ts'
import { within } from '../../../engine/base/within.ts'
import { normaliseHost } from '../../remoting/address.ts'
import type { ClientSocket } from '../../remoting/client-socket.ts'
import { LoneClient } from '../../remoting/lone-client.ts'
import { SharedOutput } from '../../remoting/shared-output.ts'
import { Admission } from '../admission.ts'
import { HeaderSchema } from '../http2/header-decoder.ts'
import type { Operations, PeerAddress } from '../operations.ts'
import { loadMethods } from '../protocol/definitions.ts'
import { metadataReaders } from '../protocol/metadata.ts'
import type { Call } from './call.ts'
import { Entrance, type EntranceParts } from './entrance.ts'
import { type ConnectionHost, GrpcConnection } from './grpc-connection.ts'
import { MemoryBudget } from './memory-budget.ts'

/** A request may be this large, or hold one message of the largest size. */
const REQUEST_BYTES_MIN = 32 * MIB
const ENVELOPE_BYTES = MIB
/** Time for the calls in progress when the broker stops. */
const CLOSE_MS = 2000

export interface ServerParts extends EntranceParts {
  readonly broker: Pick<Operations, 'admit' | 'open' | 'callerOf' | 'statusOf' | 'threads'>
}

export class GrpcServer implements ConnectionHost {
  readonly output = new SharedOutput()
  readonly loneClient = new LoneClient()
  readonly budget = new MemoryBudget(this)
  readonly log: LimitedLogger
  readonly onCall: (call: Call) => void
  readonly #parts: ServerParts
  readonly #entrance: Entrance
  readonly #admission: Admission
  readonly #connections = new Set<GrpcConnection>()
  #isClosing = false
  #schema: ReturnType<typeof loadSchema> | undefined

  constructor(parts: ServerParts, onCall: (call: Call) => void) {
    this.log = parts.log
    this.#admission = new Admission(parts.broker)
    this.onCall = (call) => {
      if (this.#admission.admit(call)) onCall(call)
    }
    this.#parts = parts
    const { connectionCountMax } = this.budget
    this.#entrance = new Entrance(parts, connectionCountMax, (socket) => this.#begin(socket))
  }

  /** Loaded for the first client: the layouts of lite topics need the gateway, but no codecs. */
  get schema(): ReturnType<typeof loadSchema> {
    return (this.#schema ??= loadSchema())
  }

  get requestBytesMax(): number {
    return Math.max(REQUEST_BYTES_MIN, this.#parts.settings.bodyBytesMax + ENVELOPE_BYTES)
  }

  get idleMs(): number {
    return this.#parts.settings.idleMs
  }

  /** The limit of connections, if it has rejected one lately. */
  get reachedLimit(): number | undefined {
    return this.#entrance.limit.reachedCount
  }

  get connections(): ReadonlySet<GrpcConnection> {
    return this.#connections
  }

  /** @param socket is paused, and has read nothing but `firstBytes` */
  accept(socket: Socket, firstBytes?: Buffer): void {
    this.#entrance.accept(socket, firstBytes)
  }

  /** Ends late calls, and idle or stalled connections. @param nowMs by `performance.now()` */
  everySecond(nowMs: number): void {
    for (const connection of this.#connections) connection.sweep(nowMs, SECOND_MS)
    this.budget.everySecond()
  }

  /** Lets the calls in progress finish, and ends all connections. */
  async close(): Promise<void> {
    this.#isClosing = true
    const connections = [...this.#connections]
    const closed = Promise.all(connections.map((one) => one.closed)).then(() => undefined)
    for (const connection of connections) connection.drain()
    await within(CLOSE_MS, closed)
    this.#entrance.close()
    await closed
  }

  #begin(socket: ClientSocket): void {
    this.#parts.broker.admit(socket, addressOf(socket), (address) => this.#serve(socket, address))
  }

  #serve(socket: ClientSocket, address: PeerAddress): void {
    if (this.#isClosing || socket.destroyed || socket.remoteAddress === undefined) {
      socket.destroy()
      return
    }
    const peer = this.#parts.broker.open(address, {
      onClosed: () => connection.end(),
      onAccessChange: (userName) => this.#admission.recheck(connection, userName),
    })
    const connection: GrpcConnection = new GrpcConnection(socket, peer, this)
    this.#connections.add(connection)
    void connection.closed.then(() => {
      this.#connections.delete(connection)
      return peer.close()
    })
    this.#entrance.readInto(socket, connection)
  }
}

function addressOf(socket: ClientSocket): PeerAddress {
  return {
    remoteHost: normaliseHost(socket.remoteAddress ?? ''),
    remotePort: socket.remotePort ?? 0,
    localHost: normaliseHost(socket.localAddress ?? ''),
    localPort: socket.localPort ?? 0,
    isEncrypted: socket.encrypted === true,
  }
}

function loadSchema() {
  return new HeaderSchema(metadataReaders(loadMethods()))
}
