import type { Connection } from '../../remoting/connection.ts'
import type { ConsumerGroupInfo } from './consumer-group-info.ts'

/** The last requests of a connection that its client has given up arrive within this time. */
const SETTLING_MS = 2_000

/** Connections with one client id. */
interface Sharers {
  readonly connections: readonly Connection[]
  /** When the last of them was noticed, by `performance.now()`. */
  readonly sinceMs: number
  /** Their numbers of frames, {@link SETTLING_MS} later. */
  frameCounts?: ReadonlyMap<Connection, number>
}

/**
 * Tells two clients with one id from a client that has reconnected, whose old connection may stay
 * open for minutes: only two clients go on sending on both connections.
 */
export class SharedIds {
  /** By client id. */
  #sharers = new Map<string, Sharers>()

  get isEmpty(): boolean {
    return this.#sharers.size === 0
  }

  /** Call it every second. @returns a predicate that names a shared id and its clients */
  find(group: ConsumerGroupInfo, nowMs: number): string | undefined {
    const before = this.#sharers
    this.#sharers = new Map()
    let found: string | undefined
    for (const [clientId, connections] of sharedIdsOf(group)) {
      const known = before.get(clientId)
      const isKnown = known && connections.every((one) => known.connections.includes(one))
      const sharers = isKnown ? known : { connections, sinceMs: nowMs }
      this.#sharers.set(clientId, sharers)
      if (nowMs - sharers.sinceMs < SETTLING_MS) continue
      sharers.frameCounts ??= new Map(connections.map((one) => [one, one.frameCount]))
      const live = connections.filter((one) => one.frameCount > sharers.frameCounts!.get(one)!)
      if (live.length < 2) continue
      const [first, second] = live.map(({ remoteAddress }) => remoteAddress)
      found ??= `share the client id ${clientId}: ${first} and ${second}`
    }
    return found
  }
}

/** A gRPC client may use several connections, and makes up a unique id. */
function sharedIdsOf(group: ConsumerGroupInfo): [clientId: string, Connection[]][] {
  if (group.clientIds.length === group.size) return []
  const byId = new Map<string, Connection[]>()
  for (const { channel, clientId } of group.members) {
    if (channel.remoting === undefined) continue
    byId.getOrInsert(clientId, []).push(channel.remoting)
  }
  return [...byId].filter(([, connections]) => connections.length > 1)
}
