/**
 * All series of a server. Names that begin with `rocketmq_` are RocketMQ's own names for the same
 * figures, with its labels and units. Later releases keep all names and labels.
 */
import { TIME_BOUNDS_SECONDS } from '../../engine/base/time-histogram.ts'

/** One number of a row. */
export interface Column {
  readonly metric: string
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary'
  readonly help: string
  /** `_bucket`, `_sum` or `_count` for a part of a histogram or summary. */
  readonly suffix: string
  /** Labels besides those of the row, such as `le="0.1"`. */
  readonly label: string
}

/** Rows with the same labels. */
export interface Table {
  readonly labels: readonly string[]
  readonly columns: readonly Column[]
}

const BUSY = 'agena_event_loop_busy_seconds_total'
const DELAY = 'agena_event_loop_delay_seconds'
const DELAY_HELP = 'Event loop delay over the last one to two minutes.'
const PAUSED = 'agena_reads_paused_seconds_total'
const PAUSED_HELP = 'Time that connections were paused by backpressure, summed over connections.'
const FLUSH_BEHIND = 'rocketmq_storage_flush_behind_bytes'
const DISPATCH_BEHIND = 'rocketmq_storage_dispatch_behind_bytes'
const RESERVE_TIME = 'rocketmq_storage_message_reserve_time_milliseconds'

/** Figures of the whole broker: one row. */
export const BROKER: Table = {
  labels: [],
  columns: [
    gauge('agena_start_time_seconds', 'Start time, in seconds since the Unix epoch.'),
    gauge('rocketmq_broker_permission', 'Broker permission: 4 read, 2 write, 6 both.'),
    gauge('rocketmq_topic_number', 'Number of topics, system topics included.'),
    gauge('rocketmq_consumer_group_number', 'Number of consumer groups, system groups included.'),
    stored(FLUSH_BEHIND, 'Commit log bytes that are not flushed yet.'),
    stored(DISPATCH_BEHIND, 'Commit log bytes that are not dispatched to consume queues yet.'),
    stored(RESERVE_TIME, 'Age of the oldest message.'),
    stored('rocketmq_storage_size_bytes', 'Used bytes of the file system with the log.'),
    gauge('agena_oldest_message_age_seconds', 'Age of the oldest message.'),
    counter('agena_sends_total', 'Send requests, stored or failed. A batch counts once.'),
    counter(BUSY, 'Time that the event loop was busy.'),
    labelled(gauge(DELAY, DELAY_HELP, 'summary'), 'quantile="0.5"'),
    labelled(gauge(DELAY, DELAY_HELP, 'summary'), 'quantile="0.99"'),
    labelled(gauge(DELAY, DELAY_HELP, 'summary'), 'quantile="1"'),
    labelled(counter(PAUSED, PAUSED_HELP), 'reason="answers"'),
    labelled(counter(PAUSED, PAUSED_HELP), 'reason="sends"'),
    labelled(counter(PAUSED, PAUSED_HELP), 'reason="requests"'),
  ],
}

export const BUILD: Table = {
  labels: ['version'],
  columns: [gauge('agena_build_info', 'Always 1. The label has the version of Agena.')],
}

export const HEALTH: Table = {
  labels: [],
  columns: [
    gauge('agena_healthy', '1 while all health checks pass.'),
    gauge('agena_ready', '1 while a master can acknowledge sends, or a slave could take over.'),
  ],
}

export const HEALTH_PROBLEMS: Table = {
  labels: ['check', 'code'],
  columns: [gauge('agena_health_problem', '1 for each health check that fails.')],
}

export const APPENDS = histogram('agena_append_seconds', 'Write latency of the commit log.')
export const FLUSHES = histogram('agena_flush_seconds', 'Flush latency of the commit log.')
export const DISK_READS = histogram(
  'agena_disk_read_seconds',
  'Latency of the reads that had to wait for the disk or the tier.',
)

export const PROCESS: Table = {
  labels: [],
  columns: [
    gauge('process_start_time_seconds', 'Start time of the process, since the Unix epoch.'),
    counter('process_cpu_seconds_total', 'User and system CPU time of all threads.'),
    gauge('process_resident_memory_bytes', 'Resident memory, including mapped files.'),
    gauge('process_open_fds', 'Open file descriptors.'),
    gauge('process_max_fds', 'Limit of open file descriptors.'),
  ],
}

/** Requests that wait, by the names of RocketMQ's thread pools. */
export const REQUEST_QUEUES: Table = {
  labels: ['processor'],
  columns: [gauge('rocketmq_processor_watermark', 'Queued requests.')],
}

export const NETWORK_THREADS: Table = {
  labels: ['thread'],
  columns: [
    counter('agena_network_thread_busy_seconds_total', 'Time that a network thread was busy.'),
    gauge('agena_network_thread_connections', 'Connections that a network thread serves.'),
    counter('agena_network_thread_failures_total', 'Exits and failed starts of a network thread.'),
  ],
}

const BY_PATH = 'agena_sends_by_path_total'
const BY_PATH_HELP = 'Stored sends, by the path that they took. A batch counts once.'

export const SEND_PATHS: Table = {
  labels: [],
  columns: [
    labelled(counter(BY_PATH, BY_PATH_HELP), 'path="fast"'),
    labelled(counter(BY_PATH, BY_PATH_HELP), 'path="slow"'),
  ],
}

export const RATE_LIMITS: Table = {
  labels: ['resource', 'direction'],
  columns: [
    gauge('agena_rate_limit_messages_per_second', 'Limit on messages.'),
    gauge('agena_rate_limit_bytes_per_second', 'Limit on bytes.'),
    counter('agena_rate_limit_messages_total', 'Messages that counted against the limit.'),
    counter('agena_rate_limit_bytes_total', 'Bytes that counted against the limit.'),
    counter('agena_rate_limit_delayed_total', 'Requests that the limit has delayed.'),
    counter('agena_rate_limit_rejected_total', 'Requests that the limit has rejected.'),
  ],
}

/** The broker's own reads of scheduled, delayed and transactional messages. */
export const OWN_READS: Table = {
  labels: [],
  columns: [
    counter('agena_delivery_read_failures_total', 'Failed reads of the store. Each is repeated.'),
    counter('agena_corrupt_messages_skipped_total', 'Waiting messages that were corrupt.'),
  ],
}

/** The file systems of the store. */
export const DISKS: Table = {
  labels: ['folder'],
  columns: [
    gauge('agena_disk_free_bytes', 'Free bytes of the file system with this folder.'),
    gauge('agena_disk_used_ratio', 'Used share of the file system with this folder.'),
  ],
}

/** One row, while a segment is kept that retention would delete. */
export const LOG_HOLDS: Table = {
  labels: ['owner'],
  columns: [gauge('agena_log_held', '1 while this owner keeps the oldest segment from deletion.')],
}

export const TOPICS: Table = {
  labels: ['topic', 'message_type', 'is_system'],
  columns: [
    counter('rocketmq_messages_in_total', 'Stored messages.'),
    counter('rocketmq_throughput_in_total', 'Stored bytes.'),
    ...meanOf('agena_send_seconds', 'Send latency in the broker.'),
  ],
}

export const SEND_FAILURES: Table = {
  labels: ['topic', 'response_code'],
  columns: [counter('agena_sends_failed_total', 'Failed sends. The topic is empty if unknown.')],
}

export const PULL_FAILURES: Table = {
  labels: ['consumer_group', 'response_code'],
  columns: [counter('agena_pulls_failed_total', 'Rejected pulls. The group is empty if unknown.')],
}

/** What groups got of a topic. */
export const DELIVERIES: Table = {
  labels: ['consumer_group', 'topic', 'is_system'],
  columns: [
    counter('rocketmq_messages_out_total', 'Delivered messages.'),
    counter('rocketmq_throughput_out_total', 'Delivered bytes.'),
  ],
}

export const SEND_BACKS: Table = {
  labels: ['consumer_group', 'topic'],
  columns: [counter('agena_send_backs_total', 'Failed deliveries that consumers sent back.')],
}

export const DEAD_LETTERS: Table = {
  labels: ['consumer_group', 'is_system'],
  columns: [
    counter('rocketmq_send_to_dlq_messages_total', 'Dead letters of the group.'),
    gauge('agena_dead_letters', 'Dead letters that are not resent, purged or consumed.'),
  ],
}

export const MOVED_LETTERS: Table = {
  labels: [],
  columns: [
    gauge('agena_moved_dead_letters_ratio', 'Share of their space that moved dead letters take.'),
  ],
}

/** How far groups are in a topic. */
export const PROGRESS: Table = {
  labels: ['consumer_group', 'topic', 'is_retry', 'is_system'],
  columns: [
    gauge('rocketmq_consumer_lag_messages', 'Consumer lag in messages.'),
    gauge('rocketmq_consumer_inflight_messages', 'Delivered messages that are not committed.'),
    gauge('rocketmq_consumer_ready_messages', 'Messages that are not delivered yet.'),
    gauge(
      'rocketmq_consumer_lag_latency_milliseconds',
      'Consumer lag in time: age of the oldest uncommitted message.',
    ),
    gauge(
      'rocketmq_consumer_queueing_latency_milliseconds',
      'Age of the oldest undelivered message.',
    ),
  ],
}

/** Queues in which a group is behind. */
export const QUEUES: Table = {
  labels: ['consumer_group', 'topic', 'queue_id'],
  columns: [
    gauge('agena_consumer_queue_lag_messages', 'Consumer lag of a queue, if it has any.'),
    gauge('agena_consumer_committed_offset', 'Committed offset of a queue with lag.'),
  ],
}

/** Only for groups that have lost messages. The counts are saved and replicated. */
export const LOSSES: Table = {
  labels: ['consumer_group', 'topic', 'reason'],
  columns: [
    counter('agena_consumer_lost_messages_total', 'Unconsumed messages that retention took.'),
  ],
}

export const LAST_LOSSES: Table = {
  labels: ['consumer_group', 'topic'],
  columns: [
    gauge('agena_consumer_last_loss_time_seconds', 'Time of the last loss, since the Unix epoch.'),
  ],
}

export const LOSS_RISKS: Table = {
  labels: ['consumer_group', 'topic'],
  columns: [
    gauge('agena_consumer_at_risk_messages', 'Unconsumed messages near the end of retention.'),
  ],
}

/** Only for groups with such a conflict, see `net/protocol/group-conflicts.ts`. */
export const GROUP_CONFLICTS: Table = {
  labels: ['consumer_group', 'kind'],
  columns: [
    gauge('agena_consumer_group_conflict', '1 while members differ, or share a client id.'),
  ],
}

/** What consumers tell about themselves once a minute. */
export const CONSUMERS: Table = {
  labels: ['consumer_group', 'topic'],
  columns: [
    gauge('agena_consumer_done_per_second', 'Consumed msg/s over the last minute.'),
    gauge('agena_consumer_failed_per_second', 'Failed msg/s over the last minute.'),
    gauge('agena_consumer_handle_seconds', 'Mean listener time over the last minute.'),
    gauge(
      'agena_consumer_pull_seconds',
      'Mean pull latency over the last minute, including long polling.',
    ),
  ],
}

export const CONSUMER_CONNECTIONS: Table = {
  labels: ['consumer_group', 'consume_mode', 'language', 'version', 'protocol_type', 'is_system'],
  columns: [gauge('rocketmq_consumer_connections', 'Connected consumers.')],
}

export const PRODUCER_CONNECTIONS: Table = {
  labels: ['language', 'version', 'protocol_type'],
  columns: [
    gauge('rocketmq_producer_connections', 'Producer connections, once per producer group.'),
  ],
}

/** Messages that wait for their time. */
export const TIMERS: Table = {
  labels: ['topic'],
  columns: [stored('rocketmq_timing_messages', 'Scheduled messages, without delay levels.')],
}

export const TRANSACTIONS: Table = {
  labels: [],
  columns: [
    gauge('rocketmq_half_messages', 'Open transactions, without abandoned ones.'),
    counter('rocketmq_commit_messages_total', 'Committed messages.'),
    counter('rocketmq_rollback_messages_total', 'Messages that were rolled back.'),
    counter('agena_transactions_abandoned_total', 'Transactions that ended without a decision.'),
  ],
}

export const DELAY_LEVELS: Table = {
  labels: [],
  columns: [
    counter('agena_delayed_messages_expired_total', 'Delayed messages deleted before delivery.'),
  ],
}

/** A slave has the first two columns, a master all but the second. */
export const REPLICATION: Table = {
  labels: [],
  columns: [
    gauge('agena_replication_master', 'Role: 1 for a master, 0 for a slave.'),
    gauge('agena_replication_master_connected', '1 while this slave replicates from its master.'),
    gauge('agena_replication_in_sync_replicas', 'The master and its connected in-sync slaves.'),
    gauge('agena_replication_min_in_sync_replicas', 'In-sync replicas that sends need.'),
    gauge('agena_replication_total_replicas', 'Replicas that the group should have.'),
  ],
}

/** Only with a controller. */
export const ELECTIONS: Table = {
  labels: [],
  columns: [
    gauge('agena_replication_epoch', 'Epoch of the current master.'),
    counter('agena_replication_elections_total', 'Elections that this broker has seen.'),
  ],
}

/** The connected slaves of a master, by broker id, or by host without a controller. */
export const REPLICAS: Table = {
  labels: ['replica'],
  columns: [
    gauge('agena_replica_lag_bytes', 'Replica lag: bytes that the slave has not acknowledged.'),
    gauge('agena_replica_in_sync', '1 while the slave is in the in-sync set.'),
  ],
}

/** One row, on a broker with a tier. Only the writer has a lag. */
export const TIER: Table = {
  labels: [],
  columns: [
    gauge('agena_tier_writer', '1 if this broker uploads to the tier, 0 if it only reads.'),
    gauge('agena_tier_size_bytes', 'Commit log bytes in the tier.'),
    gauge('agena_tier_segments', 'Sealed segments in the tier.'),
    gauge('agena_tier_lag_bytes', 'Commit log bytes that are not uploaded yet.'),
    gauge('agena_tier_lag_seconds', 'Age of the last state that is completely uploaded.'),
    counter('agena_tier_uploaded_bytes_total', 'Commit log bytes added to the tier.'),
    counter('agena_tier_downloaded_bytes_total', 'Bytes downloaded for reads of history.'),
    counter('agena_tier_upload_failures_total', 'Failed uploads, or manifest reads of a slave.'),
    counter('agena_tier_read_failures_total', 'Failed reads of history.'),
    counter('agena_tier_skipped_messages_total', 'Lost messages that readers have skipped.'),
  ],
}

/** One row for each shard. The command of the shards adds it to their metrics. */
export const SHARD: Table = {
  labels: [],
  columns: [gauge('agena_shard_up', '1 if this scrape has the metrics of the shard.')],
}

/** Of a name server: a row for each broker name, with the labels that those brokers have. */
export const REGISTRATIONS: Table = {
  labels: ['cluster', 'node_id'],
  columns: [
    gauge('agena_namesrv_registered_brokers', 'Registered brokers of this name.'),
    gauge('agena_namesrv_expected_brokers', 'Brokers of this name that should be registered.'),
    gauge('agena_namesrv_master_registered', '1 while their master is registered.'),
    gauge('agena_namesrv_read_only', '1 while the routes allow no sends to that master.'),
  ],
}

export const CONTROLLER: Table = {
  labels: [],
  columns: [
    counter('agena_controller_elections_total', 'Masters that this controller has elected.'),
    gauge('agena_controller_etcd_up', '1 if the last check could write to etcd.'),
    gauge('agena_controller_etcd_check_seconds', 'Duration of that check.'),
  ],
}

/** In the order of the text. A snapshot refers to a table by its place here. */
export const TABLES: readonly Table[] = [
  BROKER,
  BUILD,
  HEALTH,
  HEALTH_PROBLEMS,
  APPENDS,
  REQUEST_QUEUES,
  NETWORK_THREADS,
  OWN_READS,
  DISKS,
  LOG_HOLDS,
  TOPICS,
  SEND_FAILURES,
  PULL_FAILURES,
  DELIVERIES,
  SEND_BACKS,
  DEAD_LETTERS,
  MOVED_LETTERS,
  PROGRESS,
  QUEUES,
  LOSSES,
  LAST_LOSSES,
  LOSS_RISKS,
  CONSUMERS,
  CONSUMER_CONNECTIONS,
  PRODUCER_CONNECTIONS,
  TIMERS,
  TRANSACTIONS,
  DELAY_LEVELS,
  SEND_PATHS,
  RATE_LIMITS,
  SHARD,
  REPLICATION,
  ELECTIONS,
  REPLICAS,
  TIER,
  FLUSHES,
  DISK_READS,
  PROCESS,
  REGISTRATIONS,
  CONTROLLER,
  GROUP_CONFLICTS,
]

/** Whether Prometheus accepts this word as the name of one more label on every series. */
export function isFreeLabel(name: string): boolean {
  const isUsedBy = ({ labels, columns }: Table): boolean =>
    labels.includes(name) || columns.some(({ label }) => `,${label}`.includes(`,${name}=`))
  return !/^(\d|__)/.test(name) && !TABLES.some(isUsedBy)
}

function gauge(metric: string, help: string, type: Column['type'] = 'gauge'): Column {
  return { metric, type, help, suffix: '', label: '' }
}

/** A gauge with the labels that RocketMQ gives to all figures of its store. */
function stored(metric: string, help: string): Column {
  return labelled(gauge(metric, help), 'storage_type="local",storage_medium="disk"')
}

function counter(metric: string, help: string): Column {
  return gauge(metric, help, 'counter')
}

function labelled(column: Column, label: string): Column {
  return { ...column, label }
}

/** A summary without quantiles: its rate of the sum by that of the count is the mean. */
function meanOf(metric: string, help: string): Column[] {
  const column = gauge(metric, help, 'summary')
  return [
    { ...column, suffix: '_sum' },
    { ...column, suffix: '_count' },
  ]
}

function histogram(metric: string, help: string): Table {
  const column = gauge(metric, help, 'histogram')
  const buckets = [...TIME_BOUNDS_SECONDS, '+Inf'].map((bound) => {
    return { ...column, suffix: '_bucket', label: `le="${bound}"` }
  })
  const totals = ['_sum', '_count'].map((suffix) => ({ ...column, suffix }))
  return { labels: [], columns: [...buckets, ...totals] }
}
