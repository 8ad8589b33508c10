import type { GroupView } from '../../controller/replica-rules.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import type { Capability } from '../base/capability.ts'
import { assertDurable, type Durability } from '../base/durability.ts'
import type { KeyedTable } from '../base/keyed-table.ts'
import type { ReaderAdvice } from '../pull/reader-advice.ts'

/** What a broker does as a master, or as a slave. */
export interface Role extends Capability {
  readonly advice: ReaderAdvice
  /** Whether the broker has a master or slaves. */
  readonly isReplicated: boolean
  /**
   * Turns the handler of one of the `decisionRoutes` into the one that gets the requests.
   * @param table that of the handler's capability, if it has one
   */
  decide(handler: RequestHandler, table: KeyedTable | undefined): RequestHandler
  /** A controller has told of another master, epoch or set. */
  groupChanged(before: GroupView, after: GroupView): void
}

/** Responds when the decisions of `handler` are durable. */
export function decideHere(handler: RequestHandler, durability: Durability): RequestHandler {
  return async (request, connection) => {
    const response = await handler(request, connection)
    assertDurable(await durability.whenDecided())
    return response
  }
}
