import type { Controller } from '../controller/controller.ts'
import type { LimitedPort } from '../protocol/health.ts'
import type { SeenBrokers } from '../protocol/seen-brokers.ts'
import type { Connection } from '../remoting/connection.ts'
import type { RemotingCommand } from '../remoting/remoting-command.ts'
import type { OpenTls } from '../remoting/tls/server-tls.ts'
import type { KvConfigs } from './kv-configs.ts'
import type { NameServerSettings } from './name-server-settings.ts'
import type { AddressFor } from './route-answer.ts'
import type { BrokerDeparture, MinBrokerIdChange, RouteTable } from './route-table.ts'
import type { RouteWatches } from './route-watches.ts'

/** The state of one name server, for the handlers of its requests. */
export interface NameServerContext {
  readonly settings: NameServerSettings
  readonly tls: Pick<OpenTls, 'expiry'>
  readonly table: RouteTable
  readonly watches: RouteWatches
  readonly seen: SeenBrokers
  /** The connections of the brokers that keep a copy of `seen`. */
  readonly seenKeepers: Set<Connection>
  /** When each broker of `seen` lost its master, by `performance.now()`, until it has one again. */
  readonly masterLeftMs: Map<string, number>
  /** The groups that were forgotten with only slaves left, until they have a master again. */
  readonly forgottenMasters: Set<string>
  /** Names of the listeners, by their ports. */
  readonly listenerNames: ReadonlyMap<number, string>
  readonly kvConfigs: KvConfigs
  /** Elects masters; undefined when the settings do not ask for it. */
  readonly controller: Controller | undefined
  /** Rejects while the controller cannot use etcd; undefined without a controller. */
  readonly checkEtcd: (() => Promise<void>) | undefined
  readonly ports: readonly LimitedPort[]
  /** Whether it answers requests for routes yet. */
  readonly isReady: () => boolean
  /** Logs and announces that a broker is gone. */
  readonly departed: (departure: BrokerDeparture, why: string) => void
  /** Tells the brokers of a group about its new lowest id, if the setting asks for it. */
  readonly announce: (change: MinBrokerIdChange | undefined) => void
}

/** Answers the requests with one code. */
export type NameServerHandler = (
  context: NameServerContext,
  request: RemotingCommand,
  connection: Connection,
) => RemotingCommand | Promise<RemotingCommand>

/** Returns the address by which the peer of `connection` reaches a broker. */
export function addressesFor(context: NameServerContext, connection: Connection): AddressFor {
  const { brokerAddressFor } = context.settings.current
  const listener = context.listenerNames.get(connection.localPort)
  const client = { listener, host: connection.remoteHost }
  return (brokerAddress, { advertisedAddresses }) => {
    const advertised = advertisedAddresses?.find((entry) => entry.matches(client))
    return advertised?.address ?? brokerAddressFor(brokerAddress, connection)
  }
}
