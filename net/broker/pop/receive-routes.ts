/** POP_MESSAGE (200050), PEEK_MESSAGE (200052), NOTIFICATION (200054), POLLING_INFO (200055). */
import { decodeHeader, encodeHeaderFields, type HeaderOf } from '../../protocol/header-table.ts'
import {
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
import { createResponse, isOneway, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import type { Capability } from '../base/capability.ts'
import { currentSigner, isAffected, type Sender } from '../base/connection-state.ts'
import { needsToConsume } from '../base/permissions.ts'
import type { Route } from '../base/routes.ts'
import { storeFailure } from '../base/store-failure.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { Pending, PopRequest, PopResult, PopSelection } from './pop-operations.ts'
import { popResponse } from './pop-response.ts'
import type { PopService } from './pop-service.ts'

export interface ReceiveRouteParts {
  readonly config: Pick<BrokerConfig, 'brokerName'>
  readonly guard: Pick<AccessGuard, 'recheck'>
  readonly stats: BrokerStats
  readonly pops: PopService
}

/** What a response needs of its request, whose frame is not kept while it waits. */
type Asked = Pick<RemotingCommand, 'code' | 'opaque' | 'serializeType'>

interface HeldRequest extends Sender {
  readonly asked: Asked
  readonly selection: PopSelection
  readonly pending: Pending<unknown>
}

export class ReceiveRoutes implements Capability {
  readonly routes: readonly Route[] = [
    [RequestCode.POP_MESSAGE, (request, connection) => this.#pop(request, connection)],
    [RequestCode.NOTIFICATION, (request, connection) => this.#notify(request, connection)],
    [RequestCode.PEEK_MESSAGE, (request) => this.#peek(request)],
    [RequestCode.POLLING_INFO, (request) => this.#pollingInfo(request)],
  ]
  readonly #parts: ReceiveRouteParts
  readonly #held = new Map<Connection, Set<HeldRequest>>()

  constructor(parts: ReceiveRouteParts) {
    this.#parts = parts
  }

  onConnectionClosed(connection: Connection): void {
    for (const { pending } of this.#held.get(connection) ?? []) pending.cancel()
    this.#held.delete(connection)
  }

  /** Rejects the waiting requests whose sender has lost the permission. */
  onAccessChange(userName: string | undefined): void {
    for (const requests of this.#held.values()) {
      for (const held of requests) {
        if (!isAffected(held, userName)) continue
        const { asked, selection } = held
        const needs = needsToConsume(selection.group, [selection.topic])
        const remark = this.#parts.guard.recheck(held, asked.code, needs)
        if (remark === undefined) continue
        held.pending.cancel()
        this.#respond(held, createResponse(asked, ResponseCode.NO_PERMISSION, { remark }))
      }
    }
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
    const { config, pops, stats } = this.#parts
    const pending = pops.pop(request)
    const held = this.#hold(command, connection, request, pending)
    const responseOf = (result: PopResult, code: number) =>
      createResponse(held.asked, code, popResponse(request, result, config.brokerName))
    const found = (result: PopResult) => {
      if (result.messages.length > 0) return responseOf(result, ResponseCode.SUCCESS)
      stats.missed()
      return responseOf(result, ResponseCode.POLLING_TIMEOUT)
    }
    const full = () => {
      const nothing = { popTimeMs: Date.now(), messages: [], remainingCount: 0 }
      return responseOf(nothing, ResponseCode.POLLING_FULL)
    }
    void this.#respondLater(held, pending.result.then(found), full)
    return undefined
  }

  #notify(command: RemotingCommand, connection: Connection): undefined {
    const selection = selectionOf(decodeHeader(NotificationRequestHeader, command.extFields))
    if (isOneway(command)) return undefined
    const pending = this.#parts.pops.awaitMessages(selection)
    const held = this.#hold(command, connection, selection, pending)
    const responseOf = (hasMsg: boolean, pollingFull = false) => {
      const extFields = encodeHeaderFields(NotificationResponseHeader, { hasMsg, pollingFull })
      return createResponse(held.asked, ResponseCode.SUCCESS, { extFields })
    }
    void this.#respondLater(held, pending.result.then(responseOf), () => responseOf(false, true))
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

  /** Handlers return nothing for these requests: a closing connection would wait for a promise. */
  #hold(
    { code, opaque, serializeType }: RemotingCommand,
    connection: Connection,
    selection: PopSelection,
    pending: Pending<unknown>,
  ): HeldRequest {
    const asked = { code, opaque, serializeType }
    const held = { connection, signer: currentSigner(connection), asked, selection, pending }
    this.#held.set(connection, (this.#held.get(connection) ?? new Set<HeldRequest>()).add(held))
    return held
  }

  /** @param full makes the response for a request that could not wait */
  async #respondLater(
    held: HeldRequest,
    response: Promise<RemotingCommand>,
    full: () => RemotingCommand,
  ): Promise<void> {
    const failed = (error: unknown) => {
      const { responseCode, message: remark } = storeFailure(error)
      this.#parts.stats.pullFailures.count(held.selection.group, responseCode)
      if (responseCode === ResponseCode.POLLING_FULL) return { ...full(), remark }
      return createResponse(held.asked, responseCode, { remark })
    }
    this.#respond(held, await response.catch(failed))
  }

  /** Sends the first response for a request, unless its connection is closed. */
  #respond(held: HeldRequest, response: RemotingCommand): void {
    if (this.#held.get(held.connection)?.delete(held) === true) held.connection.send(response)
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
