/**
 * The look-ups of a connection take turns, and overtake only slow ones. They copy whole messages,
 * so a burst of small requests would otherwise take gigabytes, and exceed the output limit.
 */
import { clearTimeout, nextTurn, setTimeout, sleep } from '../../../engine/base/real-timers.ts'
import { Semaphore } from '../../../engine/base/semaphore.ts'
import { MIB } from '../../../engine/base/units.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'

/** After so long the next look-up starts, since a console or a proxy asks for many users. */
const TURN_MS = 100
const RUNNING_COUNT_MAX = 4
/** With this much output, four of the largest responses still fit into the connection's limit. */
const UNSENT_BYTES_MAX = 32 * MIB
const UNSENT_CHECK_MS = 10

type LookUp = (request: RemotingCommand, connection: Connection) => Promise<RemotingCommand>

interface Line {
  readonly running: Semaphore
  /** Resolves when the turn of the latest look-up ends. */
  latestTurn?: Promise<void>
}

export function inTurn(lookUp: LookUp): RequestHandler {
  const lines = new WeakMap<Connection, Line>()
  return async (request, connection) => {
    const line = lines.getOrInsertComputed(connection, () => ({
      running: new Semaphore(RUNNING_COUNT_MAX),
    }))
    const previousTurn = line.latestTurn
    const turn = Promise.withResolvers<void>()
    line.latestTurn = turn.promise
    await previousTurn
    return line.running.run(async () => {
      await whenOutputHasRoom(connection)
      const overdue = setTimeout(turn.resolve, TURN_MS)
      try {
        return connection.status === 'closed' ? undefined : await lookUp(request, connection)
      } finally {
        clearTimeout(overdue)
        // The response leaves at the end of its tick.
        void nextTurn().then(turn.resolve)
      }
    })
  }
}

/** The connection of a peer that has stopped reading is closed, which drops its output. */
async function whenOutputHasRoom(connection: Connection): Promise<void> {
  while (connection.unsentBytes > UNSENT_BYTES_MAX) await sleep(UNSENT_CHECK_MS)
}
