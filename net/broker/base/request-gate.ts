import type { Connection } from '../../remoting/connection.ts'
import { HELD, HotOutcome, type RequestRoutes } from '../../remoting/request-routes.ts'

/** Holds all requests until a shard has the access rules of the others. */
export class RequestGate {
  /** Undefined when the gate is open. */
  #held: Set<Connection> | undefined = new Set()

  get isOpen(): boolean {
    return this.#held === undefined
  }

  open(): void {
    const held = this.#held ?? []
    this.#held = undefined
    for (const connection of held) connection.retryHeld()
  }

  before(routes: RequestRoutes): RequestRoutes {
    const hold = (_request: unknown, connection: Connection): typeof HELD => {
      this.#held?.add(connection)
      return HELD
    }
    const { hot } = routes
    return {
      ...routes,
      route: (code) => (this.isOpen ? routes.route(code) : hold),
      hot: (frame, connection) =>
        this.isOpen && hot ? hot(frame, connection) : HotOutcome.DECLINED,
      onClose: (connection, reason) => {
        this.#held?.delete(connection)
        routes.onClose?.(connection, reason)
      },
    }
  }
}
