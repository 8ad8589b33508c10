/** Compares the brokers that are registered with those that the servers and the user expect. */
import {
  degraded,
  type ExpectedGroup,
  failing,
  type Health,
  type HealthCheck,
} from '../../protocol/health.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'

/** The addresses of brokers by their name and id. */
export type RegisteredBrokers = ReadonlyMap<
  string,
  { readonly brokerAddrs: ReadonlyMap<number, string> }
>

/** The failures of all brokers of one name. */
export interface GroupHealth {
  readonly brokerName: string
  readonly checks: readonly HealthCheck[]
}

interface Witness extends Pick<Health, 'brokerName' | 'expected' | 'readOnlyBrokers'> {
  readonly awaitedBrokers?: readonly string[]
  readonly registered?: RegisteredBrokers
}

/**
 * A broker counts as registered if one name server has it: it reports the others itself.
 * @param given the brokers that the user expects besides
 */
export function groupFailures(
  servers: readonly Witness[],
  given: readonly ExpectedGroup[] = [],
): GroupHealth[] {
  const lists = servers.flatMap(({ registered }) => registered ?? [])
  // Without a name server, nothing is known of any broker.
  if (lists.length === 0) return []
  const expected = new Map(lists.flatMap((list) => [...list.keys()].map((name) => [name, 1])))
  for (const { brokerName, count } of [...given, ...servers.flatMap((one) => one.expected)]) {
    expected.set(brokerName, Math.max(count, expected.get(brokerName) ?? 0))
  }
  // A restored broker may wait for others of which no name server has heard.
  for (const name of servers.flatMap(({ awaitedBrokers = [] }) => awaitedBrokers)) {
    expected.getOrInsert(name, 1)
  }
  const readOnly = new Set(servers.flatMap(({ readOnlyBrokers }) => readOnlyBrokers))
  return [...expected].flatMap(([brokerName, count]) => {
    const views = lists.flatMap((list) => list.get(brokerName)?.brokerAddrs ?? [])
    const checks = memberFailures(views, count)
    checks.push(...shardFailures(brokerName, servers, expected))
    if (readOnly.has(brokerName)) {
      const text = 'has no write permission in the routes of a name server'
      checks.push(failing('permission', 'NO_WRITE_PERMISSION', text))
    }
    return checks.length === 0 ? [] : [{ brokerName, checks }]
  })
}

/**
 * A slave replicates one shard, but every topic has queues on all of them.
 * @param counts the expected members of each group
 */
function shardFailures(
  name: string,
  servers: readonly Witness[],
  counts: ReadonlyMap<string, number>,
): HealthCheck[] {
  const hasSlave = (brokerName: string) =>
    counts.get(brokerName)! > 1 ||
    servers.some(({ registered }) => (registered?.get(brokerName)?.brokerAddrs.size ?? 0) > 1)
  // A broker expects itself and the other shards of its command.
  const shards = servers.find(({ brokerName }) => brokerName === name)?.expected ?? []
  const replicated = shards.find(({ brokerName }) => hasSlave(brokerName))
  if (replicated === undefined || hasSlave(name)) return []
  const text = `has no slave, unlike shard ${replicated.brokerName}: its messages have no replica`
  return [failing('brokers', 'SHARD_NOT_REPLICATED', text)]
}

/** @param views the members at each name server that has some */
function memberFailures(
  views: readonly ReadonlyMap<number, string>[],
  expectedCount: number,
): HealthCheck[] {
  const count = Math.max(0, ...views.map(({ size }) => size))
  if (count === 0) return [failing('brokers', 'BROKER_MISSING', 'is missing')]
  const checks: HealthCheck[] = []
  if (!views.some((members) => members.has(MASTER_ID))) {
    checks.push(failing('master', 'NO_MASTER', 'has no master'))
  }
  if (count < expectedCount) {
    const text = `has only ${count} of ${expectedCount} replicas registered`
    checks.push(degraded('brokers', 'BROKER_MISSING', text))
  }
  return checks
}
