/** The servers of the reference deployment, set up by the production checklist. */

import { readFileSync } from 'node:fs'
import { alertRules } from '../../net/metrics/alerts.ts'
import { Elections } from '../../scripts/replicas/elections.ts'
import { ADMIN, CLUSTER_NAME } from '../crash/cluster/servers/settings.ts'
import type { TrialNetwork } from '../crash/trials/trial-network.ts'
import { runAgena } from '../helpers/agena-process.ts'
import { EtcdCluster } from '../helpers/etcd-cluster.ts'
import { type Http2Proxy, startHttp2Proxy } from '../helpers/http2-proxy.ts'
import { type Prometheus, startPrometheus } from '../helpers/prometheus.ts'
import { Broker, pairsOf, Server, type Settings, type Site } from './servers.ts'

const MEMBERS = ['one', 'two', 'three']
export const BROKER_HOSTS = [...MEMBERS, 'single', 'added']
/** The host of the applications, the balancer, the name servers and etcd. */
export const OWN_HOST = 'apps'
export const HOSTS = [OWN_HOST, ...BROKER_HOSTS]

const GROUP_NAME = 'elected'
const NAME_SERVER_PORTS = [9_876, 9_877, 9_878]
const SMALL_CONTAINER_MIB = 192
const SAMPLE_INTERVAL_MS = 250

export const dnsName = (host: string): string => `${host}.mq.test`
export const grpcEndpoint = (host: string): string => `${dnsName(host)}:8081`
export const NAME_SERVERS = NAME_SERVER_PORTS.map((port) => `${dnsName(OWN_HOST)}:${port}`)

export const metricsTarget = (host: string, port = 5_557): string => `${dnsName(host)}:${port}`
const metricsPortOf = (nameServerPort: number): number => nameServerPort + 100
const BROKER_TARGETS = [...MEMBERS, 'single'].map((host) => metricsTarget(host))

const BROKER_SETTINGS = {
  namesrvAddr: NAME_SERVERS.join(';'),
  accessControl: 'enforce',
  initAuthenticationUser: JSON.stringify({ username: ADMIN.accessKey, password: ADMIN.secretKey }),
  innerClientAuthenticationCredentials: '{"accessKey":"brokers","secretKey":"brokers-example"}',
  autoCreateTopicEnable: false,
  autoCreateSubscriptionGroup: false,
  metricsExporterType: 'PROM',
  'tls.ha.enable': true,
}
const MEMBER_SETTINGS = {
  brokerName: GROUP_NAME,
  enableControllerMode: true,
  controllerAddr: NAME_SERVERS.join(';'),
  minInSyncReplicas: 2,
  totalReplicas: 3,
  // All hosts share the cores of one machine, which delays heartbeats and replication.
  controllerHeartBeatTimeoutMills: 5_000,
  haMaxTimeSlaveNotCatchup: 1_500,
}

export interface Machines {
  readonly network: TrialNetwork
  /** The mount point of each of {@link BROKER_HOSTS}. */
  readonly disks: readonly string[]
}

interface Services {
  readonly etcd: EtcdCluster
  readonly balancer: Http2Proxy
  readonly prometheus: Prometheus
  readonly tls: Settings
}

export class Deployment extends Elections<Broker> {
  readonly site: Site
  readonly etcd: EtcdCluster
  readonly balancer: Http2Proxy
  readonly nameServers: readonly Server[]
  readonly brokers: readonly Broker[]
  /** The second master, which has no replica. */
  readonly single: Broker
  /** A third one, which runs only in one event. */
  readonly added: Broker
  readonly caPath: string
  /** The source address of all clients. */
  readonly clientAddress: string
  readonly #prometheus: Prometheus
  readonly #sampling: NodeJS.Timeout

  /** Starts etcd, the balancer and Prometheus only. */
  static async create(site: Site, machines: Machines): Promise<Deployment> {
    const { network } = machines
    const etcd = await EtcdCluster.start()
    const alternative = HOSTS.map(
      (host) => `DNS:${dnsName(host)},IP:${network.hostOf(host)}`,
    ).join()
    const { certPath, keyPath } = await etcd.issuer.issue('servers', { alternative })
    const targets = [...MEMBERS, 'single'].map(grpcEndpoint)
    const balancer = await startHttp2Proxy(
      'haproxy',
      targets,
      [certPath, keyPath],
      dnsName(OWN_HOST),
    )
    const tls = {
      'tls.server.mode': 'enforcing',
      'tls.server.certPath': certPath,
      'tls.server.keyPath': keyPath,
      'tls.client.trustCertPath': etcd.issuer.caPath,
    }
    const prometheus = await startPrometheus(site.folder, alertRules(), [
      ...BROKER_TARGETS,
      ...NAME_SERVER_PORTS.map((port) => metricsTarget(OWN_HOST, metricsPortOf(port))),
    ])
    return new Deployment(site, machines, { etcd, balancer, prometheus, tls })
  }

  private constructor(site: Site, machines: Machines, services: Services) {
    const { caPath } = services.etcd.issuer
    super({
      control: { nameServer: NAME_SERVERS[0], controller: NAME_SERVERS[0] },
      brokerName: GROUP_NAME,
      clusterName: CLUSTER_NAME,
      credentials: ADMIN,
      tls: { ca: readFileSync(caPath) },
      wait: (rule, poll) => site.findings.insist(rule, poll),
    })
    this.site = site
    this.etcd = services.etcd
    this.balancer = services.balancer
    this.#prometheus = services.prometheus
    this.caPath = caPath
    this.clientAddress = machines.network.hostOf(OWN_HOST)
    this.nameServers = NAME_SERVER_PORTS.map((port) => nameServerAt(port, site, services))
    const broker = (name: string) => brokerOn(name, site, machines, services.tls)
    this.members.push(...MEMBERS.map(broker))
    this.single = broker('single')
    this.added = broker('added')
    this.brokers = [...this.members, this.single, this.added]
    this.#sampling = setInterval(() => {
      for (const one of this.brokers) one.sample()
    }, SAMPLE_INTERVAL_MS)
  }

  async start(): Promise<void> {
    await Promise.all(this.nameServers.map((server) => server.start()))
    await Promise.all([...this.members, this.single].map((broker) => broker.start()))
    await this.whenWhole()
    // The costs of a member are comparable only if it has the same role in each run.
    await this.handOverTo(this.members[0]!)
    await this.whenWhole()
    for (const target of BROKER_TARGETS) await this.whenMonitored(`up{instance="${target}"} == 1`)
  }

  /** Waits until an expression has a result in Prometheus. */
  async whenMonitored(expression: string): Promise<void> {
    await this.site.findings.insist('monitoring', async () => {
      const found = await this.#prometheus.query(expression)
      return found.length > 0 || `no result for ${expression}`
    })
  }

  async whenWhole(): Promise<void> {
    await this.whenInSync(this.members)
    for (const broker of [...this.members, this.single]) await broker.whenReady()
  }

  /** Runs a command as the Super user, until it succeeds. */
  async agena(...words: string[]): Promise<void> {
    const env = {
      NAMESRV_ADDR: NAME_SERVERS.join(';'),
      AGENA_TLS_CA: this.caPath,
      AGENA_ACCESS_KEY: ADMIN.accessKey,
      AGENA_SECRET_KEY: ADMIN.secretKey,
    }
    await this.site.findings.insist(`agena ${words.join(' ')}`, async () => {
      const { exitCode, stdout, stderr } = await runAgena(words, {
        env,
        module: this.single.command,
      })
      return exitCode === 0 || stdout + stderr
    })
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#sampling)
    await Promise.all([...this.brokers, ...this.nameServers].map((one) => one.stop('SIGKILL')))
    await this.#prometheus[Symbol.asyncDispose]()
    await this.balancer[Symbol.asyncDispose]()
    await this.etcd[Symbol.asyncDispose]()
    await super[Symbol.asyncDispose]()
  }
}

function nameServerAt(port: number, site: Site, { etcd, tls }: Services): Server {
  const words = [
    ...['namesrv', '--host', '0.0.0.0', '--port', `${port}`, '--controller', etcd.urls.join(';')],
    ...Object.entries(etcd.files).flatMap(([name, path]) => [`--etcd-${name}`, path]),
    ...pairsOf(tls).flatMap((pair) => ['--set', pair]),
  ]
  // An older release ignores variables that it does not know, unlike arguments.
  const env = [
    'AGENA_ACCESS_CONTROL=off',
    'AGENA_METRICS_EXPORTER_TYPE=PROM',
    `AGENA_METRICS_PROM_EXPORTER_PORT=${metricsPortOf(port)}`,
  ]
  return new Server(site, `namesrv-${port}`, words, ['env', ...env])
}

/** Members advertise their names, as in the chart; the others their addresses, as by default. */
function brokerOn(name: string, site: Site, { network, disks }: Machines, tls: Settings): Broker {
  const isMember = MEMBERS.includes(name)
  const own = isMember ? MEMBER_SETTINGS : { brokerName: name }
  return new Broker(site, {
    name,
    host: isMember ? dnsName(name) : network.hostOf(name),
    under: network.under(name),
    disk: disks[BROKER_HOSTS.indexOf(name)]!,
    containerMib: isMember ? 0 : SMALL_CONTAINER_MIB,
    settings: { ...BROKER_SETTINGS, ...tls, ...own },
  })
}
