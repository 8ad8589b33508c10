import type { Connection } from '../../remoting/connection.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import type { HotHandler, RequestHandler } from '../../remoting/request-routes.ts'
import type { GuardedCode } from './permissions.ts'

/** A request code whose permission is stated (`permissions.ts`), and its handler. */
export type Route<Handler = RequestHandler> = readonly [code: GuardedCode, handler: Handler]

/** A request code and the handler that sees its frames before they are decoded. */
export type HotRoute = readonly [code: number, handler: HotHandler]

/** Stands before all routes. It cannot wait, because later sends would overtake the request. */
export interface RequestGuard {
  /** Whether a frame may go to a {@link HotHandler}. Otherwise it is decoded and checked. */
  passes(frame: RawFrame, connection: Connection): boolean
  /** @throws a `BrokerError` to reject the request */
  check(request: RemotingCommand, connection: Connection): void
  /** Like {@link check} before a request's turn, so without an effect. */
  wouldPass(request: RemotingCommand, connection: Connection): boolean
}
