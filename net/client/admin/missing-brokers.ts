/** The brokers that a request to a whole cluster should reach, but that are not registered. */
import { ClusterInfo } from '../../protocol/cluster-info.ts'
import { INCOMPLETE_GROUPS, IncompleteGroups } from '../../protocol/expected-brokers.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'
import type { AdminCalls } from './admin-calls.ts'

/**
 * Who has to get a request:
 *
 *     any       one broker of each name
 *     tables    each master, but one shard of a command is enough: the others copy it, as slaves do
 *     masters   each master
 *     all       each master and slave
 */
export type Reach = 'any' | 'tables' | 'masters' | 'all'

/**
 * Call it before the request: a broker that registers in between has missed that.
 * @param clusters undefined for all
 * @returns the error that names them; undefined if none is missing
 */
export async function missingBrokers(
  calls: AdminCalls,
  reach: Reach,
  clusters: readonly string[] | undefined,
): Promise<ClientError | undefined> {
  const { registered, incomplete } = await askForGroups(calls)
  const names = new Set([...registered.keys(), ...incomplete.map(({ brokerName }) => brokerName)])
  const missing = [...names].sort().flatMap((name) => {
    const expected = incomplete.find(({ brokerName }) => brokerName === name)
    const { brokerAddrs, cluster = expected?.clusterName } = registered.get(name) ?? {}
    if (cluster !== undefined && clusters?.includes(cluster) === false) return []
    if (reach === 'tables' && expected?.hasRunningShard === true) return []
    if (brokerAddrs === undefined) return name
    if (reach === 'any') return []
    if (!brokerAddrs.has(MASTER_ID)) return `the master of ${name}`
    return reach === 'all' && expected !== undefined ? `a slave of ${name}` : []
  })
  if (missing.length === 0) return undefined
  const message =
    `not registered, so not reached: ${missing.join(', ')}. Repeat this when all brokers run, ` +
    'or remove one for good with "agena health --forget NAME"'
  return new ClientError('CLIENT_BROKER_NOT_FOUND', message)
}

/** RocketMQ's name servers forget a group with its last member. */
async function askForGroups(calls: AdminCalls) {
  const content = { extFields: new Map([[INCOMPLETE_GROUPS, 'true']]) }
  const { body, extFields } = await calls.anyNameServer(
    RequestCode.GET_BROKER_CLUSTER_INFO,
    content,
  )
  return readAnswer('the name server', () => ({
    registered: decodeBody(ClusterInfo, body).brokerAddrTable,
    incomplete: decodeBody(IncompleteGroups, Buffer.from(extFields.get(INCOMPLETE_GROUPS) ?? '[]')),
  }))
}

/**
 * Changes one broker after the other. One that fails does not keep the others from the change.
 * @param missing is added to such a failure
 * @throws its error, or one with the messages of several
 */
export async function changeEvery<Broker>(
  brokers: readonly Broker[],
  change: (broker: Broker) => Promise<unknown>,
  missing: Error | undefined,
): Promise<void> {
  const errors: ClientError[] = []
  for (const broker of brokers) {
    await change(broker).catch((error: unknown) => {
      if (!(error instanceof ClientError)) throw error
      errors.push(error)
    })
  }
  const [first] = errors
  if (first === undefined) return
  const messages = new Set([...errors, missing ?? first].map(({ message }) => message))
  if (messages.size === 1) throw first
  throw new ClientError(first.code, [...messages].join('; '), { responseCode: first.responseCode })
}
