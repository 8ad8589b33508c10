/** `apache.rocketmq.v2.MessagingService`: a row for each method. */
import type { Socket } from 'node:net'
import { describeError } from '../../engine/base/errors.ts'
import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import type { Logger } from '../../engine/base/logger.ts'
import type { CallContext, ServiceParts } from './calls/call-context.ts'
import { heartbeat, notifyClientTermination, telemetry } from './calls/membership.ts'
import {
  ackMessage,
  changeInvisibleDuration,
  forwardToDeadLetterQueue,
  receiveMessage,
} from './calls/receives.ts'
import { queryAssignment, queryRoute } from './calls/routes.ts'
import { endTransaction, recallMessage, sendMessage } from './calls/sends.ts'
import { Clients } from './clients/clients.ts'
import { MissedResponses } from './clients/missed-responses.ts'
import { clientIdOf, credentialsOf } from './protocol/metadata.ts'
import { Code, liteUnsupported, type Status, StatusError } from './protocol/status.ts'
import type { BrokerLink } from './thread/broker-link.ts'
import type { ServiceSettings } from './thread/thread-messages.ts'
import { type Call, GrpcStatus } from './transport/call.ts'
import { GrpcServer, type Peer } from './transport/grpc-server.ts'

/** Takes the one request of a call. @returns its response, or all of a stream */
type Handler = (parts: ServiceParts, context: CallContext, request: never) => Promise<object>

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
  ['SyncLiteSubscription', () => Promise.reject(liteUnsupported())],
])
const NO_CLIENT_ID = 'the call has no header x-mq-client-id'
const SWEEP_MS = 1000

export class MessagingService implements ServiceParts {
  readonly broker: BrokerLink
  readonly logger: Logger
  readonly log: LimitedLogger
  readonly clients: Clients
  readonly missed = new MissedResponses()
  settings: ServiceSettings
  readonly #server: GrpcServer
  readonly #telemetryCalls = new Set<Call>()
  readonly #sweeper = setInterval(() => this.#sweep(), SWEEP_MS)

  constructor(broker: BrokerLink, settings: ServiceSettings) {
    this.broker = broker
    this.logger = broker.logger
    this.log = new LimitedLogger(broker.logger)
    this.settings = settings
    this.clients = new Clients(this)
    this.#server = new GrpcServer(this, (method, call, peer) => this.#begin(method, call, peer))
  }

  accept(socket: Socket): void {
    this.#server.accept(socket)
  }

  async close(): Promise<void> {
    clearInterval(this.#sweeper)
    for (const call of this.#telemetryCalls) call.fail(GrpcStatus.UNAVAILABLE, 'the broker stops')
    await this.#server.close()
  }

  #begin(method: string, call: Call, { id, address }: Peer): void {
    const clientId = clientIdOf(call.headers)
    const context = { call, clientId, address, peer: id, credentials: credentialsOf(call.headers) }
    const handler = HANDLERS.get(method)
    if (handler !== undefined) {
      call.readOne((request) => void this.#respond(handler, context, request))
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

  async #respond(handler: Handler, context: CallContext, request: unknown): Promise<void> {
    try {
      if (context.clientId === '') throw new StatusError(Code.CLIENT_ID_REQUIRED, NO_CLIENT_ID)
      const response = await handler(this, context, request as never)
      context.call.end(Array.isArray(response) ? response : [response])
    } catch (error) {
      context.call.end([{ status: this.#statusOf(error) }])
    }
  }

  #statusOf(error: unknown): Status {
    if (error instanceof StatusError) return error.status
    const message = describeError(error)
    this.log.error('call', `a gRPC call failed: ${message}`)
    return { code: Code.INTERNAL_SERVER_ERROR, message }
  }

  #sweep(): void {
    const nowMs = performance.now()
    this.#server.everySecond(nowMs)
    this.clients.everySecond(nowMs)
  }
}
