import type { Peer } from '../../remoting/peer.ts'
import type { Caller, Credentials, Operations } from '../operations.ts'

/**
 * By their credentials, which belong to one connection, or else by that. Clients sign the same text
 * for a second, and those behind a proxy or another broker take turns on a connection.
 */
const callers = new WeakMap<Credentials | Peer, Caller>()

export class Callers {
  readonly #broker: Pick<Operations, 'callerOf'>

  constructor(broker: Pick<Operations, 'callerOf'>) {
    this.#broker = broker
  }

  find(peer: Peer, credentials: Credentials | undefined): Caller {
    const known = callers.get(credentials ?? peer)
    if (known !== undefined) return known
    const caller = this.#broker.callerOf(peer, credentials)
    callers.set(credentials ?? peer, caller)
    return caller
  }
}
