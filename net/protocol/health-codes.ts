/**
 * Every code with which a health check can fail. The probes, the alerting rules, the console's
 * advice and the table in docs/operating.md are derived from these rows.
 */

interface HealthRow {
  /**
   * The probes that fail: none; readiness, but not for consumers; all of readiness; liveness too.
   */
  readonly impact: 'none' | 'sends' | 'all' | 'fatal'
  /** The compiler checks that net/metrics/alerts.ts has this rule. */
  readonly alert: string
  /** Markdown, for the manual. */
  readonly cause: string
  readonly remedy: string
}

export const HEALTH_CODES = {
  SERVER_STARTING: {
    impact: 'all',
    alert: 'BrokerNotReady',
    cause: 'the server recovers its store, or joins its group',
    remedy: 'Wait, and follow its log.',
  },
  SERVER_STOPPING: {
    impact: 'all',
    alert: 'BrokerNotReady',
    cause: 'the server shuts down',
    remedy: 'If that is not planned, check its log.',
  },
  SERVER_UNREACHABLE: {
    impact: 'fatal',
    alert: 'BrokerDown',
    cause: '`agena health` only: a server does not respond',
    remedy: 'Check its process, its log and the network.',
  },
  EVENT_LOOP_BLOCKED: {
    impact: 'all',
    alert: 'BrokerNotReady',
    cause: 'probes and metrics: the event loop has not run for 3 s; not live after 15 s',
    remedy: 'Check for a disk that hangs, and for CPU contention.',
  },
  CONNECTION_LIMIT: {
    impact: 'none',
    alert: 'ConnectionsRejected',
    cause: 'a port has rejected a client at its [limit](limits.md) within the last 10 s',
    remedy: 'Raise the limit of open files, or find the client that leaks connections.',
  },
  CERTIFICATE_NOT_YET_VALID: {
    impact: 'none',
    alert: 'CertificateExpires',
    cause: 'a certificate of its chain is valid only from a later time',
    remedy: 'Check the clock, or replace the TLS files.',
  },
  CERTIFICATE_EXPIRING: {
    impact: 'none',
    alert: 'CertificateExpires',
    cause: 'a certificate has less than 21 days left, and less than a quarter of its lifetime',
    remedy: 'Replace the TLS files; no restart is needed.',
  },
  CERTIFICATE_EXPIRED: {
    impact: 'none',
    alert: 'CertificateExpires',
    cause: 'a certificate of its chain, or every trusted issuer, has [expired](tls.md)',
    remedy: 'Replace the TLS files; no restart is needed.',
  },
  STORE_SPACE_SHORT: {
    impact: 'sends',
    alert: 'BrokerNotReady',
    cause: 'the disk is [nearly full](retention.md#a-full-disk)',
    remedy: 'Free disk space, or shorten the retention.',
  },
  STORE_DISK_FULL: {
    impact: 'sends',
    alert: 'BrokerNotReady',
    cause: 'the disk has no space for a write',
    remedy: 'Free disk space, or shorten the retention.',
  },
  STORE_IO_FAILED: {
    impact: 'fatal',
    alert: 'BrokerNotReady',
    cause: 'a write, a flush or a thread has failed; live if only a new segment is missing',
    remedy: 'Check the log and the disk, then restart the broker.',
  },
  FLUSH_STALLED: {
    impact: 'sends',
    alert: 'DiskStalled',
    cause: 'a flush exceeds `syncFlushTimeout`; ready if the flush is asynchronous',
    remedy: 'Check the state of the disk, and other load on it.',
  },
  SEGMENT_NOT_READY: {
    impact: 'sends',
    alert: 'DiskStalled',
    cause: 'a send has timed out while it waited for the next segment',
    remedy: 'Check the state of the disk, and other load on it.',
  },
  QUEUES_PAUSED: {
    impact: 'none',
    alert: 'QueuesPaused',
    cause: 'sends are stored, but cannot be delivered until there is room for queues and index',
    remedy: 'Free disk space.',
  },
  QUEUE_BLOCKED: {
    impact: 'none',
    alert: 'QueueBlocked',
    cause: 'within the last minute, a read of a queue has failed at a corrupt record',
    remedy: 'Restore the segment that the log names, or move consumers past the record.',
  },
  QUEUE_STUCK: {
    impact: 'none',
    alert: 'QueueStuck',
    cause: 'for 15 s, reads of a queue have hung, or have returned none of its messages',
    remedy: 'The log names the queue. Check the disk, then restart the broker or fail over.',
  },
  NO_WRITE_PERMISSION: {
    impact: 'sends',
    alert: 'BrokerNotReady',
    cause: '`brokerPermission` forbids writes; for `agena health`, also `wipeWritePerm`',
    remedy: 'Set `brokerPermission` to 6, or run `agena admin addWritePerm`.',
  },
  NO_READ_PERMISSION: {
    impact: 'none',
    alert: 'BrokerServesNoReads',
    cause: '`brokerPermission` forbids reads',
    remedy: 'Set `brokerPermission` to 6.',
  },
  TOPIC_UNSUPPORTED: {
    impact: 'none',
    alert: 'TopicUnsupported',
    cause: 'a topic from RocketMQ needs a [missing feature](retention.md#unsupported-topics)',
    remedy: 'Move the topic that the log names to another broker, and delete it here.',
  },
  REPLICAS_TOO_FEW: {
    impact: 'sends',
    alert: 'TooFewInSyncReplicas',
    cause: 'too few replicas are in sync',
    remedy: 'Start the slaves, or check their logs and disks.',
  },
  REPLICAS_STALLED: {
    impact: 'sends',
    alert: 'TooFewInSyncReplicas',
    cause: 'the replicas have not confirmed a send in time',
    remedy: 'Start the slaves, or check their logs and disks.',
  },
  NO_MASTER: {
    impact: 'all',
    alert: 'NoMaster',
    cause: 'the group has no master',
    remedy: 'Check the master, the controllers and etcd: `agena admin getSyncStateSet`.',
  },
  MASTER_CHANGING: {
    impact: 'all',
    alert: 'BrokerNotReady',
    cause: 'a failover is in progress',
    remedy: 'If it lasts, check the controllers and etcd.',
  },
  NOT_REPLICATING: {
    impact: 'all',
    alert: 'ReplicationStalled',
    cause: 'a slave does not replicate',
    remedy: 'Check the master, its replication port, and the log of the slave.',
  },
  NOT_IN_SYNC: {
    impact: 'all',
    alert: 'ReplicationStalled',
    cause: 'a slave is outside the in-sync set',
    remedy: 'If the slave does not catch up, check its disk and network.',
  },
  NO_FAILOVER: {
    impact: 'none',
    alert: 'NoFailover',
    cause: 'for 3 s no controller has known the group, or no slave could replace its master',
    remedy: 'Check etcd, the controllers and the slaves.',
  },
  SHARD_DOWN: {
    impact: 'all',
    alert: 'ShardDown',
    cause: 'probes only: the process of a shard has exited',
    remedy: 'Check the log of its command.',
  },
  SHARD_NOT_REPLICATED: {
    impact: 'none',
    alert: 'ShardNotReplicated',
    cause: '`agena health` only: a [shard](shards.md) has no slave, but another one has',
    remedy: 'Start a slave for each shard.',
  },
  NOT_REGISTERED: {
    impact: 'all',
    alert: 'BrokerNotReady',
    cause: 'no name server has accepted the broker',
    remedy: 'Check the name servers, `namesrvAddr` and the network.',
  },
  REGISTRATION_INCOMPLETE: {
    impact: 'none',
    alert: 'RegistrationIncomplete',
    cause: 'only some name servers have accepted the broker',
    remedy: 'Check the name servers, `namesrvAddr` and the network.',
  },
  BROKER_MISSING: {
    impact: 'all',
    alert: 'BrokerMissing',
    cause: '`agena health` only: an [expected broker](operating.md#expected-brokers) is missing',
    remedy: 'Start the broker. If it was removed for good, run `agena health --forget NAME`.',
  },
  ROUTES_NOT_READY: {
    impact: 'all',
    alert: 'NameServerNotReady',
    cause: 'a name server waits for `waitSecondsForService`',
    remedy: 'Wait, or shorten that time.',
  },
  ETCD_UNAVAILABLE: {
    impact: 'none',
    alert: 'EtcdUnavailable',
    cause: 'a controller cannot write to etcd, but still serves routes',
    remedy: 'Check the quorum and the quota of etcd, and the credentials of the controller.',
  },
  TIER_SLOW: {
    impact: 'none',
    alert: 'TierFallsBehind',
    cause: 'uploads to the [tier](tiered-storage.md#monitoring) lag behind',
    remedy: 'Check the bandwidth to the tier, and `tierUploadBytesPerSecond`.',
  },
  STORE_TIER_UNAVAILABLE: {
    impact: 'none',
    alert: 'TierFails',
    cause: 'requests to the tier fail',
    remedy: 'Check the address of the tier, the credentials and the network.',
  },
  STORE_TIER_FENCED: {
    impact: 'none',
    alert: 'TierFails',
    cause: 'another broker of this name has taken over the tier',
    remedy: 'Stop one of the two brokers.',
  },
  STORE_TIER_FOREIGN: {
    impact: 'none',
    alert: 'TierFails',
    cause: 'the tier has the log of another store',
    remedy: 'Check the prefix of the tier, and `brokerName`.',
  },
  STORE_TIER_CORRUPT: {
    impact: 'none',
    alert: 'TierFails',
    cause: 'an object of the tier is missing or corrupt',
    remedy: 'Run `agena store tier verify`.',
  },
  STORE_TIER_UNSUPPORTED: {
    impact: 'none',
    alert: 'TierFails',
    cause: 'the object store has no conditional writes',
    remedy: 'Use an object store that has conditional writes.',
  },
} as const satisfies Record<string, HealthRow>

export type HealthCode = keyof typeof HEALTH_CODES

/**
 * The row that explains a failed check. Store and tier report the code of any error, so each has a
 * row for the rest. Undefined for a code of a newer release.
 */
export function listedCodeOf(check: string, code: string): HealthCode | undefined {
  const own = Object.hasOwn(HEALTH_CODES, code) ? (code as HealthCode) : undefined
  if (check === 'tier') return own?.includes('TIER_') ? own : 'STORE_TIER_UNAVAILABLE'
  return own ?? (code.startsWith('STORE_') ? 'STORE_IO_FAILED' : undefined)
}

/** As plain text. */
export function remedyOf(code: HealthCode): string {
  return HEALTH_CODES[code].remedy.replaceAll('`', '')
}
