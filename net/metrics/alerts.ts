/** The rules that `/metrics/alerts.yml` gives to Prometheus. */

export interface Alert {
  readonly name: string
  readonly expression: string
  /** For how long the expression has to be true. */
  readonly duration: string
  readonly severity: 'critical' | 'warning'
  /** What is wrong, with Prometheus' templates. */
  readonly summary: string
  /** The next step. */
  readonly action: string
}

const GROUP = '{{ $labels.consumer_group }}'
const TOPIC = '{{ $labels.topic }}'
const BROKER = '{{ $labels.node_id }}'

/** Slaves export the same offsets as their master, so a sum would count each message again. */
export const ON_MASTERS = 'unless on (job, instance) agena_replication_master == 0'

/**
 * Matches while an alert is active. Joined with `or`, it keeps an alert firing after the samples
 * that started it have left their range.
 */
function active(name: string): string {
  return `last_over_time(ALERTS{alertname="${name}"}[1d])`
}

export const ALERTS: readonly Alert[] = [
  {
    name: 'BrokerDown',
    // Only targets that were brokers in the last day: this Prometheus may watch others, too.
    expression:
      'up == 0 and on (job, instance) ' +
      `(last_over_time(rocketmq_broker_permission[1d]) or ${active('BrokerDown')})`,
    duration: '1m',
    severity: 'critical',
    summary: 'the broker at {{ $labels.instance }} is down',
    action: 'Check its process and its log.',
  },
  {
    name: 'ShardDown',
    expression: 'agena_shard_up == 0',
    duration: '1m',
    severity: 'critical',
    summary: `the shard ${BROKER} is down or hangs`,
    action: 'Check the log of its command.',
  },
  {
    name: 'BrokerNotReady',
    // The checks of replication, tier, reads and certificates have their own alerts.
    expression:
      'agena_health_problem{check!~"master|replicas|tier|reads|certificate", ' +
      'code!="REGISTRATION_INCOMPLETE"} and on (job, instance, node_id) agena_ready == 0',
    duration: '1m',
    severity: 'critical',
    summary: `${BROKER} at {{ $labels.instance }} is not ready: {{ $labels.code }}`,
    action: 'agena health gives the reason.',
  },
  {
    name: 'BrokerServesNoReads',
    expression: 'max without (check, code) (agena_health_problem{check="reads"})',
    duration: '5m',
    severity: 'critical',
    summary: `${BROKER} has no read permission, so its consumers get nothing`,
    action: 'Set brokerPermission to 6.',
  },
  {
    name: 'CertificateExpires',
    expression: 'max without (check, code) (agena_health_problem{check="certificate"})',
    duration: '5m',
    severity: 'warning',
    summary: `a TLS certificate of ${BROKER} expires soon, or has expired`,
    action: 'agena health names the file. Replace it; no restart is needed.',
  },
  {
    name: 'NoMaster',
    expression: 'max by (cluster, node_id) (agena_replication_master) == 0',
    duration: '1m',
    severity: 'critical',
    summary: `${BROKER} has no master, so sends fail`,
    action: 'Check the master, the controllers and etcd: agena admin getSyncStateSet.',
  },
  {
    name: 'TooFewInSyncReplicas',
    expression: 'max without (check, code) (agena_health_problem{check="replicas"})',
    duration: '1m',
    severity: 'critical',
    summary: `${BROKER} has too few in-sync replicas, so sends fail`,
    action: 'Start its slaves, or check their logs and disks.',
  },
  {
    name: 'UnderReplicated',
    // `totalReplicas` is 1 unless it is set, so the members that are up count too.
    expression:
      'agena_replication_in_sync_replicas < agena_replication_total_replicas ' +
      'or agena_replication_in_sync_replicas < on (cluster, node_id) group_left () ' +
      'count by (cluster, node_id) (agena_replication_master)',
    duration: '5m',
    severity: 'warning',
    summary: `${BROKER} is under-replicated (in-sync replicas: {{ $value }})`,
    action: 'agena_replica_lag_bytes shows the connected slaves and their lag.',
  },
  {
    name: 'ReplicationStalled',
    expression: 'max without (check, code) (agena_health_problem{check="master"})',
    duration: '5m',
    severity: 'warning',
    summary: `the slave at {{ $labels.instance }} is not replicating from ${BROKER}`,
    action: 'agena health on that slave shows why.',
  },
  {
    name: 'FrequentElections',
    expression: 'max by (cluster, node_id) (increase(agena_replication_elections_total[15m])) > 4',
    duration: '0m',
    severity: 'warning',
    summary: `the master of ${BROKER} changed {{ $value | printf "%.0f" }} times in 15 minutes`,
    action: 'Check for overloaded hosts, or raise controllerHeartBeatTimeoutMills.',
  },
  {
    name: 'DiskFillsUp',
    // From 75 % on, the broker deletes its oldest messages. This fires when that is not enough.
    // From 90 % on, it rejects sends, and the trend is flat.
    expression:
      'agena_disk_used_ratio >= 0.9 or (agena_disk_used_ratio > 0.8 ' +
      'and predict_linear(agena_disk_free_bytes[30m], 4 * 3600) < 0)',
    duration: '5m',
    severity: 'critical',
    summary: `the disk of {{ $labels.folder }} on ${BROKER} is full, or will be within four hours`,
    action: 'Free disk space, or shorten the retention (fileReservedTime).',
  },
  {
    name: 'TierFails',
    expression: 'max without (check, code) (agena_health_problem{check="tier", code!="TIER_SLOW"})',
    duration: '5m',
    severity: 'critical',
    summary: `${BROKER} cannot use its tier`,
    action: 'agena health gives the reason. Segments stay on the disk until they are uploaded.',
  },
  {
    name: 'TierFallsBehind',
    // Any code, since a tier that fails now and then never stays at one.
    expression:
      'agena_tier_lag_seconds > 60 ' +
      'and on (job, instance, node_id) agena_health_problem{check="tier"}',
    duration: '15m',
    severity: 'warning',
    summary: `the upload lag of ${BROKER} is {{ $value | humanizeDuration }}`,
    action: 'Check the bandwidth to the tier, and tierUploadBytesPerSecond.',
  },
  {
    name: 'DeliveriesStalled',
    expression: 'increase(agena_delivery_read_failures_total[3m]) > 0',
    duration: '0m',
    severity: 'critical',
    summary: `${BROKER} cannot read stored messages`,
    action: 'Its log names the error. Check the disk and the limit of open files.',
  },
  {
    name: 'CorruptMessagesSkipped',
    expression: 'increase(agena_corrupt_messages_skipped_total[1h]) > 0',
    duration: '0m',
    severity: 'critical',
    summary: `${BROKER} has skipped corrupt messages`,
    action: 'Its log names them. Check the disk, and run agena store verify.',
  },
  {
    name: 'ConsumerStands',
    expression:
      'count by (cluster, node_id, consumer_group, topic) (agena_consumer_queue_lag_messages > 0 ' +
      `and changes(agena_consumer_committed_offset[2m]) == 0 ${ON_MASTERS}) ` +
      'and on (cluster, node_id, consumer_group) rocketmq_consumer_connections > 0',
    duration: '5m',
    severity: 'critical',
    summary: `${GROUP} is stalled on ${TOPIC} at ${BROKER} (queues: {{ $value }})`,
    action: 'Find the consumer that is assigned these queues, and take a thread dump.',
  },
  {
    name: 'ConsumerFallsBehind',
    expression:
      'rocketmq_consumer_lag_latency_milliseconds > 300000 ' +
      `and deriv(rocketmq_consumer_lag_latency_milliseconds[10m]) > 0 ${ON_MASTERS}`,
    duration: '5m',
    severity: 'warning',
    summary: `the lag of ${GROUP} on ${TOPIC} is {{ $value | printf "%.0f" }} ms and growing`,
    action: 'Add consumers, up to the number of queues, or make the listener faster.',
  },
  {
    name: 'NobodyConsumes',
    // It starts only for groups that had a consumer in the last three days.
    expression:
      `rocketmq_consumer_lag_messages > 0 ${ON_MASTERS} ` +
      'and on (cluster, node_id, consumer_group) ' +
      `(last_over_time(rocketmq_consumer_connections[3d]) or ${active('NobodyConsumes')}) ` +
      'unless on (cluster, node_id, consumer_group) rocketmq_consumer_connections > 0',
    duration: '5m',
    severity: 'critical',
    summary: `${GROUP} has no consumer, and a lag of {{ $value | printf "%.0f" }} on ${TOPIC}`,
    action: 'Start its consumers, or delete the group if it is unused.',
  },
  {
    name: 'UnconsumedMessagesAtRisk',
    expression: 'agena_consumer_at_risk_messages > 0',
    duration: '1m',
    severity: 'critical',
    summary: `${GROUP} has {{ $value | printf "%.0f" }} messages of ${TOPIC} near their deletion`,
    action: 'Let the group catch up, extend the retention, or delete the group if it is unused.',
  },
  {
    name: 'UnconsumedMessagesLost',
    // The counter appears with its first loss, which `increase` would not see.
    expression: `time() - agena_consumer_last_loss_time_seconds < 3600 ${ON_MASTERS}`,
    duration: '0m',
    severity: 'critical',
    summary: `${GROUP} has lost unconsumed messages of ${TOPIC} at ${BROKER}`,
    action: 'agena_consumer_lost_messages_total shows their number and the reason.',
  },
  {
    name: 'SendsFail',
    expression:
      'sum by (cluster, node_id) (rate(agena_sends_failed_total[5m])) ' +
      '/ sum by (cluster, node_id) (rate(agena_sends_total[5m])) > 0.01',
    duration: '5m',
    severity: 'critical',
    summary: `{{ $value | humanizePercentage }} of the sends to ${BROKER} fail`,
    action: 'agena_sends_failed_total shows the topics and response codes.',
  },
  {
    name: 'WritesAreSlow',
    expression:
      'histogram_quantile(0.99, ' +
      'sum by (cluster, node_id, le) (rate(agena_append_seconds_bucket[5m]))) > 0.1',
    duration: '5m',
    severity: 'warning',
    summary: `the write latency p99 of ${BROKER} is {{ $value | humanizeDuration }}`,
    action: 'Check for other load on the disk.',
  },
  {
    name: 'EventLoopBlocked',
    expression: 'agena_event_loop_delay_seconds{quantile="0.99"} > 0.1',
    duration: '2m',
    severity: 'warning',
    summary: `the event loop delay p99 of ${BROKER} is {{ $value | humanizeDuration }}`,
    action: 'Check for a slow disk and CPU contention, then add network threads or shards.',
  },
  {
    name: 'DeadLetters',
    expression: `increase(rocketmq_send_to_dlq_messages_total[15m]) > 0 ${ON_MASTERS}`,
    duration: '0m',
    severity: 'warning',
    summary: `${GROUP} has new dead letters`,
    action: 'List and resend them with agena dlq.',
  },
]

/** The rules as a file. Every text is quoted as in JSON, which YAML reads. */
export function alertRules(alerts: readonly Alert[] = ALERTS): string {
  const rules = alerts.map(({ name, expression, duration, severity, summary, action }) => {
    return `      - alert: ${name}
        expr: ${JSON.stringify(expression)}
        for: ${duration}
        labels:
          severity: ${severity}
        annotations:
          summary: ${JSON.stringify(summary)}
          description: ${JSON.stringify(action)}
`
  })
  return `groups:\n  - name: agena\n    rules:\n${rules.join('')}`
}
