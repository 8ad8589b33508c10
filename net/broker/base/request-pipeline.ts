/**
 * The two ways of a request to its handler: as bytes, for requests that come for every message, and
 * decoded, for all others and for what the byte handlers decline.
 * One guard stands before both.
 */
import { assert } from '../../../engine/base/assert.ts'
import { checkRequestBody } from '../../protocol/body-limits.ts'
import { peekRequestCode } from '../../protocol/request-code-peek.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import {
  type HoldingHandler,
  type HotHandler,
  HotOutcome,
  type RequestHandler,
} from '../../remoting/request-routes.ts'
import type { Capability } from './capability.ts'
import { isKeyed, type KeyedTable } from './keyed-table.ts'
import type { RequestGuard } from './routes.ts'

type RequestRows = Pick<Capability, 'routes' | 'decisionRoutes' | 'tables' | 'hotRoutes'>

export class RequestPipeline {
  /** By request code. */
  readonly routes: ReadonlyMap<number, HoldingHandler>
  readonly #hotRoutes: ReadonlyMap<number, HotHandler>
  readonly #guard: RequestGuard | undefined

  /** @param decide wraps the handlers of {@link Capability.decisionRoutes} */
  constructor(
    capabilities: readonly RequestRows[],
    guard: RequestGuard | undefined,
    decide: (handler: RequestHandler, table: KeyedTable | undefined) => RequestHandler,
  ) {
    this.#guard = guard
    const routes = capabilities.flatMap(({ routes: plain = [], decisionRoutes, tables = [] }) => [
      ...plain,
      ...(decisionRoutes ?? []).map(([code, handler]) => {
        return [code, decide(handler, tables.find(isKeyed))] as const
      }),
    ])
    const hotRoutes = capabilities.flatMap((capability) => capability.hotRoutes ?? [])
    this.routes = tableOf(routes.map(([code, handler]) => [code, checked(handler, guard)]))
    this.#hotRoutes = tableOf(hotRoutes)
  }

  /** Offers a frame to the handler that reads it in place. */
  hot(frame: RawFrame, connection: Connection): HotOutcome {
    const handler = this.#hotRoutes.get(peekRequestCode(frame))
    if (handler === undefined) return HotOutcome.DECLINED
    if (this.#guard?.passes(frame, connection) === false) return HotOutcome.DECLINED
    return handler(frame, connection)
  }
}

function checked(handler: HoldingHandler, guard: RequestGuard | undefined): HoldingHandler {
  const handle: HoldingHandler = (request, connection) => {
    checkRequestBody(request)
    guard?.check(request, connection)
    return handler(request, connection)
  }
  const preview: HoldingHandler['preview'] = (request, connection) => {
    if (guard?.wouldPass(request, connection) !== false) handler.preview?.(request, connection)
  }
  const { borrowsBody } = handler
  return Object.assign(handle, { borrowsBody, preview: handler.preview && preview })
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
