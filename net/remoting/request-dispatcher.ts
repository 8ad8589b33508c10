import { describeError } from '../../engine/base/errors.ts'
import type { LimitedLogger } from '../../engine/base/limited-logger.ts'
import { isError, isPromise } from '../../engine/base/realms.ts'
import { KIB } from '../../engine/base/units.ts'
import type { Connection } from './connection.ts'
import { CODE_MAX } from './header-binary.ts'
import type { AdmissionWaiter, InflightBytes } from './inflight-bytes.ts'
import type { RemotingCommand } from './remoting-command.ts'
import { createResponse, isOneway, keepBody } from './remoting-command.ts'
import { HELD, type RequestRoutes } from './request-routes.ts'

/** Response codes of the remoting layer itself (Java: RemotingSysResponseCode). */
const SYSTEM_ERROR = 1
const REQUEST_CODE_NOT_SUPPORTED = 3
/** Java: ResponseCode.MESSAGE_ILLEGAL. Producers do not retry after it. */
const MESSAGE_ILLEGAL = 13

/** A request in progress counts as at least this much, for the objects of its handler. */
const INFLIGHT_BYTES_MIN = 4 * KIB

/** Longest remark that is made of an error, in characters. */
const REMARK_CHARS_MAX = 512

/** The connection that a request came over. */
export interface Requester extends Connection, AdmissionWaiter {
  /** Called when an asynchronous handler has answered. */
  onHandled(): void
}

/** Runs the handlers of requests and sends their answers. */
export class RequestDispatcher {
  readonly #routes: RequestRoutes
  readonly #inflight: InflightBytes
  readonly #log: LimitedLogger

  constructor(routes: RequestRoutes, inflight: InflightBytes, log: LimitedLogger) {
    this.#routes = routes
    this.#inflight = inflight
    this.#log = log
  }

  /**
   * Handles one request. Its `frameBytes` count as in progress while the handler is waiting.
   * @param request its body may be overwritten when this returns
   * @returns false when the handler holds it
   */
  dispatch(requester: Requester, request: RemotingCommand, frameBytes: number): boolean {
    const handler = this.#routes.route(request.code)
    if (handler === undefined) {
      const remark = ` request type ${request.code} not supported`
      const refusal = createResponse(request, REQUEST_CODE_NOT_SUPPORTED, { remark })
      this.#answer(requester, request, refusal)
      return true
    }
    let result: ReturnType<typeof handler>
    try {
      result = handler(handler.borrowsBody === true ? request : keepBody(request), requester)
    } catch (error) {
      this.#answerError(requester, request, error)
      return true
    }
    if (result === HELD) return false
    if (!isPromise(result)) {
      this.#answer(requester, request, result)
      return true
    }
    const inflightBytes = Math.max(frameBytes, INFLIGHT_BYTES_MIN)
    this.#inflight.add(requester, inflightBytes)
    result
      .then(
        (response) => this.#answer(requester, request, response),
        (error: unknown) => this.#answerError(requester, request, error),
      )
      .finally(() => {
        this.#inflight.remove(requester, inflightBytes)
        requester.onHandled()
      })
    return true
  }

  /** See {@link Connection.previewHeld}. A rejected request gets its error at its turn. */
  preview(connection: Connection, request: RemotingCommand): void {
    try {
      this.#routes.route(request.code)?.preview?.(request, connection)
    } catch (error) {
      if (responseCodeOf(error) === undefined) throw error
    }
  }

  /** Responds to a request whose body was skipped. It is logged, since it may be one-way. */
  rejectOversized(connection: Connection, request: RemotingCommand, error: Error): void {
    const { message: remark } = error
    const what = `request ${request.code} from ${connection.remoteAddress}`
    this.#log.warn('oversized', `${what} is rejected: ${remark}`)
    this.#answer(connection, request, createResponse(request, MESSAGE_ILLEGAL, { remark }))
  }

  #answer(
    connection: Connection,
    request: RemotingCommand,
    response: RemotingCommand | undefined,
  ): void {
    if (response === undefined || isOneway(request)) return
    try {
      connection.send(response)
    } catch (error) {
      // The response's own header cannot be written: say so instead of leaving the peer to wait.
      this.#answerError(connection, request, error)
    }
  }

  #answerError(connection: Connection, request: RemotingCommand, error: unknown): void {
    const given = responseCodeOf(error)
    const text = describeError(error)
    if (given === undefined) {
      const kind = isError(error) ? error.name : typeof error
      const message = `request ${request.code} from ${connection.remoteAddress} failed: ${text}`
      this.#log.error(`${kind} in ${request.code}`, message)
    }
    if (isOneway(request)) return
    const remark = text.replaceAll(/\s+/g, ' ').slice(0, REMARK_CHARS_MAX)
    connection.send(createResponse(request, given ?? SYSTEM_ERROR, { remark }))
  }
}

/** The `responseCode` of an error that has a valid one. */
function responseCodeOf(error: unknown): number | undefined {
  if (!isError(error) || !('responseCode' in error)) return undefined
  const { responseCode } = error
  const fits = Number.isInteger(responseCode) && Math.abs(Number(responseCode)) <= CODE_MAX
  return fits ? Number(responseCode) : undefined
}
