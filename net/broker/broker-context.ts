/** The tables and services that all capabilities of a broker share. */

import type { Logger } from '../../engine/base/logger.ts'
import { countedNameOf } from '../../engine/format/light-names.ts'
import { type OnExpiring, TopicExpiry } from '../../workers/retention/topic-expiry.ts'
import type { ThreadedStore } from '../../workers/store/threaded-store.ts'
import type { HealthCheck, LimitedPort } from '../protocol/health.ts'
import { RequestScanner } from '../protocol/scanner/request-scanner.ts'
import type { RemotingClient } from '../remoting/remoting-client.ts'
import type { PausedCounts } from '../remoting/remoting-server.ts'
import type { ServerList } from '../remoting/server-list.ts'
import type { OpenTls } from '../remoting/tls/server-tls.ts'
import type { Transport } from '../remoting/transport.ts'
import { AccessGuard } from './access/access-guard.ts'
import { AccessTables } from './access/access-tables.ts'
import { FrameGuard } from './access/frames/frame-guard.ts'
import { SlaveAccess } from './access/slave-access.ts'
import type { ShardPlace } from './admin/broker-health.ts'
import { Decisions } from './base/decisions.ts'
import { Durability } from './base/durability.ts'
import { MessageWriter } from './base/message-writer.ts'
import type { RequestGate } from './base/request-gate.ts'
import type { ClientRegistry } from './clients/client-registry.ts'
import { GroupConflicts } from './clients/group-conflicts.ts'
import { openClients } from './clients/open-clients.ts'
import type { GroupMember } from './failover/group-member.ts'
import { ConsumerFilters } from './filter/consumer-filters.ts'
import { LetterLedger } from './letters/letter-ledger.ts'
import { LetterReads } from './letters/letter-reads.ts'
import { RateLimits } from './limits/rate-limits.ts'
import type { NetworkThreads } from './network/network-threads.ts'
import { ConsumerOffsets } from './offsets/consumer-offsets.ts'
import { GroupTopics } from './offsets/group-topics.ts'
import type { BrokerConfig } from './options/broker-options.ts'
import type { BrokerSettings } from './options/broker-settings.ts'
import { nameServersOf } from './registration/name-servers.ts'
import type { Divergence } from './replication/log-comparison.ts'
import { Retention } from './retention/retention.ts'
import type { ShardLink } from './sharing/shard-link.ts'
import { Sharing } from './sharing/sharing.ts'
import { BrokerStats } from './stats/broker-stats.ts'
import { retryOwnersOf } from './subscriptions/retry-owners.ts'
import { SubscriptionGroups } from './subscriptions/subscription-groups.ts'
import { NewTopics } from './topics/new-topics.ts'
import { TopicConfigs } from './topics/topic-configs.ts'
import { TopicDeletions } from './topics/topic-deletions.ts'

/** What the broker itself provides. */
export interface BrokerSurroundings {
  readonly settings: BrokerSettings
  readonly store: ThreadedStore
  /** The connections to the name servers. */
  readonly client: RemotingClient
  /** @default a list of its own */
  readonly nameServers?: ServerList | undefined
  readonly tls: OpenTls
  readonly logger: Logger
  /** The broker's address as records store it. */
  readonly storeHost: Buffer
  /** `host:port` under which the broker is registered. */
  readonly address: string
  /** Resolves when the name servers know of all changes, or took too long to answer. */
  readonly registered: () => Promise<void>
  /** Connections of clients that are not read at the moment. @default none */
  readonly pausedCounts?: (() => PausedCounts) | undefined
  /** @default one without connections */
  readonly transport?: Transport | undefined
  /** @default all sockets stay on the event loop */
  readonly threads?: NetworkThreads | undefined
  /** @default requests are served at once */
  readonly gate?: RequestGate | undefined
  /** Those of remoting. @default none */
  readonly ports?: readonly LimitedPort[] | undefined
  /** Whether name servers know this broker. */
  readonly registrationCheck: () => HealthCheck
  /** All shards, if this broker is one of them. */
  readonly shardPlaces?: readonly ShardPlace[] | undefined
  /** The log of a slave differs from its master's. @default it copies nothing more */
  readonly onDiverged?: ((divergence: Divergence) => void) | undefined
  /** The broker's group, if a controller elects its master. */
  readonly member?: GroupMember | undefined
  /** The broker's command, if it is one of several shards. */
  readonly shardLink?: ShardLink | undefined
}

/** A capability declares the members that it needs in an interface of its own. */
export interface BrokerContext extends BrokerSurroundings {
  /** The settings. Each read gives the present value. */
  readonly config: BrokerConfig
  readonly nameServers: ServerList
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: ConsumerOffsets
  /** Which group reads which topic. */
  readonly groupTopics: GroupTopics
  /** The SQL92 filters of consumer groups. */
  readonly filters: ConsumerFilters
  /** The connected producers and consumers. */
  readonly clients: ClientRegistry
  readonly conflicts: GroupConflicts
  readonly stats: BrokerStats
  /** Counts the unconsumed messages that groups lose. */
  readonly retention: Retention
  /** Which dead letters are finished. */
  readonly ledger: LetterLedger
  readonly letterReads: LetterReads
  /** Users and what they may do. */
  readonly access: AccessTables
  /** Decides what requests may do. */
  readonly guard: AccessGuard
  readonly limits: RateLimits
  /** Decides which hosts may replicate the log. */
  readonly slaveAccess: SlaveAccess
  /** Reads requests in the receive buffer. Undefined where WebAssembly cannot run. */
  readonly scanner: RequestScanner | undefined
  /** Checks scanned requests. Undefined without a scanner, and while access is open to all. */
  readonly frameGuard: FrameGuard | undefined
  /** The deletions of topics, with their offsets in the log. */
  readonly deletions: TopicDeletions
  readonly newTopics: NewTopics
  readonly decisions: Decisions
  /** Keeps a shard's decisions equal to those of the others. Undefined for any other broker. */
  readonly sharing: Sharing | undefined
  /** Tells when something may be acknowledged. */
  readonly durability: Durability
  /** Stores messages that the broker makes itself. */
  readonly writer: MessageWriter
}

/** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
export function openContext(
  surroundings: BrokerSurroundings,
  onSubscriptionChange: (group: string, topic: string) => void,
): BrokerContext {
  const { settings, store, logger } = surroundings
  const config = settings.live
  const { nameServers = nameServersOf(config, logger) } = surroundings
  const directory = store.layout.config
  const names = store.topicNames
  const topics = new TopicConfigs(directory, config, logger, names)
  const mayCreateGroup = () => config.autoCreateSubscriptionGroup
  const groups = new SubscriptionGroups(directory, mayCreateGroup, logger, names, config.enableLmq)
  const offsets = new ConsumerOffsets(directory, logger, store.layout.work, store)
  const filters = new ConsumerFilters(directory, logger)
  const conflicts = new GroupConflicts({ groups, logger })
  const clients = openClients({ config, conflicts, groups, filters, logger }, onSubscriptionChange)
  const stats = new BrokerStats({
    clusterName: config.clusterName,
    isSystemTopic: (topic) => topics.isSystem(topic),
    hasTopic: (topic) => topics.find(topic) !== undefined,
    nameOf: (name) => (config.enableLmq ? countedNameOf(name) : name),
    hasGroup: (group) => groups.get(group) !== undefined,
  })
  const access = new AccessTables(store.layout.work)
  const limits = new RateLimits(
    store.layout.work,
    logger,
    (by): boolean => !guard.isOn || guard.isSuper(by),
  )
  const decisions = new Decisions()
  const durability = new Durability({ store, config, decisions })
  const deletions = new TopicDeletions({ store, durability, logger })
  const { shardLink: link } = surroundings
  const sharing = link && new Sharing({ ...surroundings, link, decisions })
  const newTopics = new NewTopics({ topics, deletions, durability, sharing })
  const writer = new MessageWriter(store, surroundings.storeHost, durability)
  const guard = new AccessGuard({
    config,
    tables: access,
    logger,
    retryOwnersOf: (topic) => retryOwnersOf({ groups, topics, offsets }, topic),
  })
  const scanner = store.log.memory && new RequestScanner(store.log.memory)
  const frameGuard = scanner && guard.isOn ? new FrameGuard(scanner, guard) : undefined
  const groupTopics = new GroupTopics({
    store,
    topics,
    groups,
    offsets,
    clients,
    deletions,
    logger,
  })
  const tables = { topics, groups, offsets, groupTopics, filters, access, limits, deletions }
  const services = { config, store, clients, durability, stats, logger }
  const openExpiry = (onExpiring: OnExpiring) => new TopicExpiry(store, onExpiring)
  const retention = new Retention({ ...tables, ...services, openExpiry })
  const ledger = new LetterLedger({ store, topics, deletions, retention, logger })
  const letterReads = new LetterReads({ ledger, offsets, groupTopics })
  const writing = { decisions, durability, newTopics, sharing, writer }
  const checks = { guard, slaveAccess: new SlaveAccess({ config, guard }), scanner, frameGuard }
  const others = { nameServers, conflicts, retention, ledger, letterReads }
  return { ...surroundings, ...tables, ...services, ...writing, ...checks, ...others }
}
