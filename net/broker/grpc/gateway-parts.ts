import type { Logger } from '../../../engine/base/logger.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { HealthCheck } from '../../protocol/health.ts'
import type { SocketMover } from '../../remoting/client-socket.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import type { ServerList } from '../../remoting/server-list.ts'
import type { OpenTls } from '../../remoting/tls/server-tls.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { RateLimits } from '../limits/rate-limits.ts'
import type { LiteConsumers } from '../lite/lite-consumers.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { PopOperations } from '../pop/pop-operations.ts'
import type { ElectedGroup } from '../replication/elected-group.ts'
import type { SendOperation } from '../send/send-operation.ts'
import type { Sharing } from '../sharing/sharing.ts'
import { boundTopicOf } from '../subscriptions/group-attributes.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { RecallRequest } from '../timer/recall.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { Transactions } from '../transaction/transactions.ts'

/** What gRPC needs of its broker. The functions give what the present role has. */
export interface GatewayParts {
  readonly config: BrokerConfig
  readonly store: Store
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly clients: ClientRegistry
  readonly guard: AccessGuard
  readonly limits: Pick<RateLimits, 'toSend'>
  readonly client: RemotingClient
  readonly nameServers: ServerList
  readonly tls: OpenTls
  readonly threads?: SocketMover | undefined
  readonly logger: Logger
  /** The group, if a controller elects its master. */
  readonly member?: ElectedGroup | undefined
  /** Undefined unless the broker is a shard. */
  readonly sharing?: Pick<Sharing, 'disputedKeys'> | undefined
  readonly shardPlaces?: readonly Pick<BrokerConfig, 'brokerName' | 'listenPort'>[] | undefined
  readonly isLeading: () => boolean
  readonly healthChecks: () => readonly HealthCheck[]
  readonly pops: () => PopOperations | undefined
  readonly lite: () => LiteConsumers | undefined
  readonly sends: () => SendOperation | undefined
  readonly transactions: () => Pick<Transactions, 'end' | 'whenEnded'> | undefined
  /** Only for a master. @returns the id of the message */
  readonly recall: (request: RecallRequest, peer: Peer) => Promise<string>
  readonly onConnectionClosed: (connection: Peer) => void
}

/** Whether the consumers of a group get lite topics. Without `enableLmq`, no group is bound. */
export function isLiteGroup({ config, groups }: GatewayParts, group: string): boolean {
  return config.enableLmq && boundTopicOf(groups.get(group)) !== undefined
}
