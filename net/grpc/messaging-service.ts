/** `apache.rocketmq.v2.MessagingService`: a row for each method. */

import type { Socket } from 'node:net'
import { describeError } from '../../engine/base/errors.ts'
import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearInterval, performance, setInterval } from '../../engine/base/real-timers.ts'
import { isPromise } from '../../engine/base/realms.ts'
import { BrokerEndpoints } from './calls/broker-endpoints.ts'
import type { CallContext, ServiceParts } from './calls/call-context.ts'
import { syncLiteSubscription } from './calls/lite-subscriptions.ts'
import { heartbeat, notifyClientTermination, telemetry } from './calls/membership.ts'
import {
  ackMessage,
  changeInvisibleDuration,
  forwardToDeadLetterQueue,
  receiveMessage,
} from './calls/receives.ts'
import { queryAssignment, queryRoute } from './calls/routes.ts'
import { sendMessage } from './calls/send-message.ts'
import { endTransaction, recallMessage } from './calls/sends.ts'
import { Callers } from './clients/callers.ts'
import { Clients } from './clients/clients.ts'
import { MissedResponses } from './clients/missed-responses.ts'
import { scanSend } from './codec/send-scanner.ts'
import { scanAck, scanChange, scanReceive } from './delivery/requests.ts'
import { Unpacker } from './delivery/unpacker.ts'
import { forward, ownerOf } from './forwarding/forwarding.ts'
import { Links, notForwarded } from './forwarding/links.ts'
import { MissedChanges } from './forwarding/missed-changes.ts'
import { SpreadClients } from './forwarding/spread-clients.ts'
import { HealthService } from './health-service.ts'
import type { Operations } from './operations.ts'
import { resolveNames } from './protocol/namespaces.ts'
import { Code, StatusError } from './protocol/status.ts'
import type { ServiceSettings } from './service-settings.ts'
import { type Call, GrpcStatus } from './transport/call.ts'
import { GrpcServer } from './transport/grpc-server.ts'
import type { Wait } from './wait.ts'

/**
 * Takes the one request of a call.
 * @returns its response, or all of a stream; undefined when it ends the call itself
 */
type Handler = (
  parts: ServiceParts,
  context: CallContext,
  request: never,
) => object | Promise<object | undefined> | undefined

const HANDLERS: ReadonlyMap<string, Handler> = new Map<string, Handler>([
  ['QueryRoute', queryRoute],
  ['QueryAssignment', queryAssignment],
  ['Heartbeat', heartbeat],
  ['NotifyClientTermination', notifyClientTermination],
  ['SendMessage', sendMessage],
  ['EndTransaction', endTransaction],
  ['RecallMessage', recallMessage],
  ['ReceiveMessage', receiveMessage],
  ['AckMessage', ackMessage],
  ['ChangeInvisibleDuration', changeInvisibleDuration],
  ['ForwardMessageToDeadLetterQueue', forwardToDeadLetterQueue],
  ['SyncLiteSubscription', syncLiteSubscription],
])

/** Reads a frequent request in place. @returns undefined to leave it to protobufjs */
type Scanner = (
  bytes: Buffer,
  start: number,
  end: number,
  parts: ServiceParts,
  namespace: string,
) => object | undefined

const SCANNERS: ReadonlyMap<string, Scanner> = new Map<string, Scanner>([
  ['SendMessage', scanSend],
  ['ReceiveMessage', scanReceive],
  ['AckMessage', scanAck],
  ['ChangeInvisibleDuration', scanChange],
])
const NO_CLIENT_ID = 'the call has no header x-mq-client-id'
const SWEEP_MS = 1000

export class MessagingService implements ServiceParts {
  readonly broker: Operations
  readonly logger: Logger
  readonly log: LimitedLogger
  readonly clients: Clients
  readonly unpacker: Unpacker
  readonly brokerEndpoints: BrokerEndpoints
  readonly links: Links
  readonly missedChanges: MissedChanges
  readonly spread: SpreadClients = new SpreadClients(this)
  readonly missed = new MissedResponses()
  readonly waits = new Map<Wait, Call>()
  settings: ServiceSettings
  readonly #callers: Callers
  readonly #health: HealthService
  #isClosing = false
  readonly #server: GrpcServer
  readonly #telemetryCalls = new Set<Call>()
  readonly #sweeper = setInterval(() => this.#sweep(), SWEEP_MS).unref()

  constructor(broker: Operations, settings: ServiceSettings, logger: Logger) {
    this.broker = broker
    this.logger = logger
    this.log = new LimitedLogger(logger)
    this.settings = settings
    this.#callers = new Callers(broker)
    this.#health = new HealthService(broker)
    this.unpacker = new Unpacker(this.log)
    this.brokerEndpoints = new BrokerEndpoints(logger)
    this.clients = new Clients(this)
    this.#server = new GrpcServer(this, (call) => this.#begin(call))
    this.links = new Links(broker.cluster, this.#server)
    this.missedChanges = new MissedChanges(this.links, this.log)
  }

  /** The limit of connections, if it has rejected one lately. */
  get reachedLimit(): number | undefined {
    return this.#server.reachedLimit
  }

  accept(socket: Socket, firstBytes?: Buffer): void {
    this.#server.accept(socket, firstBytes)
  }

  /** Ends all waits, lets the calls in progress finish, and ends all connections. */
  async close(): Promise<void> {
    this.#isClosing = true
    clearInterval(this.#sweeper)
    this.#health.close()
    this.#endLongCalls(() => true)
    await this.#server.close()
    this.missedChanges.close()
    this.links.close()
    await this.unpacker.close()
  }

  /** Like {@link close}, for the connections that one slave relays. */
  drainRelay(relayId: string): void {
    const isRelayed = ({ peer }: Pick<Call, 'peer'>): boolean => peer.relayId === relayId
    for (const connection of this.#server.connections) if (isRelayed(connection)) connection.drain()
    this.#health.endWatches(isRelayed)
    this.#endLongCalls(isRelayed)
  }

  /** A connection that has ended before the stop is not drained, but its calls may still wait. */
  #isStopping(call: Call): boolean {
    return this.#isClosing || call.connection.isDraining
  }

  #endLongCalls(isChosen: (call: Call) => boolean): void {
    for (const [wait, call] of this.waits) if (isChosen(call)) wait.cancel()
    for (const call of this.#telemetryCalls) {
      if (isChosen(call)) call.fail(GrpcStatus.UNAVAILABLE, 'the broker stops')
    }
  }

  #begin(call: Call): void {
    const { clientId, credentials, peer } = call
    const method = call.method.name
    const caller = this.#callers.find(peer, credentials)
    const context = { call, clientId, address: peer, caller, credentials }
    const handler = HANDLERS.get(method)
    if (handler !== undefined) {
      call.readBytes((_call, bytes, start, end) =>
        this.#respond(handler, context, bytes, start, end),
      )
    } else if (call.method.isHealth) {
      this.#health.begin(call)
    } else if (method !== 'Telemetry') {
      call.fail(GrpcStatus.UNIMPLEMENTED, `this broker does not support ${method}`)
    } else if (clientId === '') {
      call.fail(GrpcStatus.INVALID_ARGUMENT, NO_CLIENT_ID)
    } else {
      this.#telemetryCalls.add(call)
      call.onClose(() => this.#telemetryCalls.delete(call))
      telemetry(this, context)
    }
  }

  /** A handler that has its response at once needs no promise. */
  #respond(
    handler: Handler,
    context: CallContext,
    bytes: Buffer,
    start: number,
    end: number,
  ): void {
    const { call, clientId } = context
    const scanned = SCANNERS.get(call.method.name)?.(bytes, start, end, this, call.namespace)
    const request = scanned ?? (call.decode(bytes, start, end) as object | undefined)
    if (request === undefined) return
    try {
      if (clientId === '') throw new StatusError(Code.CLIENT_ID_REQUIRED, NO_CLIENT_ID)
      const owner = this.#isStopping(call) ? undefined : ownerOf(this, context, request)
      if (typeof owner === 'object') {
        void this.#respondAfter(owner, handler, context, call.keep(bytes, start, end))
        return
      }
      const response =
        owner === undefined
          ? this.#serve(handler, context, request)
          : this.#forward(handler, context, request, owner, bytes.subarray(start, end))
      if (isPromise(response)) void this.#respondLater(call, request, response)
      else respondWith(call, response)
    } catch (error) {
      this.#fail(call, request, error)
    }
  }

  /** Reads the request again, because a scanned one is valid only until the next scan. */
  async #respondAfter(
    ready: Promise<void>,
    handler: Handler,
    context: CallContext,
    bytes: Buffer,
  ): Promise<void> {
    const { call } = context
    call.beginWork()
    try {
      await ready.finally(() => call.endWork())
      if (call.isOpen) this.#respond(handler, context, bytes, 0, bytes.length)
    } catch (error) {
      this.#fail(call, {}, error)
    }
  }

  #serve(handler: Handler, context: CallContext, request: object): ReturnType<Handler> {
    if (this.#isStopping(context.call)) {
      throw new StatusError(Code.HA_NOT_AVAILABLE, 'the broker stops')
    }
    const { namespaces } = this.broker
    // The scanner of sends has resolved their topic.
    if (!('isScanned' in request)) resolveNames(namespaces, context.call.namespace, request)
    return handler(this, context, request as never)
  }

  #forward(
    handler: Handler,
    context: CallContext,
    request: object,
    owner: string,
    bytes: Buffer,
  ): Promise<undefined> | undefined {
    const { call } = context
    return forward(this, context, owner, request, bytes, (why) => {
      if (!call.isOpen) return
      const response = this.broker.cluster.isUnknown(owner).then((isUnknown) => {
        if (!isUnknown) throw notForwarded(owner, why)
        return call.isOpen ? this.#serve(handler, context, request) : undefined
      })
      void this.#respondLater(call, request, response)
    })
  }

  async #respondLater(
    call: Call,
    request: object,
    response: Promise<object | undefined>,
  ): Promise<void> {
    call.beginWork()
    try {
      const result = await response
      call.endWork()
      respondWith(call, result)
    } catch (error) {
      call.endWork()
      this.#fail(call, request, error)
    }
  }

  /** Java's client adopts the receipt handle of a response even if its call has failed. */
  #fail(call: Call, { receiptHandle }: { receiptHandle?: string }, error: unknown): void {
    call.end([{ status: this.broker.statusOf(error), receiptHandle }])
  }

  #sweep(): void {
    const nowMs = performance.now()
    try {
      this.#server.everySecond(nowMs)
      this.clients.everySecond(nowMs)
      this.links.everySecond()
      this.#health.everySecond(nowMs)
    } catch (error) {
      this.log.error('sweep', `the upkeep of gRPC clients failed: ${describeError(error)}`)
    }
  }
}

function respondWith(call: Call, response: object | undefined): void {
  if (response !== undefined) call.end(Array.isArray(response) ? response : [response])
}
