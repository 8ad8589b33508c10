/** Joins the gRPC service to the broker: the operations that its calls ask for. */
import { StoreError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { GrpcPeer } from '../../grpc/grpc-peer.ts'
import { MessagingService } from '../../grpc/messaging-service.ts'
import type { Operations } from '../../grpc/operations.ts'
import { Code, type Status } from '../../grpc/protocol/status.ts'
import type { ServiceSettings } from '../../grpc/service-settings.ts'
import { BrokerError } from '../base/broker-error.ts'
import { statusOf } from './failures.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { GrpcCaller } from './grpc-caller.ts'
import { announce, checkMember, join, subscribeLite } from './grpc-members.ts'
import { recall } from './grpc-recalls.ts'
import { GrpcReceives } from './grpc-receives.ts'
import type { GrpcRoutes, OwnPort } from './grpc-routes.ts'
import { GrpcSends } from './grpc-sends.ts'
import { endTransaction } from './grpc-transactions.ts'
import { Placements } from './placements.ts'
import { Relay } from './relay.ts'

/** With these, a slave cannot forward calls. */
const MASTER_FAILURES: readonly string[] = ['NO_MASTER', 'NOT_REPLICATING', 'NOT_REGISTERED']

export class Gateway {
  readonly service: MessagingService
  readonly routes: GrpcRoutes
  /** Undefined unless a controller elects the master. */
  readonly relay: Relay | undefined
  readonly #parts: GatewayParts
  readonly #peers = new Set<GrpcPeer>()

  constructor(parts: GatewayParts, own: OwnPort, routes: GrpcRoutes) {
    this.relay = own.replicas && new Relay(parts, own.replicas, own.tickets)
    this.routes = routes
    const operations = operationsOf(parts, own, this, this.#peers)
    this.#parts = parts
    this.service = new MessagingService(operations, settingsOf(parts), parts.logger)
    parts.tls.server?.files.onChange(() => this.configure())
  }

  onAccessChange(userName: string | undefined): void {
    for (const { listener } of this.#peers) listener.onAccessChange?.(userName)
  }

  /** Gives the service the present settings. */
  configure(): void {
    this.service.settings = settingsOf(this.#parts)
  }
}

function operationsOf(
  parts: GatewayParts,
  own: OwnPort,
  { relay, routes }: Pick<Gateway, 'relay' | 'routes'>,
  peers: Set<GrpcPeer>,
): Operations {
  const log = new LimitedLogger(parts.logger)
  const placement = new Placements(parts, routes)
  const sends = new GrpcSends(parts, placement)
  const receives = new GrpcReceives(parts)
  return {
    namespaces: routes.namespaces,
    cluster: own.cluster,
    placement,
    threads: parts.threads,
    admit: (socket, given, serve) => {
      const address = { ...given, isOnBrokerPort: given.localPort === parts.config.listenPort }
      if (relay === undefined) own.tickets.admit(socket, address, serve)
      else relay.admit(socket, address, serve)
    },
    open: (address, listener) => open(parts, peers, new GrpcPeer(address, listener)),
    callerOf: (peer: GrpcPeer, credentials) => new GrpcCaller(parts.guard, peer, credentials),
    statusOf: (error) => loggedStatusOf(error, log),
    isServing: () => isServing(parts),
    route: routes.find.bind(routes),
    join: async (caller: GrpcCaller, membership) => join(parts, caller, membership),
    announce: announce.bind(undefined, parts),
    checkMember,
    subscribeLite: subscribeLite.bind(undefined, parts),
    leaveLite: (group, clientId) => parts.lite()?.leave(group, clientId),
    send: sends.send.bind(sends),
    recall: recall.bind(undefined, parts),
    endTransaction: endTransaction.bind(undefined, parts),
    receive: receives.receive.bind(receives),
    ack: receives.ack.bind(receives),
    changeInvisibleTime: receives.changeInvisibleTime.bind(receives),
    findReceipt: receives.findReceipt.bind(receives),
    deadLetter: receives.deadLetter.bind(receives),
    whenReplicated: receives.whenReplicated.bind(receives),
  }
}

/** A master that only rejects sends must keep its consumers. A slave can only lead to a master. */
function isServing({ healthChecks, isLeading, nameServers }: GatewayParts): boolean {
  const checks = healthChecks()
  if (checks.some(({ needsRestart }) => needsRestart)) return false
  if (isLeading()) return true
  return (
    nameServers.addresses.length > 0 && !checks.some(({ code }) => MASTER_FAILURES.includes(code))
  )
}

function open(parts: GatewayParts, peers: Set<GrpcPeer>, peer: GrpcPeer): GrpcPeer {
  peers.add(peer)
  void peer.closed.then(() => {
    peers.delete(peer)
    return parts.onConnectionClosed(peer)
  })
  return peer
}

/** gRPC has no code for some deliberate responses, such as those of a handover or shutdown. */
export function loggedStatusOf(error: unknown, log: LimitedLogger): Status {
  const status = statusOf(error)
  if (status.code !== Code.INTERNAL_SERVER_ERROR) return status
  // The store logs its own failures.
  const isDeliberate = error instanceof BrokerError || error instanceof StoreError
  if (isDeliberate) log.warn('rejected', `a gRPC call is rejected: ${status.message}`)
  else log.error('call', `a gRPC call failed: ${status.message}`)
  return status
}

function settingsOf(parts: GatewayParts): ServiceSettings {
  const { config, store } = parts
  return {
    // The log may get a new limit only after the capabilities have heard of the change.
    get bodyBytesMax() {
      return store.log.messageBytesMax
    },
    idleMs: config.idleMs,
    proxyHosts: config.proxyProtocolHosts,
    tls: tlsOf(parts),
  }
}

function tlsOf({ config, tls: { server } }: GatewayParts): ServiceSettings['tls'] {
  if (server === undefined) return config.tls.serverMode === 'disabled' ? 'disabled' : 'self-signed'
  const { clientAuth, files, isRequired } = server
  return { clientAuth, isRequired, options: files.options }
}
