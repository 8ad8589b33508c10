/**
 * Two brokers, of which the first is killed, and all kinds of endpoints that lead to them. The
 * processes end with their network.
 */
import { join } from 'node:path'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { SHARD_PORT_STRIDE } from '../../../../net/cli/shards/shard-plan.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { Elections, waitUpTo } from '../../../../scripts/replicas/elections.ts'
import { brokerWords } from '../../../../scripts/replicas/replica-group.ts'
import type { TrialNetwork } from '../../../crash/trials/trial-network.ts'
import { AgenaProcess } from '../../../helpers/agena-process.ts'
import { CuttingProxy } from '../../../helpers/cutting-proxy.ts'
import { startHttp2Proxy } from '../../../helpers/http2-proxy.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { type Decoded, GrpcClient } from '../../../net/grpc/grpc-client.ts'
import { sharedBrokerSettings } from '../../cluster.ts'
import { type Cell, OUTAGES, type Outage } from './table.ts'

const [BROKER_PORT, GRPC_PORT] = [10_911, 8_081]
const WAIT_MS = 90_000
const TOPIC_FIELDS = {
  readQueueNums: 1,
  writeQueueNums: 1,
  perm: 6,
  order: false,
  defaultTopic: 'TBW102',
  topicFilterType: 'SINGLE_TAG',
}

/** The host of the applications, the balancers, the name server and etcd. */
export const OWN_HOST = 'apps'
const hostsOf = (outage: Outage) => (outage === 'shard' ? [outage] : [`${outage}-a`, `${outage}-b`])
export const HOSTS = [OWN_HOST, ...OUTAGES.flatMap(hostsOf)]
export const dnsName = (host: string): string => `${host}.mq.test`

/** What all clusters share. */
export interface Site {
  /** The built checkout from which brokers start. */
  readonly build: string
  readonly folder: string
  readonly network: TrialNetwork
  /** Also the controller. */
  readonly nameServer: string
  /** For the names and addresses of all hosts. */
  readonly certificate: { readonly certPath: string; readonly keyPath: string }
}

interface Broker {
  /** Of its host. */
  readonly name: string
  readonly ip: string
  readonly address: string
  readonly grpcPort: number
}

export class Cluster {
  /** Each has one queue on each master. */
  readonly topics: { readonly NORMAL: string; readonly FIFO: string }
  readonly #site: Site
  readonly #outage: Outage
  readonly #brokers: readonly Broker[]
  readonly #processes = new Map<string, AgenaProcess>()
  #mappings: readonly CuttingProxy[] = []
  #balancers = { plain: '', tls: '' }

  constructor(site: Site, outage: Outage) {
    this.#site = site
    this.#outage = outage
    this.topics = { NORMAL: `${outage}-normal`, FIFO: `${outage}-fifo` }
    this.#brokers = [0, 1].map((at) => {
      const name = hostsOf(outage)[at] ?? outage
      const shift = outage === 'shard' ? at * SHARD_PORT_STRIDE : 0
      const ip = site.network.hostOf(name)
      return { name, ip, address: `${ip}:${BROKER_PORT + shift}`, grpcPort: GRPC_PORT + shift }
    })
  }

  /** @param groups the orderly consumer groups to create */
  async start(groups: readonly string[]): Promise<void> {
    const masters = await this.#startBrokers()
    for (const master of masters) await this.#createOn(master, groups)
    for (const broker of this.#brokers) await this.#whenRouting(broker)
    await this.#startProxies()
  }

  endpointOf({ endpoint, isAtVictim }: Cell, hasTls: boolean): string {
    const at = isAtVictim ? 0 : 1
    const { name, ip, grpcPort } = this.#brokers[at]!
    return {
      'IP address': `${ip}:${grpcPort}`,
      'host name': `${dnsName(name)}:${grpcPort}`,
      'mapped port': `127.0.0.1:${this.#mappings[at]!.port}`,
      list: this.#grpcAddresses.join(';'),
      'load balancer': this.#balancers[hasTls ? 'tls' : 'plain'],
    }[endpoint]
  }

  async killFirst(): Promise<void> {
    const command = this.#processes.get(this.#brokers[0]!.name)!
    const shardPids = (await command.ready())['shard-pids']
    if (shardPids === undefined) {
      await command.stop('SIGKILL')
      return
    }
    // Otherwise the command would restart its shard.
    command.child.kill('SIGSTOP')
    process.kill(Number.parseInt(shardPids, 10), 'SIGKILL')
  }

  /** The bodies in the second broker's queue of the FIFO topic. */
  async survivingBodies(): Promise<string[]> {
    await using client = new RemotingClient()
    const bodies: string[] = []
    for (;;) {
      const fields = pullFields(this.topics.FIFO, { queueOffset: bodies.length })
      const request = requestOf(RequestCode.PULL_MESSAGE, fields)
      const { body } = await client.invoke(this.#brokers[1]!.address, request, WAIT_MS)
      if (body.length === 0) return bodies
      for (const message of messagesIn(body)) bodies.push(String(message.body))
    }
  }

  get #grpcAddresses(): string[] {
    return this.#brokers.map(({ ip, grpcPort }) => `${ip}:${grpcPort}`)
  }

  async #createOn({ address }: Broker, groups: readonly string[]): Promise<void> {
    await using client = new RemotingClient()
    const ask = async (...parts: Parameters<typeof requestOf>) => {
      const { code, remark } = await client.invoke(address, requestOf(...parts), WAIT_MS)
      if (code !== ResponseCode.SUCCESS) throw new Error(`${address}: ${remark}`)
    }
    for (const [type, topic] of Object.entries(this.topics)) {
      const fields = { ...TOPIC_FIELDS, topic, attributes: `+message.type=${type}` }
      await ask(RequestCode.UPDATE_AND_CREATE_TOPIC, fields)
    }
    const groupConfigList = groups.map((groupName) => ({ groupName, consumeMessageOrderly: true }))
    const body = Buffer.from(JSON.stringify({ groupConfigList }))
    await ask(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, {}, body)
  }

  /** Waits until its routes have both brokers. It also looks up its name before a client asks. */
  async #whenRouting({ name, ip, grpcPort: port }: Broker): Promise<void> {
    using client = new GrpcClient(`${ip}:${port}`)
    const endpoints = { addresses: [{ host: dnsName(name), port }] }
    for (const topic of Object.values(this.topics)) {
      await waitUpTo(WAIT_MS)('route', async () => {
        await client.ask('QueryRoute', { topic: { name: topic }, endpoints })
        const { messageQueues } = await client.route(topic)
        const addresses = messageQueues.flatMap(({ broker }: Decoded) => broker.endpoints.addresses)
        return addresses.length >= 2 || `${topic} lacks a broker`
      })
    }
  }

  /** @returns the masters */
  async #startBrokers(): Promise<readonly Broker[]> {
    const [outage, brokers] = [this.#outage, this.#brokers]
    if (outage === 'shard') await this.#spawn(brokers[0]!, {}, '--shards', '2')
    else if (outage === 'master') await Promise.all(brokers.map((one) => this.#spawn(one, {})))
    else return [await this.#startGroup(outage === 'slave' ? brokers.toReversed() : brokers)]
    return brokers
  }

  /** @returns the master, which is the first member */
  async #startGroup(members: readonly Broker[]): Promise<Broker> {
    const { nameServer } = this.#site
    const brokerName = this.#outage
    const control = { nameServer, controller: nameServer }
    const wait = waitUpTo(WAIT_MS)
    await using group = new Elections({ control, brokerName, clusterName: brokerName, wait })
    for (const member of members) {
      await this.#spawn(member, {
        brokerName,
        enableControllerMode: true,
        controllerAddr: nameServer,
        // A busy machine must cause no election. That of a killed master does not wait for this.
        controllerHeartBeatTimeoutMills: 30_000,
        // Nor must it cost the successor its place in the in-sync set.
        ...(this.#outage === 'elected' && { haMaxTimeSlaveNotCatchup: 30_000 }),
        slaveTimeout: 30_000,
      })
      group.members.push({ ...member, isRunning: true })
      await group.routedTerm()
    }
    await group.whenInSync()
    return members[0]!
  }

  async #spawn({ name, ip }: Broker, own: object, ...flags: string[]): Promise<void> {
    const { build, certificate, folder, nameServer, network } = this.#site
    const settings = Object.entries({
      ...sharedBrokerSettings,
      brokerClusterName: this.#outage,
      brokerName: name,
      brokerIP1: ip,
      brokerIP2: ip,
      namesrvAddr: nameServer,
      'tls.server.certPath': certificate.certPath,
      'tls.server.keyPath': certificate.keyPath,
      ...own,
    }).map((pair) => pair.join('='))
    const place = { name, host: '0.0.0.0', port: BROKER_PORT, directory: join(folder, name) }
    const command = new AgenaProcess([...brokerWords(place, settings), ...flags], {
      module: join(build, 'dist/net/cli/main.js'),
      under: network.under(name),
      waitMs: WAIT_MS,
    })
    this.#processes.set(name, command)
    await command.ready()
  }

  async #startProxies(): Promise<void> {
    const { certPath, keyPath } = this.#site.certificate
    const balance = async (...tlsPaths: string[]) =>
      (await startHttp2Proxy('haproxy', this.#grpcAddresses, tlsPaths, dnsName(OWN_HOST))).address
    this.#balancers = { plain: await balance(), tls: await balance(certPath, keyPath) }
    this.#mappings = await Promise.all(
      this.#brokers.map(({ ip, grpcPort }) => CuttingProxy.start(() => grpcPort, ip)),
    )
  }
}
