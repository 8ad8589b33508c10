/** The rules that `/metrics/alerts.yml` gives to Prometheus. */
import { ConflictKind } from '../protocol/group-conflicts.ts'
import { HEALTH_CODES, type HealthCode, remedyOf } from '../protocol/health-codes.ts'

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
const INSTANCE = '{{ $labels.instance }}'
/** A name server has no name. */
const SERVER = '{{ or $labels.node_id $labels.instance }}'
/** A server that is down; without a target, its release. */
const TARGET = '{{ or $labels.instance $labels.job }}'
/** In Kubernetes, several releases may have the same names of cluster and broker. */
const RELEASE = 'namespace, app_kubernetes_io_instance'
/** A broker's labels in an order that `ALERTS` does not limit to one release. */
const ACROSS_RELEASES = '(node_id, cluster)'
/** Slaves of a master in another release: their own has had none for a day. */
const REMOTE_SLAVES =
  'agena_replication_master == 0 ' +
  'unless on (cluster, node_id) max_over_time(agena_replication_master[1d]) == 1'
const MEMBERS = 'count by (cluster, node_id) (agena_replication_master)'

/** Slaves export the same offsets as their master, so a sum would count each message again. */
export const ON_MASTERS = 'unless on (job, instance) agena_replication_master == 0'

/**
 * Matches while an alert is active. Joined with `or`, it keeps an alert firing after the samples
 * that started it have left their range.
 */
function active(name: string): string {
  return `last_over_time(ALERTS{alertname="${name}"}[1d])`
}

/**
 * Only targets that had this series in the last day: this Prometheus may watch others, too. A pod's
 * successor has its name, but another address, or none while it waits for a node or a volume. That
 * looks the same as a removal, so it counts only when no pod of a release is left, and for an hour.
 * An upgrade may add the label of the release, and a pod may have other targets than its server.
 */
function down(name: string, series: string): string {
  const known = `(last_over_time(${series}[1d]) or ${active(name)})`
  const release = `job, ${RELEASE}`
  return (
    `up == 0 and on (job, instance) ${known} ` +
    `or up{pod!=""} == 0 and on (job, namespace, pod) ${known} ` +
    `unless on (job, namespace, pod) ${series} ` +
    `or group by (${release}) (last_over_time(${series}[1h]) ` +
    'and on (job, instance) last_over_time(up{pod!=""}[1h]) ' +
    'unless on (job, namespace, pod) up) ' +
    `unless on (${release}) (up or group by (job, namespace) (up))`
  )
}

type HealthAlert = (typeof HEALTH_CODES)[HealthCode]['alert']

function codesWhere(matches: (alert: HealthAlert) => boolean): HealthCode[] {
  const codes = Object.keys(HEALTH_CODES) as HealthCode[]
  return codes.filter((code) => matches(HEALTH_CODES[code].alert))
}

/** The series of the health codes that name this alert. */
function problems(name: HealthAlert): string {
  return `agena_health_problem{code=~"${codesWhere((alert) => alert === name).join('|')}"}`
}

/** An alert with the remedies of its health codes. It lasts while one code follows another. */
function ofHealth<Name extends HealthAlert>(
  name: Name,
  expression = `max without (check, code) (${problems(name)})`,
) {
  const remedies = new Set(codesWhere((alert) => alert === name).map(remedyOf))
  return { name, expression, action: [...remedies].join(' ') }
}

/** Matches every code without an alert of its own, so also any error of the store. */
function notReady(servers: string): string {
  const others = codesWhere((alert) => !alert.endsWith('NotReady')).join('|')
  return (
    `agena_health_problem{${servers}, check!="tier", code!~"${others}"} ` +
    'and on (job, instance, node_id) agena_ready == 0'
  )
}

/** Every broker of a group sees the same conflict. */
function conflicts(kind: string): string {
  return `max by (cluster, consumer_group) (agena_consumer_group_conflict{kind="${kind}"})`
}

const RULES = [
  {
    ...ofHealth('BrokerDown', down('BrokerDown', 'rocketmq_broker_permission')),
    duration: '1m',
    severity: 'critical',
    summary: `the broker at ${TARGET} is down`,
  },
  {
    ...ofHealth('ShardDown', 'agena_shard_up == 0'),
    duration: '1m',
    severity: 'critical',
    summary: `the shard ${BROKER} is down or hangs`,
  },
  {
    name: 'BrokerNotReady',
    expression: notReady('node_type!="namesrv"'),
    duration: '1m',
    severity: 'critical',
    summary: `${BROKER} at ${INSTANCE} is not ready: {{ $labels.code }}`,
    action: 'agena health gives the reason.',
  },
  {
    ...ofHealth('BrokerServesNoReads'),
    duration: '5m',
    severity: 'critical',
    summary: `${BROKER} has no read permission, so its consumers get nothing`,
  },
  {
    ...ofHealth('CertificateExpires'),
    duration: '5m',
    severity: 'warning',
    summary: `a TLS certificate of ${SERVER} expires soon, or has expired`,
    action: 'agena health names the file. Replace it; no restart is needed.',
  },
  {
    ...ofHealth(
      'NoMaster',
      'max by (cluster, node_id) (agena_replication_master) == 0 ' +
        // This Prometheus may not watch the master of such a slave.
        'unless on (cluster, node_id) agena_replication_master_connected == 1 ' +
        `unless on (cluster, node_id) (${REMOTE_SLAVES} ` +
        `and on ${ACROSS_RELEASES} agena_replication_master == 1) ` +
        `or max by (cluster, node_id) (${problems('NoMaster')}) ` +
        // Service discovery drops the targets of brokers that are gone.
        'or max by (cluster, node_id) (agena_namesrv_master_registered{cluster!=""}) == 0',
    ),
    duration: '1m',
    severity: 'critical',
    summary: `${BROKER} has no master, so sends fail`,
  },
  {
    ...ofHealth('TooFewInSyncReplicas'),
    duration: '1m',
    severity: 'critical',
    summary: `${BROKER} has too few in-sync replicas, so sends fail`,
  },
  {
    name: 'UnderReplicated',
    // `totalReplicas` is 1 unless it is set, so the members that are up count too.
    expression:
      'agena_replication_in_sync_replicas < agena_replication_total_replicas ' +
      'or agena_replication_in_sync_replicas < on (cluster, node_id) group_left () ' +
      `(${MEMBERS} + on ${ACROSS_RELEASES} group_left () ` +
      `count by ${ACROSS_RELEASES} (${REMOTE_SLAVES}) or ${MEMBERS})`,
    duration: '5m',
    severity: 'warning',
    summary: `${BROKER} is under-replicated (in-sync replicas: {{ $value }})`,
    action: 'agena_replica_lag_bytes shows the connected slaves and their lag.',
  },
  {
    ...ofHealth('ReplicationStalled'),
    duration: '5m',
    severity: 'warning',
    summary: `the slave at ${INSTANCE} is not replicating from ${BROKER}`,
  },
  {
    ...ofHealth('NoFailover'),
    duration: '5m',
    severity: 'critical',
    summary: `${BROKER} could not fail over, as seen from ${INSTANCE}`,
  },
  {
    ...ofHealth(
      'ShardNotReplicated',
      'agena_replication_in_sync_replicas == 1 ' +
        'and on (job, instance) agena_replication_in_sync_replicas > 1',
    ),
    duration: '5m',
    severity: 'warning',
    summary: `the shard ${BROKER} has no in-sync slave, unlike other shards`,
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
    name: 'NameServerDown',
    expression: down('NameServerDown', 'agena_ready{node_type="namesrv"}'),
    duration: '2m',
    severity: 'warning',
    summary: `the name server at ${TARGET} is down`,
    action: remedyOf('SERVER_UNREACHABLE'),
  },
  {
    name: 'NameServerNotReady',
    expression: notReady('node_type="namesrv"'),
    duration: '2m',
    severity: 'warning',
    summary: `the name server at ${INSTANCE} is not ready: {{ $labels.code }}`,
    action: 'agena health gives the reason.',
  },
  {
    ...ofHealth('EtcdUnavailable'),
    duration: '1m',
    severity: 'warning',
    summary: `the controller at ${INSTANCE} cannot write to etcd`,
  },
  {
    ...ofHealth('RegistrationIncomplete'),
    duration: '5m',
    severity: 'warning',
    summary: `${BROKER} at ${INSTANCE} is not registered with all name servers`,
  },
  {
    ...ofHealth(
      'BrokerMissing',
      'max by (cluster, node_id) (agena_namesrv_registered_brokers) ' +
        '< max by (cluster, node_id) (agena_namesrv_expected_brokers)',
    ),
    duration: '5m',
    severity: 'warning',
    summary: `a broker of ${BROKER} is missing (registered: {{ $value }})`,
  },
  {
    name: 'RoutesReadOnly',
    expression: 'max by (cluster, node_id) (agena_namesrv_read_only) == 1',
    duration: '5m',
    severity: 'warning',
    summary: `the routes of a name server allow no sends to ${BROKER}`,
    action: remedyOf('NO_WRITE_PERMISSION'),
  },
  {
    ...ofHealth(
      'ConnectionsRejected',
      // The check passes again between the attempts of a client.
      `max without (check, code) (max_over_time(${problems('ConnectionsRejected')}[2m]))`,
    ),
    duration: '0m',
    severity: 'warning',
    summary: `${SERVER} rejects clients at its limit of connections`,
  },
  {
    ...ofHealth('TopicUnsupported'),
    duration: '5m',
    severity: 'warning',
    summary: `${BROKER} has a topic that needs an unsupported feature`,
  },
  {
    ...ofHealth('DiskStalled'),
    duration: '1m',
    severity: 'critical',
    summary: `the disk of ${BROKER} at ${INSTANCE} does not complete writes`,
  },
  {
    ...ofHealth('QueuesPaused'),
    duration: '1m',
    severity: 'critical',
    summary: `${BROKER} cannot deliver new messages`,
  },
  {
    ...ofHealth('QueueBlocked'),
    duration: '2m',
    severity: 'critical',
    summary: `a corrupt record blocks a queue of ${BROKER} at ${INSTANCE}`,
  },
  {
    ...ofHealth('QueueStuck'),
    duration: '1m',
    severity: 'critical',
    summary: `${BROKER} at ${INSTANCE} does not deliver the messages of a queue`,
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
    name: 'LogHeld',
    expression: 'agena_log_held > 0',
    duration: '1m',
    severity: 'warning',
    summary: `${BROKER} cannot delete its oldest segment, because of {{ $labels.owner }}`,
    action: 'logHold in agena admin brokerStatus names the holder and the ways out.',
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
    action: remedyOf('TIER_SLOW'),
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
    action:
      'Check that readQueueNums includes these queues. Then take a thread dump of their consumer.',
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
    // It starts only for groups that had a consumer in the last three days. An upgrade may have
    // added the label of the release since then.
    expression:
      `rocketmq_consumer_lag_messages > 0 ${ON_MASTERS} ` +
      'and on (namespace, cluster, node_id, consumer_group) ' +
      `(last_over_time(rocketmq_consumer_connections[3d]) or ${active('NobodyConsumes')}) ` +
      'unless on (cluster, node_id, consumer_group) rocketmq_consumer_connections > 0',
    duration: '5m',
    severity: 'critical',
    summary: `${GROUP} has no consumer, and a lag of {{ $value | printf "%.0f" }} on ${TOPIC}`,
    action: 'Start its consumers, or delete the group if it is unused.',
  },
  {
    name: 'SubscriptionsDiffer',
    expression: conflicts(ConflictKind.SUBSCRIPTIONS),
    duration: '5m',
    severity: 'critical',
    summary: `the consumers of ${GROUP} have different subscriptions, so they miss messages`,
    action: 'agena admin consumerConnection names them. Give each kind of consumer its own group.',
  },
  {
    name: 'ClientIdShared',
    expression: conflicts(ConflictKind.CLIENT_ID),
    duration: '2m',
    severity: 'warning',
    summary: `two consumers of ${GROUP} have one client id, so they get the same messages`,
    action: 'agena admin consumerConnection names them. Give each a unique instance name.',
  },
  {
    name: 'UnconsumedMessagesAtRisk',
    expression: 'agena_consumer_at_risk_messages > 0',
    duration: '1m',
    severity: 'critical',
    summary: `${GROUP} has {{ $value | printf "%.0f" }} old messages of ${TOPIC} to consume`,
    action: 'They fill the disk, or will be lost. Let the group catch up, reset it, or delete it.',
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
    action: 'List, resend or purge them with agena dlq.',
  },
  {
    name: 'DeadLettersPileUp',
    expression: 'agena_moved_dead_letters_ratio >= 0.5',
    duration: '0m',
    severity: 'warning',
    summary: `old dead letters take {{ $value | humanizePercentage }} of their space on ${BROKER}`,
    action: 'Resend or purge them with agena dlq. Beyond a tenth of the disk, the oldest expire.',
  },
] as const satisfies readonly Alert[]

/** Wherever a rule groups or joins by cluster, it does so within a release. */
export const ALERTS: readonly Alert[] = RULES.map((rule) => {
  return { ...rule, expression: rule.expression.replaceAll('(cluster,', `(${RELEASE}, cluster,`) }
})

export function alertOf(code: HealthCode): Alert {
  // This does not compile while a code names an alert without a rule.
  const wanted: (typeof RULES)[number]['name'] = HEALTH_CODES[code].alert
  return ALERTS.find(({ name }) => name === wanted)!
}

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
