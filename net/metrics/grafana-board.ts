/** The Grafana dashboard at `/metrics/grafana.json`. */
import { ON_MASTERS } from './alerts.ts'

interface Panel {
  readonly title: string
  readonly unit: string
  /** Expressions, each with the legend of its lines. */
  readonly lines: readonly (readonly [expression: string, legend: string])[]
}

const LAG = 'rocketmq_consumer_lag_messages'
const LAG_LATENCY = 'rocketmq_consumer_lag_latency_milliseconds'
const DEAD_LETTERS = 'rocketmq_send_to_dlq_messages_total'
const RATE = '[$__rate_interval]'
const MINE = '{cluster=~"$cluster", node_id=~"$broker"}'
/** A scheduled or transactional message is first stored in a system topic, and counts twice. */
const USER_TOPICS = '{cluster=~"$cluster", node_id=~"$broker", is_system="false"}'
const GROUP_AND_TOPIC = '{{consumer_group}} {{topic}}'
/** The members of a replica group share their `node_id`. */
const MEMBER = '{{node_id}} {{instance}}'
/** Name servers belong to no cluster. */
const SERVERS = [MINE, '{node_type="namesrv"}']

/** Two panels per row, the most important first. */
const PANELS: readonly Panel[] = [
  {
    title: 'Consumer lag (time)',
    unit: 'ms',
    lines: [
      [
        `topk(10, max by (consumer_group, topic) (${LAG_LATENCY}${MINE} ${ON_MASTERS}))`,
        GROUP_AND_TOPIC,
      ],
    ],
  },
  {
    title: 'Consumer lag (messages)',
    unit: 'short',
    lines: [
      [`topk(10, sum by (consumer_group, topic) (${LAG}${MINE} ${ON_MASTERS}))`, GROUP_AND_TOPIC],
    ],
  },
  {
    title: 'Throughput (msg/s)',
    unit: 'short',
    lines: [
      [`sum(rate(rocketmq_messages_in_total${USER_TOPICS}${RATE}))`, 'in'],
      [`sum(rate(rocketmq_messages_out_total${USER_TOPICS}${RATE}))`, 'out'],
    ],
  },
  {
    title: 'In by topic (msg/s)',
    unit: 'short',
    lines: [
      [`topk(10, sum by (topic) (rate(rocketmq_messages_in_total${MINE}${RATE})))`, '{{topic}}'],
    ],
  },
  {
    title: 'Failed sends (per second)',
    unit: 'short',
    lines: [
      [
        `sum by (topic, response_code) (rate(agena_sends_failed_total${MINE}${RATE}))`,
        '{{topic}} {{response_code}}',
      ],
    ],
  },
  {
    title: 'Mean send latency by topic',
    unit: 's',
    lines: [
      [
        `topk(10, sum by (topic) (rate(agena_send_seconds_sum${MINE}${RATE})) ` +
          `/ sum by (topic) (rate(agena_send_seconds_count${MINE}${RATE})))`,
        '{{topic}}',
      ],
    ],
  },
  latency('Write latency', 'agena_append_seconds'),
  latency('Flush latency', 'agena_flush_seconds'),
  latency('Disk read latency', 'agena_disk_read_seconds'),
  {
    title: 'Event loop and network thread utilization',
    unit: 'percentunit',
    lines: [
      [`rate(agena_event_loop_busy_seconds_total${MINE}${RATE})`, MEMBER],
      [`rate(agena_network_thread_busy_seconds_total${MINE}${RATE})`, `${MEMBER} {{thread}}`],
    ],
  },
  {
    title: 'Mean listener time',
    unit: 's',
    lines: [
      [
        `topk(10, max by (consumer_group, topic) (agena_consumer_handle_seconds${MINE}))`,
        GROUP_AND_TOPIC,
      ],
    ],
  },
  {
    title: 'Failed deliveries and dead letters (per minute)',
    unit: 'short',
    lines: [
      [
        `60 * sum by (consumer_group) (rate(agena_send_backs_total${MINE}${RATE}))`,
        '{{consumer_group}} failed',
      ],
      [
        `60 * sum by (consumer_group) (rate(${DEAD_LETTERS}${MINE}${RATE}) ${ON_MASTERS}) > 0`,
        '{{consumer_group}} dead letters',
      ],
    ],
  },
  {
    title: 'Disk usage',
    unit: 'percentunit',
    lines: [[`agena_disk_used_ratio${MINE}`, `${MEMBER} {{folder}}`]],
  },
  {
    title: 'Client connections to masters',
    unit: 'short',
    lines: [
      [`sum(rocketmq_producer_connections${MINE} ${ON_MASTERS})`, 'producers'],
      [`sum(rocketmq_consumer_connections${MINE} ${ON_MASTERS})`, 'consumers'],
    ],
  },
  {
    title: 'Role (1 = master, 0 = slave)',
    unit: 'none',
    lines: [[`agena_replication_master${MINE}`, MEMBER]],
  },
  {
    title: 'Replica lag',
    unit: 'bytes',
    lines: [[`agena_replica_lag_bytes${MINE}`, '{{node_id}} replica {{replica}}']],
  },
  {
    title: 'In-sync replicas',
    unit: 'none',
    lines: [
      [`max by (node_id) (agena_replication_in_sync_replicas${MINE})`, '{{node_id}} in sync'],
      [`max by (node_id) (agena_replication_min_in_sync_replicas${MINE})`, '{{node_id}} minimum'],
    ],
  },
  {
    title: 'In-sync set (1 = member)',
    unit: 'none',
    lines: [[`agena_replica_in_sync${MINE}`, '{{node_id}} replica {{replica}}']],
  },
  {
    title: 'Epoch',
    unit: 'none',
    lines: [[`agena_replication_epoch${MINE}`, MEMBER]],
  },
  {
    title: 'Elections in the last 15 minutes',
    unit: 'none',
    lines: [
      [
        `round(max by (node_id) (increase(agena_replication_elections_total${MINE}[15m])))`,
        '{{node_id}}',
      ],
    ],
  },
  {
    title: 'Tier upload lag',
    unit: 's',
    lines: [[`agena_tier_lag_seconds${MINE}`, MEMBER]],
  },
  {
    title: 'Tier throughput',
    unit: 'Bps',
    lines: [
      [`rate(agena_tier_uploaded_bytes_total${MINE}${RATE})`, `${MEMBER} upload`],
      [`rate(agena_tier_downloaded_bytes_total${MINE}${RATE})`, `${MEMBER} download`],
    ],
  },
  {
    title: 'Failed health checks',
    unit: 'none',
    lines: SERVERS.map((servers) => [`agena_health_problem${servers}`, `${MEMBER} {{code}}`]),
  },
  {
    title: 'CPU (cores)',
    unit: 'none',
    lines: SERVERS.map((servers) => [`rate(process_cpu_seconds_total${servers}${RATE})`, MEMBER]),
  },
  {
    title: 'Resident memory, including mapped files',
    unit: 'bytes',
    lines: SERVERS.map((servers) => [`process_resident_memory_bytes${servers}`, MEMBER]),
  },
  {
    title: 'File descriptors in use',
    unit: 'percentunit',
    lines: SERVERS.map((servers) => [`process_open_fds${servers} / process_max_fds`, MEMBER]),
  },
  {
    title: 'Brokers at each name server',
    unit: 'none',
    lines: [
      [`sum by (instance) (agena_namesrv_registered_brokers${MINE})`, '{{instance}} registered'],
      [`sum by (instance) (agena_namesrv_expected_brokers${MINE})`, '{{instance}} expected'],
    ],
  },
  {
    title: 'Elections by controller in the last 15 minutes',
    unit: 'none',
    lines: [['round(increase(agena_controller_elections_total[15m]))', '{{instance}}']],
  },
  {
    title: 'etcd (1 = writable)',
    unit: 'none',
    lines: [['agena_controller_etcd_up', '{{instance}}']],
  },
  {
    title: 'etcd latency',
    unit: 's',
    lines: [['agena_controller_etcd_check_seconds', '{{instance}}']],
  },
]

function latency(title: string, histogram: string): Panel {
  const buckets = `sum by (le) (rate(${histogram}_bucket${MINE}${RATE}))`
  const lines = Object.entries({ p50: 0.5, p99: 0.99, 'p99.9': 0.999 }).map(
    ([legend, quantile]) => [`histogram_quantile(${quantile}, ${buckets})`, legend] as const,
  )
  return { title, unit: 's', lines }
}

const PANEL_WIDTH = 12
const PANEL_HEIGHT = 8
const DATA_SOURCE = { type: 'prometheus', uid: '$datasource' }

/** The board as JSON, for Grafana 9 and later. */
export function grafanaBoard(): string {
  const board = {
    title: 'Agena',
    uid: 'agena-broker',
    tags: ['rocketmq'],
    schemaVersion: 37,
    refresh: '30s',
    time: { from: 'now-1h', to: 'now' },
    templating: {
      list: [
        { name: 'datasource', label: 'Prometheus', type: 'datasource', query: 'prometheus' },
        variable('cluster', 'label_values(rocketmq_broker_permission, cluster)'),
        variable(
          'broker',
          'label_values(rocketmq_broker_permission{cluster=~"$cluster"}, node_id)',
        ),
      ],
    },
    panels: PANELS.map(panelAt),
  }
  return `${JSON.stringify(board, undefined, 2)}\n`
}

function variable(name: string, query: string): object {
  return {
    name,
    label: name,
    type: 'query',
    datasource: DATA_SOURCE,
    query: { query, refId: name },
    refresh: 2,
    includeAll: true,
    multi: true,
    current: { text: 'All', value: '$__all' },
  }
}

function panelAt({ title, unit, lines }: Panel, index: number): object {
  return {
    id: index + 1,
    title,
    type: 'timeseries',
    datasource: DATA_SOURCE,
    gridPos: {
      x: (index % 2) * PANEL_WIDTH,
      y: Math.floor(index / 2) * PANEL_HEIGHT,
      w: PANEL_WIDTH,
      h: PANEL_HEIGHT,
    },
    fieldConfig: { defaults: { unit, min: 0 }, overrides: [] },
    options: { legend: { displayMode: 'list', placement: 'bottom' }, tooltip: { mode: 'multi' } },
    targets: lines.map(([expr, legendFormat], place) => {
      return { refId: String.fromCodePoint(A + place), expr, legendFormat, datasource: DATA_SOURCE }
    }),
  }
}

const A = 65
