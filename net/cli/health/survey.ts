/** Asks the servers that the options of `agena health` name. */

import { describeError } from '../../../engine/base/errors.ts'
import { ClusterInfo } from '../../protocol/cluster-info.ts'
import { type ExpectedGroup, failing, Health, NO_DETAILS } from '../../protocol/health.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { isVersion4 } from '../../protocol/version-name.ts'
import { formatAddress, parseAddress } from '../../remoting/address.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { ServerList } from '../../remoting/server-list.ts'
import { type GroupHealth, groupFailures, type RegisteredBrokers } from './group-failures.ts'
import { localServers } from './local-servers.ts'

export interface SurveyOptions {
  readonly namesrv: string
  readonly broker?: string
  readonly local?: boolean
  readonly expect?: readonly ExpectedGroup[]
  readonly timeout: number
}

export interface ServerHealth extends Health {
  readonly kind: 'name server' | 'broker'
  readonly address: string
  /** Nothing listens there. */
  readonly isAbsent: boolean
  /** The brokers of a name server, if it was asked for them and has responded. */
  readonly registered?: RegisteredBrokers
}

export interface Survey {
  readonly servers: readonly ServerHealth[]
  /** Failures that no single server has, such as a missing broker. */
  readonly groups: readonly GroupHealth[]
}

const NO_OWN_BROKER: GroupHealth = {
  brokerName: '',
  checks: [failing('brokers', 'BROKER_MISSING', 'is not registered: it is starting, or gone')],
}

export async function survey(client: RemotingClient, options: SurveyOptions): Promise<Survey> {
  const asker = new Asker(client, options.timeout)
  if (options.broker !== undefined) {
    return { servers: await asker.brokers(options.broker.split(';')), groups: [] }
  }
  return options.local === true ? surveyLocal(asker) : surveyCluster(asker, options)
}

/** @throws {RemotingError} `REMOTING_CONNECT_FAILED` when a lookup fails */
async function nameServerAddresses(namesrv: string): Promise<readonly string[]> {
  const list = new ServerList(() => namesrv.split(';'))
  const addresses = await list.resolve()
  const [failure] = list.failures
  if (failure !== undefined) throw new RemotingError('REMOTING_CONNECT_FAILED', failure)
  return addresses
}

async function surveyCluster(asker: Asker, options: SurveyOptions): Promise<Survey> {
  const addresses = await nameServerAddresses(options.namesrv)
  const nameServers = await Promise.all(addresses.map((address) => asker.nameServer(address)))
  const groups = nameServers.flatMap(({ registered }) => [...(registered?.values() ?? [])])
  const listed = new Set(groups.flatMap(({ brokerAddrs }) => [...brokerAddrs.values()]))
  const servers = [...nameServers, ...(await asker.brokers([...listed]))]
  return { servers, groups: groupsOf(servers, options.expect) }
}

/** Brokers elsewhere do not count, or the probes of all name servers would fail with one. */
async function surveyLocal(asker: Asker): Promise<Survey> {
  const { nameServers, brokers } = localServers()
  const asked = await Promise.all([
    ...nameServers.map((address) => asker.nameServer(address)),
    ...brokers.map((address) => asker.broker(address)),
  ])
  const present = asked.filter(({ isAbsent }) => !isAbsent)
  if (present.length === 0) return { servers: asked, groups: [] }
  const shards = await asker.brokers(present.flatMap(otherShardsOf))
  const servers = [...present, ...shards.map(asShard)]
  return { servers, groups: present.some((one) => one.hasOwnBrokers) ? groupsOf(servers) : [] }
}

function otherShardsOf({ address, shardPorts }: ServerHealth): string[] {
  const { host, port: own } = parseAddress(address)
  return shardPorts.filter((port) => port !== own).map((port) => formatAddress(host, port))
}

/** The name server of `agena standalone` responds before its broker has recovered. */
function groupsOf(servers: Survey['servers'], given?: readonly ExpectedGroup[]): GroupHealth[] {
  const groups = groupFailures(servers, given)
  const isEarly = servers.some((one) => one.hasOwnBrokers && one.registered?.size === 0)
  return groups.length === 0 && isEarly ? [NO_OWN_BROKER] : groups
}

/** Its command restarts a shard that has ended, so the container needs no restart. */
function asShard(shard: ServerHealth): ServerHealth {
  if (!shard.isAbsent) return shard
  return { ...shard, checks: shard.checks.map((check) => ({ ...check, needsRestart: false })) }
}

class Asker {
  readonly #client: RemotingClient
  readonly #timeoutMs: number

  constructor(client: RemotingClient, timeoutMs: number) {
    this.#client = client
    this.#timeoutMs = timeoutMs
  }

  brokers(addresses: readonly string[]): Promise<ServerHealth[]> {
    return Promise.all(addresses.map((address) => this.broker(address)))
  }

  broker(address: string): Promise<ServerHealth> {
    return responseOf('broker', address, async () => {
      const health = await this.#health(address)
      return health.brokerName === '' ? { ...health, kind: 'name server' } : health
    })
  }

  nameServer(address: string): Promise<ServerHealth> {
    return responseOf('name server', address, async () => {
      const { code, body, version } = await this.#invoke(
        address,
        RequestCode.GET_BROKER_CLUSTER_INFO,
      )
      if (code !== ResponseCode.SUCCESS) {
        const text = `does not list its brokers (code ${code}): if it is a broker, use --broker`
        return { checks: [failing('answer', 'SERVER_UNREACHABLE', text)] }
      }
      // The name server of RocketMQ 4 never responds to a request that it does not know.
      const health = isVersion4(version) ? {} : await this.#health(address)
      return { ...health, registered: decodeBody(ClusterInfo, body).brokerAddrTable }
    })
  }

  async #health(address: string): Promise<Partial<Health>> {
    const { code, body } = await this.#invoke(address, RequestCode.GET_HEALTH)
    // RocketMQ does not know the request, but it responds.
    return code === ResponseCode.SUCCESS ? decodeBody(Health, body) : {}
  }

  #invoke(address: string, code: RequestCode) {
    return this.#client.invoke(address, createRequest(code), this.#timeoutMs)
  }
}

async function responseOf(
  kind: ServerHealth['kind'],
  address: string,
  ask: () => Promise<Partial<ServerHealth>>,
): Promise<ServerHealth> {
  const server = { ...NO_DETAILS, kind, address, version: '', checks: [], isAbsent: false }
  try {
    return { ...server, ...(await ask()) }
  } catch (error) {
    if (!(error instanceof RemotingError)) throw error
    const check = failing(
      'answer',
      'SERVER_UNREACHABLE',
      `does not respond: ${describeError(error)}`,
    )
    return { ...server, checks: [check], isAbsent: error.code === 'REMOTING_CONNECT_FAILED' }
  }
}
