/**
 * The two ways of a request to its handler: as bytes, for requests that come for every message, and
 * decoded, for all others and for what the byte handlers decline.
 *
 * Access control and rate limits belong in front of both: see {@link RequestCheck} and
 * {@link FrameCheck}. Without a check this is two look-ups by code.
 */
import { assert } from '../../../engine/base/assert.ts'
import { checkRequestBody } from '../../protocol/body-limits.ts'
import { peekRequestCode } from '../../protocol/request-code-peek.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import {
  type BurstHandler,
  type HoldingHandler,
  type HotHandler,
  HotOutcome,
  type RequestHandler,
} from '../../remoting/request-routes.ts'
import type { Capability } from './capability.ts'
import { isKeyed, type KeyedTable } from './keyed-table.ts'
import type { FrameCheck, RequestCheck } from './routes.ts'
import type { SendTaker } from './send-taker.ts'

type RequestRows = Pick<
  Capability,
  | 'routes'
  | 'decisionRoutes'
  | 'tables'
  | 'hotRoutes'
  | 'takeBurst'
  | 'sendTaker'
  | 'checkRequest'
  | 'checkFrame'
  | 'guardsBursts'
>

export class RequestPipeline {
  /** By request code. */
  readonly routes: ReadonlyMap<number, HoldingHandler>
  readonly #hotRoutes: ReadonlyMap<number, HotHandler>
  readonly #frameChecks: readonly FrameCheck[]
  /** Takes nothing when a check does not hold in bursts. */
  readonly burst: BurstHandler
  readonly sendTaker: SendTaker | undefined

  /** @param decide wraps the handlers of {@link Capability.decisionRoutes} */
  constructor(
    capabilities: readonly RequestRows[],
    decide: (handler: RequestHandler, table: KeyedTable | undefined) => RequestHandler,
  ) {
    const checking = capabilities.filter(({ checkRequest }) => checkRequest !== undefined)
    const checks = checking.flatMap(({ checkRequest }) => checkRequest ?? [])
    this.#frameChecks = checking.flatMap(({ checkFrame }) => checkFrame ?? [])
    const routes = capabilities.flatMap(({ routes: plain = [], decisionRoutes, tables = [] }) => [
      ...plain,
      ...(decisionRoutes ?? []).map(([code, handler]) => {
        return [code, decide(handler, tables.find(isKeyed))] as const
      }),
    ])
    const hotRoutes = capabilities.flatMap((capability) => capability.hotRoutes ?? [])
    this.routes = tableOf(routes.map(([code, handler]) => [code, checked(handler, checks)]))
    const canCheckFrames = this.#frameChecks.length === checking.length
    this.#hotRoutes = tableOf(canCheckFrames ? hotRoutes : [])
    const canCheckBursts = checking.every(({ guardsBursts }) => guardsBursts === true)
    const taker = canCheckBursts ? capabilities.find(({ takeBurst }) => takeBurst) : undefined
    this.burst = taker?.takeBurst?.bind(taker) ?? ((_buffer, start) => start)
    this.sendTaker = taker?.sendTaker
  }

  /** Offers a frame to the handler that reads it in place. */
  hot(frame: RawFrame, connection: Connection): HotOutcome {
    const handler = this.#hotRoutes.get(peekRequestCode(frame))
    if (handler === undefined) return HotOutcome.DECLINED
    for (const check of this.#frameChecks) {
      if (!check(frame, connection)) return HotOutcome.DECLINED
    }
    return handler(frame, connection)
  }
}

function checked(handler: HoldingHandler, checks: readonly RequestCheck[]): HoldingHandler {
  const handle: HoldingHandler = (request, connection) => {
    checkRequestBody(request)
    for (const check of checks) check(request, connection)
    return handler(request, connection)
  }
  return Object.assign(handle, { borrowsBody: handler.borrowsBody })
}

/** One table of all rows; no code is answered twice. */
function tableOf<Handler>(
  rows: readonly (readonly [code: number, handler: Handler])[],
): ReadonlyMap<number, Handler> {
  const table = new Map<number, Handler>()
  for (const [code, handler] of rows) {
    assert(!table.has(code), `request code ${code} has one handler`)
    table.set(code, handler)
  }
  return table
}
