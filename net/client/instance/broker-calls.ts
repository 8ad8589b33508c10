import { performance } from '../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { ReceivedCommand } from '../../remoting/command-reader.ts'
import type { Connection } from '../../remoting/connection.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { ClientError } from '../message/client-error.ts'
import { addNamespaceV2 } from '../message/namespace.ts'
import type { ClientLog } from './client-log.ts'
import { PromptCall, SilenceWatch } from './prompt-calls.ts'
import { isUnreachable, refusal, toClientError } from './remote-failure.ts'
import { WriteLines } from './write-lines.ts'

/** Options of {@link BrokerCalls}. */
export interface BrokerCallsOptions {
  readonly remoting: RemotingClient
  /** Time limit of requests that have none of their own, in milliseconds. */
  readonly timeoutMs: number
  /** Namespace that each request names in its header, unless empty. */
  readonly namespaceV2: string
  /** Makes the heartbeat that is sent first over a new connection. */
  readonly heartbeatRequest: () => RemotingCommand
  /** Called when a broker has answered over a new connection. */
  readonly onConnected: (address: string) => void
  readonly onUnreachable: (address: string) => void
  /** Called again and again while a broker does not answer. */
  readonly onSilent: (address: string) => void
  readonly log: ClientLog
}

/** A call that waits for a new connection. */
interface Connecting {
  readonly address: string
  readonly abandon: (reason: Error) => void
}

/**
 * Sends requests to brokers by address. The first request over a new connection is a heartbeat,
 * from which the broker learns the client's id and groups.
 */
export class BrokerCalls {
  readonly #options: BrokerCallsOptions
  /** Latest connection by address. */
  readonly #connections = new Map<string, Connection>()
  readonly #addresses = new WeakMap<Connection, string>()
  readonly #connecting = new Set<Connecting>()
  readonly #watch: SilenceWatch
  readonly #lines = new WriteLines()

  constructor(options: BrokerCallsOptions) {
    this.#options = options
    this.#watch = new SilenceWatch(options.onSilent)
  }

  /** Addresses of the brokers with an open connection. */
  get connectedAddresses(): readonly string[] {
    const open = [...this.#connections].filter(([, { status }]) => status === 'open')
    return open.map(([address]) => address)
  }

  /** Whether a call to `address` takes its place in the connection before it returns. */
  isConnected(address: string): boolean {
    return this.#registeredConnection(address) !== undefined
  }

  /** Whether any request waits for room in its connection. */
  get isAnyCrowded(): boolean {
    return !this.#lines.isEmpty
  }

  /** Whether a request to `address` would wait for room in its connection. */
  isCrowded(address: string): boolean {
    const connection = this.#registeredConnection(address)
    return connection !== undefined && this.#lines.mustWait(connection)
  }

  /** Address of the broker at the other end of a connection; undefined for a name server. */
  addressOf(connection: Connection): string | undefined {
    return this.#addresses.get(connection)
  }

  /**
   * Sends `request` to the broker at `address` and waits for its answer, whatever its code.
   * @throws {ClientError} `CLIENT_BROKER_UNREACHABLE`, `CLIENT_TIMEOUT`, `CLIENT_CLOSED`,
   *   `CLIENT_MESSAGE_ILLEGAL` when the header cannot be written
   */
  invoke(
    address: string,
    request: RemotingCommand,
    timeoutMs = this.#options.timeoutMs,
  ): Promise<RemotingCommand> {
    return new Promise((resolve, reject) => {
      const call = new PromisedCall(resolve, (error) => {
        reject(toClientError(error, `broker ${address}`))
      })
      this.call(address, request, timeoutMs, call)
    })
  }

  /** Does the same as {@link invoke} for a request that the broker may hold for a while. */
  async poll(
    address: string,
    request: RemotingCommand,
    timeoutMs: number,
  ): Promise<RemotingCommand> {
    const connection = await this.#connection(address, timeoutMs)
    addNamespaceV2(request, this.#options.namespaceV2)
    try {
      return await connection.invoke(request, timeoutMs)
    } catch (error) {
      throw toClientError(error, `broker ${address}`)
    }
  }

  /**
   * Does the same as {@link invoke} without a promise for each call. Gives `call` the answer or the
   * failure, perhaps before this returns.
   */
  call(address: string, request: RemotingCommand, timeoutMs: number, call: PromptCall): void {
    this.#watch.begin(address, call)
    const connection = this.#registeredConnection(address)
    if (connection === undefined) void this.#callLater(address, request, timeoutMs, call)
    else this.#callOver(connection, request, timeoutMs, call)
  }

  /**
   * Ends the connection to a broker that another one has replaced. Calls that wait for its answer
   * fail with `CLIENT_BROKER_UNREACHABLE`.
   */
  abandon(address: string, why: string): void {
    const reason = new RemotingError('REMOTING_CONNECTION_CLOSED', why)
    for (const each of this.#connecting) if (each.address === address) each.abandon(reason)
    const connection = this.#connections.get(address)
    if (connection === undefined) return
    this.#connections.delete(address)
    // It is no outage to log, nor one to wait for the end of.
    this.#addresses.delete(connection)
    void connection.destroy(reason)
  }

  /**
   * Sends `request` and returns the answer when its code is SUCCESS.
   * @throws {ClientError} as {@link invoke}, and `CLIENT_REQUEST_REFUSED`
   */
  async invokeChecked(
    address: string,
    request: RemotingCommand,
    timeoutMs = this.#options.timeoutMs,
  ): Promise<RemotingCommand> {
    const response = await this.invoke(address, request, timeoutMs)
    if (response.code === ResponseCode.SUCCESS) return response
    throw refusal(response, `broker ${address}`)
  }

  /**
   * Sends `request` as one-way.
   * @param timeoutMs limits the wait for room in the connection
   * @throws {ClientError} as {@link invoke}
   */
  async invokeOneway(
    address: string,
    request: RemotingCommand,
    timeoutMs = this.#options.timeoutMs,
  ): Promise<void> {
    const connection =
      this.#registeredConnection(address) ??
      (await this.#connection(address, this.#options.timeoutMs))
    addNamespaceV2(request, this.#options.namespaceV2)
    try {
      if (!this.#lines.mustWait(connection)) return connection.invokeOneway(request)
      await new Promise<void>((resolve, fail) => {
        const write = (): void => resolve(Promise.try(() => connection.invokeOneway(request)))
        this.#lines.wait(connection, timeoutMs, { write, fail })
      })
    } catch (error) {
      throw toClientError(error, `broker ${address}`)
    }
  }

  /**
   * Connects to the broker at `address`, and resolves when it has answered the first heartbeat.
   * @throws {ClientError} as {@link invoke}
   */
  async register(address: string): Promise<void> {
    const connection = await this.#connection(address, this.#options.timeoutMs)
    await connection.attachment
  }

  /** Sends a new request to every address at the same time. Failures are logged. */
  async invokeAll(addresses: Iterable<string>, makeRequest: () => RemotingCommand): Promise<void> {
    const invokeOne = async (address: string): Promise<void> => {
      const request = makeRequest()
      try {
        await this.invokeChecked(address, request)
      } catch (error) {
        this.#options.log.failed('request', `request ${request.code} to ${address} failed`, error)
      }
    }
    await Promise.all([...new Set(addresses)].map(invokeOne))
  }

  /** The open connection over which a heartbeat was sent; undefined without one. */
  #registeredConnection(address: string): Connection | undefined {
    const connection = this.#options.remoting.connectionNow(address)
    return connection?.attachment === undefined ? undefined : connection
  }

  /** Connects first. Never rejects: failures go to `call`. */
  async #callLater(
    address: string,
    request: RemotingCommand,
    timeoutMs: number,
    call: PromptCall,
  ): Promise<void> {
    try {
      const startedMs = performance.now()
      const connection = await this.#connection(address, timeoutMs)
      const leftMs = timeoutMs - (performance.now() - startedMs)
      this.#callOver(connection, request, leftMs, call)
    } catch (error) {
      call.reject(toClientError(error, `broker ${address}`))
    }
  }

  /** Never throws: failures go to `call`. */
  #callOver(
    connection: Connection,
    request: RemotingCommand,
    timeoutMs: number,
    call: PromptCall,
  ): void {
    if (!this.#lines.mustWait(connection)) return this.#write(connection, request, timeoutMs, call)
    this.#lines.wait(connection, timeoutMs, {
      write: (leftMs) => this.#write(connection, request, leftMs, call),
      fail: (error) => call.reject(error),
    })
  }

  #write(
    connection: Connection,
    request: RemotingCommand,
    timeoutMs: number,
    call: PromptCall,
  ): void {
    try {
      if (timeoutMs <= 0) {
        const message = `no time is left to ask broker ${connection.remoteAddress}`
        throw new ClientError('CLIENT_TIMEOUT', message)
      }
      addNamespaceV2(request, this.#options.namespaceV2)
      connection.call(request, timeoutMs, call)
      call.isWritten = true
    } catch (error) {
      call.reject(toClientError(error, `broker ${connection.remoteAddress}`))
    }
  }

  async #connection(address: string, timeoutMs: number): Promise<Connection> {
    const { log, onUnreachable, remoting } = this.#options
    try {
      const connection =
        remoting.connectionNow(address) ?? (await this.#newConnection(address, timeoutMs))
      if (connection.attachment === undefined) {
        this.#connections.set(address, connection)
        this.#addresses.set(connection, address)
        connection.attachment = this.#sendHeartbeat(connection, address)
        log.back(`broker ${address}`)
      }
      return connection
    } catch (error) {
      onUnreachable(address)
      const failure = toClientError(error, `broker ${address}`)
      if (isUnreachable(failure)) log.away(`broker ${address}`, error)
      throw failure
    }
  }

  /** Connects, unless the address is abandoned first: a host that is down refuses no connection. */
  async #newConnection(address: string, timeoutMs: number): Promise<Connection> {
    let waiting: Connecting | undefined
    const abandoned = new Promise<never>((_, reject) => {
      waiting = { address, abandon: reject }
      this.#connecting.add(waiting)
    })
    try {
      return await Promise.race([this.#options.remoting.connection(address, timeoutMs), abandoned])
    } finally {
      this.#connecting.delete(waiting!)
    }
  }

  /** Only logs a failure, because the periodic heartbeat follows. */
  async #sendHeartbeat(connection: Connection, address: string): Promise<void> {
    const { heartbeatRequest, log, onConnected, timeoutMs } = this.#options
    try {
      await new Promise<RemotingCommand>((resolve, reject) => {
        const call = new PromisedCall(resolve, reject)
        this.#watch.begin(address, call)
        this.#callOver(connection, heartbeatRequest(), timeoutMs, call)
      })
      onConnected(address)
    } catch (error) {
      log.failed('heartbeat', 'first heartbeat failed', toClientError(error, 'a broker'))
    }
  }
}

class PromisedCall extends PromptCall {
  readonly #resolve: (response: RemotingCommand) => void
  readonly #reject: (error: Error) => void

  constructor(resolve: (response: RemotingCommand) => void, reject: (error: Error) => void) {
    super()
    this.#resolve = resolve
    this.#reject = reject
  }

  protected override answered(response: ReceivedCommand): void {
    this.#resolve(response.command())
  }

  protected override failed(error: Error): void {
    this.#reject(error)
  }
}
