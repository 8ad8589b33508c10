/** The work of `agena health`: asks servers how they are, and sums it up. */
import process from 'node:process'
import { setTimeout as delay } from 'node:timers/promises'
import { describeError } from '../../engine/base/errors.ts'
import { connectionTls } from '../client/instance/client-tls.ts'
import { ClusterInfo } from '../protocol/cluster-info.ts'
import { Health, type HealthCheck } from '../protocol/health.ts'
import { decodeBody } from '../protocol/json-shape.ts'
import { RequestCode } from '../protocol/request-code.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { RemotingError } from '../remoting/errors.ts'
import { RemotingClient } from '../remoting/remoting-client.ts'
import { createRequest } from '../remoting/remoting-command.ts'
import { ServerList } from '../remoting/server-list.ts'
import { EXIT_FAILURE } from './exit-codes.ts'
import { givenTls } from './given-tls.ts'
import { printLine } from './print-message.ts'

export interface HealthArguments {
  readonly namesrv: string
  readonly broker?: string
  readonly local?: boolean
  readonly liveness?: boolean
  readonly json?: boolean
  readonly timeout: number
  readonly wait?: number
}

interface ServerHealth {
  readonly kind: 'name server' | 'broker'
  readonly address: string
  /** Empty for name servers. */
  readonly brokerName: string
  readonly checks: readonly HealthCheck[]
  /** Nothing listens there. */
  readonly isAbsent: boolean
}

const LOCAL_NAME_SERVER = '127.0.0.1:9876'
const LOCAL_BROKER = '127.0.0.1:10911'
const WAIT_STEP_MS = 500

/** Prints the state of the servers, and sets the exit code. */
export async function runHealth(options: HealthArguments): Promise<void> {
  const untilMs = performance.now() + (options.wait ?? 0)
  for (;;) {
    const servers = await askAll(options)
    const ailing = servers.flatMap((server) => ailmentsOf(server, options))
    const isOver = ailing.length === 0 || performance.now() >= untilMs
    if (!isOver) {
      await delay(WAIT_STEP_MS)
      continue
    }
    if (ailing.length > 0) process.exitCode = EXIT_FAILURE
    if (options.json === true) {
      const shown = servers.map(({ isAbsent: _, ...server }) => server)
      return printLine(JSON.stringify({ isHealthy: ailing.length === 0, servers: shown }))
    }
    return printLine(
      ailing.length === 0 ? `healthy: ${summaryOf(servers)}` : `unhealthy: ${ailing.join('; ')}`,
    )
  }
}

async function askAll(options: HealthArguments): Promise<readonly ServerHealth[]> {
  const { broker, local, namesrv, timeout } = options
  await using client = new RemotingClient({
    connectTimeoutMs: timeout,
    tls: connectionTls(givenTls()),
  })
  const ask = (kind: ServerHealth['kind'], address: string) => {
    return askOne(client, { kind, address, timeoutMs: timeout })
  }
  if (broker !== undefined) {
    return await Promise.all(broker.split(';').map((address) => ask('broker', address)))
  }
  if (local === true) {
    const both = await Promise.all([
      ask('name server', LOCAL_NAME_SERVER),
      ask('broker', LOCAL_BROKER),
    ])
    const present = both.filter(({ isAbsent }) => !isAbsent)
    return present.length > 0 ? present : both
  }
  const list = new ServerList(() => namesrv.split(';'))
  const addresses = await list.resolve()
  const [failure] = list.failures
  if (failure !== undefined) throw new RemotingError('REMOTING_CONNECT_FAILED', failure)
  const nameServers = await Promise.all(addresses.map((address) => ask('name server', address)))
  const reached = nameServers.filter(({ checks }) => checks.every(({ name }) => name !== 'answer'))
  const known = await Promise.all(reached.map(({ address }) => brokersOf(client, address, timeout)))
  const brokers = await Promise.all([...new Set(known.flat())].map((one) => ask('broker', one)))
  return [...nameServers, ...brokers]
}

interface Asked {
  readonly kind: ServerHealth['kind']
  readonly address: string
  readonly timeoutMs: number
}

async function askOne(
  client: RemotingClient,
  { kind, address, timeoutMs }: Asked,
): Promise<ServerHealth> {
  const server = { kind, address, brokerName: '', isAbsent: false }
  try {
    const answer = await client.invoke(address, createRequest(RequestCode.GET_HEALTH), timeoutMs)
    // RocketMQ does not know the request, but it answers.
    if (answer.code !== ResponseCode.SUCCESS) return { ...server, checks: [] }
    return { ...server, ...decodeBody(Health, answer.body) }
  } catch (error) {
    if (!(error instanceof RemotingError)) throw error
    const text = `does not respond: ${describeError(error)}`
    const checks = [{ name: 'answer', isHealthy: false, needsRestart: true, text }]
    return { ...server, checks, isAbsent: error.code === 'REMOTING_CONNECT_FAILED' }
  }
}

/** The brokers that a name server knows. */
async function brokersOf(
  client: RemotingClient,
  nameServer: string,
  timeoutMs: number,
): Promise<readonly string[]> {
  const request = createRequest(RequestCode.GET_BROKER_CLUSTER_INFO)
  const { body } = await client.invoke(nameServer, request, timeoutMs)
  const { brokerAddrTable } = decodeBody(ClusterInfo, body)
  return [...brokerAddrTable.values()].flatMap(({ brokerAddrs }) => [...brokerAddrs.values()])
}

function ailmentsOf(server: ServerHealth, { liveness }: HealthArguments): readonly string[] {
  return server.checks
    .filter(({ isHealthy, needsRestart }) => !isHealthy && (needsRestart || liveness !== true))
    .map(({ text }) => `${titleOf(server)} ${text}`)
}

/** Everything about one server, or the numbers of several. */
function summaryOf(servers: readonly ServerHealth[]): string {
  const brokers = servers.filter(({ kind }) => kind === 'broker')
  const nameServerCount = servers.length - brokers.length
  const counts = [
    [nameServerCount, 'name server'],
    [brokers.length > 1 ? brokers.length : 0, 'broker'],
  ] as const
  const parts = counts
    .filter(([count]) => count > 0)
    .map(([count, what]) => (count === 1 ? `1 ${what} responds` : `${count} ${what}s respond`))
  const [broker] = brokers
  if (broker !== undefined && brokers.length === 1) {
    const texts = broker.checks.map(({ text }) => text)
    parts.push(`${titleOf(broker)} ${texts.length === 0 ? 'responds' : texts.join(', ')}`)
  }
  return parts.join('; ')
}

function titleOf({ kind, address, brokerName }: ServerHealth): string {
  return brokerName === '' ? `${kind} ${address}` : `${kind} ${brokerName} (${address})`
}
