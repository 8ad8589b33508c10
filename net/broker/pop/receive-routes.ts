/** POP_MESSAGE (200050), PEEK_MESSAGE (200052), NOTIFICATION (200054), POLLING_INFO (200055). */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { decodeHeader, encodeHeaderFields, type HeaderOf } from '../../protocol/header-table.ts'
import {
  EXACT_ATTEMPTS_FIELD,
  INIT_MODE,
  NotificationRequestHeader,
  NotificationResponseHeader,
  PeekMessageRequestHeader,
  PollingInfoRequestHeader,
  PollingInfoResponseHeader,
  PopMessageRequestHeader,
  PopMessageResponseHeader,
} from '../../protocol/pop/pop-headers.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import {
  type CommandParts,
  createResponse,
  isOneway,
  type RemotingCommand,
} from '../../remoting/remoting-command.ts'
import type { Capability } from '../base/capability.ts'
import type { Route } from '../base/routes.ts'
import { storeFailure } from '../base/store-failure.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { PopRequest, PopResult, PopSelection, Receiver } from './pop-operations.ts'
import { popResponse } from './pop-response.ts'
import type { PopService } from './pop-service.ts'

export interface ReceiveRouteParts {
  readonly config: Pick<BrokerConfig, 'brokerName'>
  readonly stats: BrokerStats
  readonly pops: PopService
}

/**
 * The handlers of pops and notifications return nothing: a closing connection would wait for it.
 */
export class ReceiveRoutes implements Capability {
  readonly routes: readonly Route[] = [
    [RequestCode.POP_MESSAGE, (request, connection) => this.#pop(request, connection)],
    [RequestCode.NOTIFICATION, (request, connection) => this.#notify(request, connection)],
    [RequestCode.PEEK_MESSAGE, (request) => this.#peek(request)],
    [RequestCode.POLLING_INFO, (request) => this.#pollingInfo(request)],
  ]
  readonly #parts: ReceiveRouteParts

  constructor(parts: ReceiveRouteParts) {
    this.#parts = parts
  }

  #pop(command: RemotingCommand, connection: Connection): undefined {
    const header = decodeHeader(PopMessageRequestHeader, command.extFields)
    // The spread is last: in Node.js 20, properties after one give each object its own class.
    const request: PopRequest = {
      messageCountMax: header.maxMsgNums,
      invisibleMs: header.invisibleTime,
      startAt: header.initMode === INIT_MODE.FIRST ? 'first' : 'last',
      ...selectionOf(header),
    }
    // Nobody would get its messages.
    if (isOneway(command)) return undefined
    this.#parts.pops.pop(request, new PopResponder(this.#parts, command, connection, request))
    return undefined
  }

  #notify(command: RemotingCommand, connection: Connection): undefined {
    const selection = selectionOf(decodeHeader(NotificationRequestHeader, command.extFields))
    if (isOneway(command)) return undefined
    const responder = new NotificationResponder(this.#parts, command, connection, selection)
    this.#parts.pops.awaitMessages(selection, responder)
    return undefined
  }

  async #peek(request: RemotingCommand): Promise<RemotingCommand> {
    const header = decodeHeader(PeekMessageRequestHeader, request.extFields)
    const peeked = await this.#parts.pops.peek(selectionOf(header), header.maxMsgNums)
    const fields = { popTime: 0, invisibleTime: 0, reviveQid: 0, restNum: peeked.remainingCount }
    const extFields = encodeHeaderFields(PopMessageResponseHeader, fields)
    const code = peeked.records.length > 0 ? ResponseCode.SUCCESS : ResponseCode.PULL_NOT_FOUND
    return createResponse(request, code, { extFields, body: peeked.records })
  }

  #pollingInfo(request: RemotingCommand): RemotingCommand {
    const selection = selectionOf(decodeHeader(PollingInfoRequestHeader, request.extFields))
    const pollingNum = this.#parts.pops.waitingCount(selection)
    const extFields = encodeHeaderFields(PollingInfoResponseHeader, { pollingNum })
    return createResponse(request, ResponseCode.SUCCESS, { extFields })
  }
}

/** Has what a response needs of its request, whose frame is not kept while it waits. */
abstract class Responder<Request extends PopSelection> {
  readonly connection: Connection
  readonly opaque: number
  readonly serializeType: RemotingCommand['serializeType']
  protected readonly parts: ReceiveRouteParts
  protected readonly request: Request

  constructor(
    parts: ReceiveRouteParts,
    command: RemotingCommand,
    connection: Connection,
    request: Request,
  ) {
    this.connection = connection
    this.opaque = command.opaque
    this.serializeType = command.serializeType
    this.parts = parts
    this.request = request
  }

  reject(error: unknown): void {
    const { responseCode, message: remark } = storeFailure(error)
    this.parts.stats.pullFailures.count(this.request.group, responseCode)
    if (responseCode === ResponseCode.POLLING_FULL) this.sendFull(remark)
    else this.send(responseCode, { remark })
  }

  /** Responds to a request that could not wait. */
  protected abstract sendFull(remark: string): void

  protected send(code: number, parts: CommandParts): void {
    this.connection.send(createResponse(this, code, parts))
  }
}

export class PopResponder extends Responder<PopRequest> implements Receiver<PopResult> {
  readonly #asksForAttempts: boolean

  constructor(
    parts: ReceiveRouteParts,
    command: RemotingCommand,
    connection: Connection,
    request: PopRequest,
  ) {
    super(parts, command, connection, request)
    this.#asksForAttempts = command.extFields.has(EXACT_ATTEMPTS_FIELD)
  }

  resolve(result: PopResult): void {
    const isFound = result.messages.length > 0
    if (!isFound) this.parts.stats.missed()
    const code = isFound ? ResponseCode.SUCCESS : ResponseCode.POLLING_TIMEOUT
    const parts = this.#partsOf(result)
    const replicated = this.parts.pops.whenReplicated(isFound && this.request.isOrderly === true)
    if (replicated === undefined) return this.send(code, parts)
    // After a failure, the client gets the messages by repeating its attempt id.
    replicated.then(
      () => this.send(code, parts),
      (error: unknown) => this.reject(error),
    )
  }

  protected sendFull(remark: string): void {
    const nothing = { popTimeMs: systemClock(), messages: [], remainingCount: 0 }
    this.send(ResponseCode.POLLING_FULL, { ...this.#partsOf(nothing), remark })
  }

  #partsOf(result: PopResult): CommandParts {
    const parts = popResponse(this.request, result, this.parts.config.brokerName)
    if (!this.#asksForAttempts) return parts
    return { ...parts, extFields: new Map(parts.extFields).set(EXACT_ATTEMPTS_FIELD, 'true') }
  }
}

class NotificationResponder extends Responder<PopSelection> implements Receiver<boolean> {
  resolve(hasMsg: boolean, remark?: string): void {
    const fields = { hasMsg, pollingFull: remark !== undefined }
    const extFields = encodeHeaderFields(NotificationResponseHeader, fields)
    this.send(ResponseCode.SUCCESS, { extFields, remark })
  }

  protected sendFull(remark: string): void {
    this.resolve(false, remark)
  }
}

type SelectingHeader = HeaderOf<typeof PollingInfoRequestHeader> &
  Partial<HeaderOf<typeof NotificationRequestHeader>>

/** The wait starts now. `bornTime` is ignored, because it comes from the client's clock. */
function selectionOf(header: SelectingHeader): PopSelection {
  const { exp = '', expType = '', attemptId = '' } = header
  return {
    group: header.consumerGroup,
    topic: header.topic,
    queueId: header.queueId,
    waitMs: Math.max(0, header.pollTime ?? 0),
    filter: exp === '' ? undefined : { type: expType, expression: exp },
    isOrderly: header.order,
    attemptId: attemptId === '' ? undefined : attemptId,
  }
}
