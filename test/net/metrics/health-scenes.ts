/** Tests for promtool that look at all alerts at once. */
import { HEALTH_CODES, type HealthCode } from '../../../net/protocol/health-codes.ts'

/** The value of each series in one scrape. */
type Scrape = Record<string, number>

const GROUP = 'cluster="c", node_id="b"'
const broker = (host: number) => `${GROUP}, node_type="broker", instance="b${host}"`
const nameServer = (host: number) => `node_type="namesrv", instance="n${host}"`
const FIRING = 'ALERTS{alertstate="firing"}'
const HOSTS = [0, 1, 2]

/** The codes that a server cannot report about itself show in other series. */
const SIGNS: Partial<Record<HealthCode, Scrape>> = {
  SERVER_UNREACHABLE: { 'up{instance="b0"}': 0 },
  SHARD_DOWN: { [`agena_shard_up{${broker(0)}}`]: 0 },
  SHARD_NOT_REPLICATED: { 'agena_replication_in_sync_replicas{node_id="a", instance="b0"}': 1 },
  BROKER_MISSING: registered(2),
  TIER_SLOW: { ...problem(broker(0), 'TIER_SLOW'), [`agena_tier_lag_seconds{${broker(0)}}`]: 90 },
  ROUTES_NOT_READY: problem(nameServer(0), 'ROUTES_NOT_READY'),
  ETCD_UNAVAILABLE: problem(nameServer(0), 'ETCD_UNAVAILABLE'),
}

function problem(server: string, code: HealthCode, reported: string = code): Scrape {
  const check = code.includes('TIER') ? 'tier' : 'other'
  return {
    [`agena_health_problem{${server}, check="${check}", code="${reported}"}`]: 1,
    [`agena_ready{${server}}`]: Number(HEALTH_CODES[code].impact === 'none'),
  }
}

function onAll(scrape: (host: number) => Scrape): Scrape {
  return Object.assign({}, ...HOSTS.map(scrape))
}

function registered(count: number): Scrape {
  return onAll((host) => ({
    [`agena_namesrv_registered_brokers{${GROUP}, ${nameServer(host)}}`]: count,
  }))
}

/** Three members and three name servers. Each election makes the next member the master. */
function cluster(electionCount = 0, inSyncCount = 3): Scrape {
  const master = electionCount % HOSTS.length
  return {
    ...onAll((host) => ({
      [`up{instance="b${host}"}`]: 1,
      [`up{instance="n${host}"}`]: 1,
      [`agena_ready{${broker(host)}}`]: 1,
      [`agena_ready{${nameServer(host)}}`]: 1,
      [`rocketmq_broker_permission{${broker(host)}}`]: 6,
      [`agena_replication_master{${broker(host)}}`]: Number(host === master),
      [`agena_replication_elections_total{${broker(host)}}`]: electionCount,
      [`agena_namesrv_expected_brokers{${GROUP}, ${nameServer(host)}}`]: 3,
    })),
    ...registered(3),
    [`agena_replication_in_sync_replicas{${broker(master)}}`]: inSyncCount,
    [`agena_replication_total_replicas{${broker(master)}}`]: 3,
  }
}

function without(instance: string, scrape: Scrape): Scrape {
  const others = Object.entries(scrape).filter(([series]) => !series.includes(`"${instance}"`))
  return { ...Object.fromEntries(others), [`up{instance="${instance}"}`]: 0 }
}

function times(count: number, scrape: Scrape): Scrape[] {
  return new Array<Scrape>(count).fill(scrape)
}

function inputOf(scrapes: readonly Scrape[]) {
  return [...new Set(scrapes.flatMap(Object.keys))].map((series) => {
    return { series, values: scrapes.map((scrape) => scrape[series] ?? 'stale').join(' ') }
  })
}

function alertsAt(minute: number, selector: string, names: readonly string[]) {
  return {
    expr: `group by (alertname) (${selector})`,
    eval_time: `${minute}m`,
    exp_samples: names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  }
}

export function healthScenes(): object[] {
  const faults = (Object.keys(HEALTH_CODES) as HealthCode[]).map((code): [string, Scrape] => {
    return [HEALTH_CODES[code].alert, SIGNS[code] ?? problem(broker(0), code)]
  })
  faults.push(
    ['BrokerNotReady', problem(broker(0), 'STORE_IO_FAILED', 'STORE_WORKER_FAILED')],
    ['TierFails', problem(broker(0), 'STORE_TIER_UNAVAILABLE', 'STORE_DISK_FULL')],
    ['DiskStalled', { ...problem(broker(0), 'FLUSH_STALLED'), ...cluster() }],
    ['NameServerNotReady', problem(nameServer(0), 'EVENT_LOOP_BLOCKED')],
  )
  return faults.map(([alert, fault]) => ({
    name: Object.keys(fault)[0],
    interval: '1m',
    input_series: inputOf([...times(16, { ...cluster(), ...fault }), ...times(3, cluster())]),
    promql_expr_test: [alertsAt(15, FIRING, [alert]), alertsAt(18, 'ALERTS', [])],
  }))
}

/** Each server is down for 45 s. Each broker stops as the master, which is the worst order. */
export function rollingRestart(): object {
  const ofBrokers = HOSTS.flatMap((host) => {
    const short = cluster(host + 1, 2)
    return [
      { ...cluster(host), ...problem(broker(host), 'MASTER_CHANGING') },
      ...times(2, { ...short, ...problem(broker(host), 'SERVER_STOPPING') }),
      ...times(3, without(`b${host}`, { ...short, ...registered(2) })),
      ...times(4, { ...short, ...problem(broker(host), 'NOT_IN_SYNC') }),
    ]
  })
  const incomplete = { ...cluster(3), ...problem(broker(0), 'REGISTRATION_INCOMPLETE') }
  const ofNameServers = HOSTS.flatMap((host) => [
    ...times(3, without(`n${host}`, incomplete)),
    ...times(3, { ...incomplete, ...problem(nameServer(host), 'ROUTES_NOT_READY') }),
  ])
  const scrapes = [...times(4, cluster()), ...ofBrokers, ...ofNameServers, ...times(8, cluster(3))]
  const pending = [
    ...['BrokerDown', 'BrokerMissing', 'BrokerNotReady', 'ReplicationStalled', 'UnderReplicated'],
    ...['NameServerDown', 'NameServerNotReady', 'RegistrationIncomplete'],
  ]
  return {
    interval: '15s',
    input_series: inputOf(scrapes),
    promql_expr_test: [
      alertsAt(15, 'last_over_time(ALERTS[1h])', pending),
      alertsAt(15, `last_over_time(${FIRING}[1h])`, []),
    ],
  }
}
