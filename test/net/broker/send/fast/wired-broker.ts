import { readSync } from 'node:fs'
import { LimitedLogger } from '../../../../../engine/base/limited-logger.ts'
import { silentLogger } from '../../../../../engine/base/logger.ts'
import { nodeFileSystem } from '../../../../../engine/file/node-file-system.ts'
import { parseHost } from '../../../../../engine/format/host.ts'
import type { LinearMemory } from '../../../../../engine/simd/linear-memory.ts'
import { BrokerParts } from '../../../../../net/broker/broker-parts.ts'
import {
  type BrokerOptions,
  parseBrokerConfig,
} from '../../../../../net/broker/options/broker-config.ts'
import { BrokerSettings } from '../../../../../net/broker/options/broker-settings.ts'
import { registrationCheck } from '../../../../../net/broker/registration/registration-check.ts'
import { decodeFrame, encodeFrame } from '../../../../../net/remoting/command-codec.ts'
import { RemotingError } from '../../../../../net/remoting/errors.ts'
import { InflightBytes } from '../../../../../net/remoting/inflight-bytes.ts'
import { RemotingClient } from '../../../../../net/remoting/remoting-client.ts'
import { isResponse, type RemotingCommand } from '../../../../../net/remoting/remoting-command.ts'
import {
  RequestDispatcher,
  type Requester,
} from '../../../../../net/remoting/request-dispatcher.ts'
import { NO_TLS } from '../../../../../net/remoting/tls/load-tls.ts'
import { Transport } from '../../../../../net/remoting/transport.ts'
import { DrivenStore } from '../../../../helpers/driven-store.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../../helpers/temporary-folder.ts'
import { rawFrameOf } from '../../../raw-frame.ts'

/**
 * A broker without sockets and threads. With a fixed clock, two of them write the same bytes for
 * the same requests.
 */
export class WiredBroker implements AsyncDisposable {
  readonly transport = new Transport()
  readonly store: DrivenStore
  readonly parts: BrokerParts
  readonly connection: Requester
  readonly #folder: TemporaryFolder = temporaryFolder('wired')
  readonly #dispatcher: RequestDispatcher
  #output: Buffer[] = []
  #readOffset = 0

  constructor(options: BrokerOptions, hosts: { readonly client: string; readonly broker: string }) {
    const { config } = parseBrokerConfig({ defaults: options })
    this.store = new DrivenStore(nodeFileSystem(), this.#folder.path, config.store)
    this.parts = new BrokerParts({
      transport: this.transport,
      settings: new BrokerSettings(config),
      store: this.store.asThreaded,
      client: new RemotingClient({}),
      tls: NO_TLS,
      logger: silentLogger,
      storeHost: parseHost(hosts.broker),
      address: hosts.broker,
      registered: () => Promise.resolve(),
      registrationCheck: () => registrationCheck([]),
    })
    const routes = { route: (code: number) => this.parts.requests.routes.get(code) }
    const inflight = new InflightBytes(2 ** 30, 2 ** 30)
    this.#dispatcher = new RequestDispatcher(routes, inflight, new LimitedLogger(silentLogger))
    let reserved = Buffer.alloc(0)
    const connection = {
      remoteHost: hosts.client,
      remotePort: 50_123,
      remoteAddress: hosts.client,
      inflightBytes: 0,
      send: (command: RemotingCommand) => this.#output.push(encodeFrame(command)),
      reserve: (bytes: number) => {
        reserved = Buffer.alloc(bytes)
        return { buffer: reserved, at: 0 }
      },
      commit: (bytes: number) => this.#output.push(reserved.subarray(0, bytes)),
      onHandled: () => undefined,
      deferResponse: () => undefined,
      completeResponse: () => undefined,
      retryHeld: () => undefined,
      previewHeld: () => undefined,
    }
    this.connection = connection as unknown as Requester
  }

  get memory(): LinearMemory {
    return this.store.log.memory!
  }

  /** Handles a frame as a connection does that the fast path has left it to. */
  async decode(frame: Buffer): Promise<void> {
    let request: RemotingCommand
    try {
      request = decodeFrame(rawFrameOf(frame)!)
    } catch (error) {
      // A real connection is closed for that.
      if (error instanceof RemotingError) return
      throw error
    }
    if (isResponse(request) || ![10, 37, 310, 320].includes(request.code)) return
    while (!this.#dispatcher.dispatch(this.connection, request, frame.length)) await this.settle()
  }

  /** Waits until everything is written, flushed and answered. */
  async settle(): Promise<void> {
    for (let tick = 0; tick < 4 || this.connection.inflightBytes > 0; tick += 1) {
      await new Promise((resolve) => setImmediate(resolve))
    }
  }

  /** The responses and the bytes of the log since the last call. */
  takeResults(): { responses: Buffer[]; log: Buffer } {
    const output = Buffer.concat(this.#output)
    const responses: Buffer[] = []
    for (let at = 0; at < output.length; at += responses.at(-1)!.length) {
      responses.push(output.subarray(at, at + 4 + output.readInt32BE(at)))
    }
    const { segments, writtenOffset } = this.store.log
    const log = Buffer.alloc(writtenOffset - this.#readOffset)
    readSync(segments.last!.fd, log, 0, log.length, this.#readOffset)
    this.#output = []
    this.#readOffset = writtenOffset
    return { responses, log }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.parts.close()
    this.store.close()
    this.#folder[Symbol.dispose]()
  }
}
