/** Series over time in the notation of promtool, and the alerts that they cause. */
export interface AlertCase {
  readonly name: string
  /** Values once a minute. */
  readonly series: Readonly<Record<string, string>>
  /** In minutes. */
  readonly at: number
  /** `h` for hours instead of minutes. @default m */
  readonly unit?: 'm' | 'h'
  /** What the alert says, and its labels; undefined when there is none. */
  readonly summary?: string
  readonly labels?: Readonly<Record<string, string>>
}

const ON_BROKER = { cluster: 'c', node_id: 'b' }
const OF_GROUP = { ...ON_BROKER, consumer_group: 'billing' }
const IN_ORDERS = { ...OF_GROUP, topic: 'Orders' }
const BROKER = 'cluster="c", node_id="b"'
const GROUP = `${BROKER}, consumer_group="billing"`
const ORDERS = `${GROUP}, topic="Orders"`
const QUEUE = `${ORDERS}, queue_id="3"`
const DISK = `${BROKER}, folder="/data"`
const CONNECTED = `rocketmq_consumer_connections{${GROUP}}`
const LAG = `rocketmq_consumer_lag_messages{${ORDERS}}`
const LATENCY = `rocketmq_consumer_lag_latency_milliseconds{${ORDERS}}`
const QUEUE_LAG = `agena_consumer_queue_lag_messages{${QUEUE}}`
const COMMITTED = `agena_consumer_committed_offset{${QUEUE}}`
const AT_RISK = `agena_consumer_at_risk_messages{${ORDERS}}`
const LAST_LOSS = `agena_consumer_last_loss_time_seconds{${ORDERS}}`
const FREE = `agena_disk_free_bytes{${DISK}}`
const USED = `agena_disk_used_ratio{${DISK}}`
const DLQ = `rocketmq_send_to_dlq_messages_total{${GROUP}}`
const FAILED = `agena_sends_failed_total{${BROKER}, topic="Orders", response_code="system_busy"}`
const FAILED_READS = `agena_delivery_read_failures_total{${BROKER}}`
const CORRUPT = `agena_corrupt_messages_skipped_total{${BROKER}}`
const SENT = `agena_sends_total{${BROKER}}`
const APPENDS = `agena_append_seconds_bucket{${BROKER}`
const ON_FIRST = { ...ON_BROKER, instance: 'x:5557' }
const FIRST = `{${BROKER}, instance="x:5557"}`
const SECOND = `{${BROKER}, instance="y:5557"}`
const IN_SYNC = `agena_replication_in_sync_replicas${FIRST}`
const IN_SYNC_EAST = `agena_replication_in_sync_replicas{${BROKER}, namespace="east"}`
const REPLICAS = `agena_replication_total_replicas${FIRST}`
const TIER_LAG = `agena_tier_lag_seconds${FIRST}`
const READY = `agena_ready${FIRST}`
const ELECTIONS = `agena_replication_elections_total${FIRST}`
const POD = 'job="agena", namespace="shop", pod="broker-0"'
const REPLACED_POD = {
  [`up{${POD}, instance="old:5557"}`]: '1 1 1 stale',
  [`rocketmq_broker_permission{${POD}, instance="old:5557"}`]: '6 6 6 stale',
}

function conflict(kind: string): string {
  return `agena_consumer_group_conflict{${GROUP}, kind="${kind}"}`
}

function problem(check: string, code: string, values: string) {
  return {
    [`agena_health_problem${FIRST.replace('}', `, check="${check}", code="${code}"}`)}`]: values,
  }
}

function masters(first: string, second: string) {
  return {
    [`agena_replication_master${FIRST}`]: first,
    [`agena_replication_master${SECOND}`]: second,
  }
}

/** A master and its slave. */
function acrossNamespaces(master: string, connected: string) {
  return {
    [`agena_replication_master{${BROKER}, namespace="east"}`]: master,
    [`agena_replication_master{${BROKER}, namespace="west"}`]: '0x20',
    [`agena_replication_master_connected{${BROKER}, namespace="west"}`]: connected,
  }
}

/** The same series on the master and on a slave. */
function onBoth(series: Readonly<Record<string, string>>): Record<string, string> {
  const copies = ['x', 'y'].flatMap((host) =>
    Object.entries(series).map(([name, values]) => {
      return [name.replace('}', `, instance="${host}:5557"}`), values]
    }),
  )
  return { ...Object.fromEntries(copies), ...masters('1x30', '0x30') }
}

export const ALERT_CASES: readonly AlertCase[] = [
  {
    name: 'ShardDown',
    series: { [`agena_shard_up{${BROKER}}`]: '1 1 0x20', 'agena_shard_up{node_id="a"}': '1x22' },
    at: 5,
    summary: 'the shard b is down or hangs',
    labels: ON_BROKER,
  },
  {
    name: 'BrokerDown',
    series: {
      'up{job="agena", instance="b:5557"}': '1 1 1 0x20',
      'rocketmq_broker_permission{job="agena", instance="b:5557"}': '6 6 6 _x20',
      'up{job="other", instance="x:1"}': '0x30',
    },
    at: 6,
    summary: 'the broker at b:5557 is down',
    labels: { job: 'agena', instance: 'b:5557' },
  },
  {
    name: 'BrokerDown',
    series: { ...REPLACED_POD, [`up{${POD}, instance="new:5557"}`]: '_x3 0x20' },
    at: 10,
    summary: 'the broker at new:5557 is down',
    labels: { job: 'agena', namespace: 'shop', pod: 'broker-0', instance: 'new:5557' },
  },
  {
    name: 'BrokerDown',
    series: { ...REPLACED_POD, 'up{job="agena", namespace="other", pod="broker-0"}': '1x20' },
    at: 10,
    summary: 'the broker at agena is down',
    labels: { job: 'agena', namespace: 'shop' },
  },
  {
    name: 'BrokerDown',
    series: { ...REPLACED_POD, [`up{${POD}, instance="new:5557"}`]: '_x3 1x20' },
    at: 10,
  },
  {
    name: 'BrokerDown',
    series: {
      ...REPLACED_POD,
      [`up{${POD}, instance="new:5557", app_kubernetes_io_instance="mq"}`]: '_x3 1x20',
    },
    at: 10,
  },
  // An upgrade that adds the label of the release, and removes a pod.
  {
    name: 'BrokerDown',
    series: {
      ...REPLACED_POD,
      'up{job="agena", namespace="shop", pod="other", app_kubernetes_io_instance="mq"}': '_x3 1x20',
    },
    at: 10,
  },
  // A sidecar is down.
  {
    name: 'BrokerDown',
    series: {
      [`up{${POD}, instance="x:5557"}`]: '1x20',
      [`rocketmq_broker_permission{${POD}, instance="x:5557"}`]: '6x20',
      [`up{${POD}, instance="x:15090"}`]: '0x20',
    },
    at: 10,
  },
  { name: 'NoMaster', series: acrossNamespaces('1 stale', '1x20'), at: 5 },
  { name: 'NoMaster', series: acrossNamespaces('1x20', '1 0x20'), at: 5 },
  {
    name: 'NoMaster',
    series: acrossNamespaces('1 stale', '1 0x20'),
    at: 5,
    summary: 'b has no master, so sends fail',
    labels: { ...ON_BROKER, namespace: 'west' },
  },
  {
    name: 'UnderReplicated',
    series: { ...acrossNamespaces('1x20', '1x20'), [IN_SYNC_EAST]: '2 1x20' },
    at: 10,
    summary: 'b is under-replicated (in-sync replicas: 1)',
    labels: { ...ON_BROKER, namespace: 'east' },
  },
  {
    name: 'UnderReplicated',
    series: { ...acrossNamespaces('1x20', '1x20'), [IN_SYNC_EAST]: '2x20' },
    at: 10,
  },
  // Another release with the same names has lost its master.
  {
    name: 'UnderReplicated',
    series: {
      ...acrossNamespaces('1x20', '1 0x20'),
      [`agena_replication_master{${BROKER}, namespace="west", instance="y:5557"}`]: '1 stale',
      [IN_SYNC_EAST]: '1x20',
    },
    at: 10,
  },
  ...['namespace', 'app_kubernetes_io_instance'].map((release) => ({
    name: 'NoMaster',
    series: {
      [`agena_replication_master{${BROKER}, ${release}="shop"}`]: '1 0x20',
      [`agena_replication_master_connected{${BROKER}, ${release}="shop"}`]: '_ 0x20',
      [`agena_replication_master{${BROKER}, ${release}="other"}`]: '1x20',
    },
    at: 5,
    summary: 'b has no master, so sends fail',
    labels: { ...ON_BROKER, [release]: 'shop' },
  })),
  {
    name: 'BrokerNotReady',
    series: {
      ...problem('store', 'STORE_SPACE_SHORT', '_ 1x20'),
      ...problem('registration', 'REGISTRATION_INCOMPLETE', '1x21'),
      ...problem('certificate', 'CERTIFICATE_EXPIRING', '1x21'),
      ...problem('replicas', 'REPLICAS_TOO_FEW', '_ 1x20'),
      [READY]: '1 0x20',
    },
    at: 5,
    summary: 'b at x:5557 is not ready: STORE_SPACE_SHORT',
    labels: { ...ON_FIRST, check: 'store', code: 'STORE_SPACE_SHORT' },
  },
  {
    name: 'BrokerNotReady',
    series: { ...problem('store', 'STORE_SPACE_SHORT', '_ 1 stale'), [READY]: '1 0 1x20' },
    at: 5,
  },
  {
    name: 'BrokerServesNoReads',
    series: problem('reads', 'NO_READ_PERMISSION', '_ 1x20'),
    at: 10,
    summary: 'b has no read permission, so its consumers get nothing',
    labels: ON_FIRST,
  },
  {
    name: 'BrokerServesNoReads',
    series: problem('reads', 'NO_READ_PERMISSION', '_ 1 stale'),
    at: 10,
  },
  {
    name: 'CertificateExpires',
    series: problem('certificate', 'CERTIFICATE_EXPIRING', '_ 1x20'),
    at: 10,
    summary: 'a TLS certificate of b expires soon, or has expired',
    labels: ON_FIRST,
  },
  {
    name: 'CertificateExpires',
    series: problem('certificate', 'CERTIFICATE_EXPIRING', '_ 1 stale'),
    at: 10,
  },
  {
    name: 'NoMaster',
    series: masters('1 1 0x20', '0x22'),
    at: 5,
    summary: 'b has no master, so sends fail',
    labels: ON_BROKER,
  },
  { name: 'NoMaster', series: masters('1 1 0x20', '0 0 1x20'), at: 5 },
  {
    name: 'TooFewInSyncReplicas',
    series: problem('replicas', 'REPLICAS_TOO_FEW', '_ 1x20'),
    at: 5,
    summary: 'b has too few in-sync replicas, so sends fail',
    labels: ON_FIRST,
  },
  {
    name: 'TooFewInSyncReplicas',
    series: problem('replicas', 'REPLICAS_TOO_FEW', '_ 1 stale'),
    at: 5,
  },
  {
    name: 'UnderReplicated',
    series: { [IN_SYNC]: '3 2x20', [REPLICAS]: '3x21' },
    at: 10,
    summary: 'b is under-replicated (in-sync replicas: 2)',
    labels: ON_FIRST,
  },
  { name: 'UnderReplicated', series: { [IN_SYNC]: '3 2 2 3x20', [REPLICAS]: '3x23' }, at: 10 },
  {
    name: 'ReplicationStalled',
    series: problem('master', 'NOT_REPLICATING', '_ 1x20'),
    at: 10,
    summary: 'the slave at x:5557 is not replicating from b',
    labels: ON_FIRST,
  },
  { name: 'ReplicationStalled', series: problem('master', 'NOT_IN_SYNC', '_ 1 stale'), at: 10 },
  {
    name: 'FrequentElections',
    series: { [ELECTIONS]: '0+1x30' },
    at: 20,
    summary: 'the master of b changed 15 times in 15 minutes',
    labels: ON_BROKER,
  },
  { name: 'FrequentElections', series: { [ELECTIONS]: '7x10 9x20' }, at: 20 },
  {
    name: 'DiskFillsUp',
    series: { [FREE]: '100-1x60', [USED]: '0.85x60' },
    at: 40,
    summary: 'the disk of /data on b is full, or will be within four hours',
    labels: { ...ON_BROKER, folder: '/data' },
  },
  { name: 'DiskFillsUp', series: { [FREE]: '100-1x60', [USED]: '0.5x60' }, at: 40 },
  { name: 'DiskFillsUp', series: { [FREE]: '100x60', [USED]: '0.85x60' }, at: 40 },
  {
    name: 'ConsumerStands',
    series: { [QUEUE_LAG]: '5+1x20', [COMMITTED]: '7x20', [CONNECTED]: '1x20' },
    at: 10,
    summary: 'billing is stalled on Orders at b (queues: 1)',
    labels: IN_ORDERS,
  },
  {
    name: 'ConsumerStands',
    series: { [QUEUE_LAG]: '5+1x20', [COMMITTED]: '7+1x20', [CONNECTED]: '1x20' },
    at: 10,
  },
  {
    name: 'ConsumerFallsBehind',
    series: { [LATENCY]: '200000+30000x30' },
    at: 20,
    summary: 'the lag of billing on Orders is 800000 ms and growing',
    labels: IN_ORDERS,
  },
  { name: 'ConsumerFallsBehind', series: { [LATENCY]: '900000-20000x30' }, at: 20 },
  {
    name: 'NobodyConsumes',
    series: { [LAG]: '0 0 5+1x20', [CONNECTED]: '1 1 _x20' },
    at: 15,
    summary: 'billing has no consumer, and a lag of 18 on Orders',
    labels: IN_ORDERS,
  },
  { name: 'NobodyConsumes', series: { [LAG]: '5+1x20', [CONNECTED]: '1x20' }, at: 15 },
  {
    name: 'NobodyConsumes',
    series: {
      [LAG.replace('}', ', app_kubernetes_io_instance="mq"}')]: '_x3 5x20',
      [CONNECTED]: '1 1 stale',
    },
    at: 15,
    summary: 'billing has no consumer, and a lag of 5 on Orders',
    labels: { ...IN_ORDERS, app_kubernetes_io_instance: 'mq' },
  },
  {
    name: 'SubscriptionsDiffer',
    series: onBoth({ [conflict('subscriptions')]: '1x20' }),
    at: 6,
    summary: 'the consumers of billing have different subscriptions, so they miss messages',
    labels: { cluster: 'c', consumer_group: 'billing' },
  },
  // A rolling update of the filter.
  { name: 'SubscriptionsDiffer', series: { [conflict('subscriptions')]: '1x3 stale _x9' }, at: 6 },
  {
    name: 'ClientIdShared',
    series: { [conflict('client_id')]: '1x20' },
    at: 3,
    summary: 'two consumers of billing have one client id, so they get the same messages',
    labels: { cluster: 'c', consumer_group: 'billing' },
  },
  { name: 'ClientIdShared', series: { [conflict('subscriptions')]: '1x20' }, at: 3 },
  {
    name: 'UnconsumedMessagesAtRisk',
    series: { [AT_RISK]: '_ _ 1500000x10' },
    at: 5,
    summary: 'billing has 1500000 old messages of Orders to consume',
    labels: IN_ORDERS,
  },
  { name: 'UnconsumedMessagesAtRisk', series: { [AT_RISK]: '7 stale _x10' }, at: 5 },
  {
    name: 'UnconsumedMessagesLost',
    series: onBoth({ [LAST_LOSS]: '_ _ 120x20' }),
    at: 2,
    summary: 'billing has lost unconsumed messages of Orders at b',
    labels: { ...IN_ORDERS, instance: 'x:5557' },
  },
  { name: 'UnconsumedMessagesLost', series: { [LAST_LOSS]: '_ _ 120x80' }, at: 63 },
  {
    name: 'SendsFail',
    series: { [FAILED]: '0+5x20', [SENT]: '0+100x20' },
    at: 15,
    summary: '5% of the sends to b fail',
    labels: ON_BROKER,
  },
  { name: 'SendsFail', series: { [FAILED]: '0+5x20', [SENT]: '0+1000x20' }, at: 15 },
  {
    name: 'WritesAreSlow',
    series: {
      [`${APPENDS}, le="0.1"}`]: '0+90x20',
      [`${APPENDS}, le="0.2"}`]: '0+100x20',
      [`${APPENDS}, le="+Inf"}`]: '0+100x20',
    },
    at: 15,
    summary: 'the write latency p99 of b is 190ms',
    labels: ON_BROKER,
  },
  {
    name: 'EventLoopBlocked',
    series: { [`agena_event_loop_delay_seconds{${BROKER}, quantile="0.99"}`]: '0.25x20' },
    at: 5,
    summary: 'the event loop delay p99 of b is 250ms',
    labels: { ...ON_BROKER, quantile: '0.99' },
  },
  {
    name: 'DeadLetters',
    series: { [DLQ]: '0 0 1x20' },
    at: 5,
    summary: 'billing has new dead letters',
    labels: OF_GROUP,
  },
  { name: 'DeadLetters', series: { [DLQ]: '4x20' }, at: 5 },
  {
    name: 'DeadLettersPileUp',
    series: { [`agena_moved_dead_letters_ratio{${BROKER}}`]: '0.1 0.6x20' },
    at: 5,
    summary: 'old dead letters take 60% of their space on b',
    labels: ON_BROKER,
  },
  {
    name: 'LogHeld',
    series: { [`agena_log_held{${BROKER}, owner="groups"}`]: '_ 1x20' },
    at: 5,
    summary: 'b cannot delete its oldest segment, because of groups',
    labels: { ...ON_BROKER, owner: 'groups' },
  },
  {
    name: 'DeliveriesStalled',
    series: { [FAILED_READS]: '0+120x20' },
    at: 5,
    summary: 'b cannot read stored messages',
    labels: ON_BROKER,
  },
  { name: 'DeliveriesStalled', series: { [FAILED_READS]: '0 6x20' }, at: 10 },
  {
    name: 'CorruptMessagesSkipped',
    series: { [CORRUPT]: '0 0 1x20' },
    at: 15,
    summary: 'b has skipped corrupt messages',
    labels: ON_BROKER,
  },
  { name: 'CorruptMessagesSkipped', series: { [CORRUPT]: '0x20' }, at: 15 },
  {
    name: 'TierFails',
    series: problem('tier', 'STORE_TIER_FENCED', '1x20'),
    at: 10,
    summary: 'b cannot use its tier',
    labels: ON_FIRST,
  },
  { name: 'TierFails', series: problem('tier', 'TIER_SLOW', '1x20'), at: 10 },
  {
    name: 'TierFallsBehind',
    series: { [TIER_LAG]: '120x20', ...problem('tier', 'TIER_SLOW', '1x20') },
    at: 18,
    summary: 'the upload lag of b is 2m 0s',
    labels: ON_FIRST,
  },
  { name: 'TierFallsBehind', series: { [TIER_LAG]: '120x20' }, at: 18 },
  {
    name: 'NameServerDown',
    series: { 'up{instance="n"}': '1 0x9', 'agena_ready{instance="n", node_type="namesrv"}': '1' },
    at: 5,
    summary: 'the name server at n is down',
    labels: { instance: 'n' },
  },
  {
    name: 'RoutesReadOnly',
    series: { [`agena_namesrv_read_only${FIRST}`]: '0 1x20' },
    at: 10,
    summary: 'the routes of a name server allow no sends to b',
    labels: ON_BROKER,
  },
  {
    name: 'NoMaster',
    series: { [`agena_namesrv_master_registered${FIRST}`]: '1 0x20' },
    at: 5,
    summary: 'b has no master, so sends fail',
    labels: ON_BROKER,
  },

  // An alert keeps firing for as long as its fault lasts.
  {
    name: 'BrokerDown',
    series: {
      'up{job="agena", instance="b:5557"}': '1 1 1 0x100',
      'rocketmq_broker_permission{job="agena", instance="b:5557"}': '6 6 6',
    },
    at: 100,
    unit: 'h',
    summary: 'the broker at b:5557 is down',
    labels: { job: 'agena', instance: 'b:5557' },
  },
  {
    name: 'BrokerDown',
    series: {
      'up{job="agena", instance="b:5557"}': '1 0x10 1x10',
      'rocketmq_broker_permission{job="agena", instance="b:5557"}': '6',
    },
    at: 15,
  },
  {
    name: 'NobodyConsumes',
    series: { [LAG]: '5x200', [CONNECTED]: '1 1' },
    at: 200,
    unit: 'h',
    summary: 'billing has no consumer, and a lag of 5 on Orders',
    labels: IN_ORDERS,
  },
  {
    name: 'DiskFillsUp',
    series: { [FREE]: '100x60', [USED]: '0.9x60' },
    at: 40,
    summary: 'the disk of /data on b is full, or will be within four hours',
    labels: { ...ON_BROKER, folder: '/data' },
  },

  // A replica group counts once, and without `totalReplicas` by its members.
  {
    name: 'ConsumerStands',
    series: onBoth({ [QUEUE_LAG]: '5+1x20', [COMMITTED]: '7x20', [CONNECTED]: '1x20' }),
    at: 10,
    summary: 'billing is stalled on Orders at b (queues: 1)',
    labels: IN_ORDERS,
  },
  {
    name: 'DeadLetters',
    series: onBoth({ [DLQ]: '0 0 1x20' }),
    at: 5,
    summary: 'billing has new dead letters',
    labels: { ...OF_GROUP, instance: 'x:5557' },
  },
  {
    name: 'UnderReplicated',
    series: { [IN_SYNC]: '1x20', [REPLICAS]: '1x20', ...masters('1x20', '0x20') },
    at: 10,
    summary: 'b is under-replicated (in-sync replicas: 1)',
    labels: ON_FIRST,
  },
]
