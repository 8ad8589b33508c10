/**
 * A network namespace for each broker, and one for the test's program with its clients, the name
 * server and etcd. The machine's own network is neither reached nor changed.
 */
import { type Ports, TrialNetwork } from '../../trials/trial-network.ts'
import { MEMBER_NAMES } from './builds.ts'

const OWN = 'clients'

/** One direction of the traffic between two namespaces. */
export type Link = readonly [from: string, to: string, ports?: Ports]

export class GroupNetwork implements Disposable {
  readonly #network: TrialNetwork

  /** @param ownerPid another process that has made this network, and will dispose of it */
  constructor(ownerPid?: number) {
    this.#network = new TrialNetwork([OWN, ...MEMBER_NAMES], ownerPid)
  }

  /** The words that start the test's program in this network. */
  get under(): readonly string[] {
    return this.#network.under(OWN)
  }

  get ownHost(): string {
    return this.#network.hostOf(OWN)
  }

  placeOf(member: string): { readonly host: string; readonly under: readonly string[] } {
    return { host: this.#network.hostOf(member), under: this.#network.under(member) }
  }

  /** Drops all packets on these links, until the result is disposed of. */
  cut(links: readonly Link[]): Disposable {
    for (const link of links) this.#network.cut(...link)
    return {
      [Symbol.dispose]: () => {
        for (const link of links) this.#network.mend(...link)
      },
    }
  }

  [Symbol.dispose](): void {
    this.#network[Symbol.dispose]()
  }
}

/** From a member to the server at a port beside the clients. */
export function linkToServer(member: string, port: number): Link {
  return [member, OWN, { destination: port }]
}

export function bothWays([from, to, { source, destination } = {}]: Link): Link[] {
  return [
    [from, to, { source, destination }],
    [to, from, { source: destination, destination: source }],
  ]
}
