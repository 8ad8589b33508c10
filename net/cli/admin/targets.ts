/** The options `-b` and `-c`, with which most subcommands choose brokers. */

import type { AdminClient, BrokerTarget } from '../../client/admin/index.ts'
import type { Reach } from '../../client/admin/missing-brokers.ts'
import { NotFoundError } from './not-found-error.ts'
import { withoutFailures } from './reported.ts'
import { type AdminContext, optional } from './subcommand.ts'
import { BROKER_ADDRESS, CLUSTER } from './value-kinds.ts'

/** For {@link Subcommand.options}. */
export const TARGET_OPTIONS = {
  broker: optional('b', 'brokerAddr', 'only this broker', BROKER_ADDRESS),
  cluster: optional('c', 'clusterName', 'all brokers of this cluster', CLUSTER),
} as const

/** For `oneOf` or `someOf` of a subcommand. */
export const TARGET_NAMES = [['broker', 'cluster']] as const

/** The values of {@link TARGET_OPTIONS}. */
export interface Target {
  readonly broker: string | undefined
  readonly cluster: string | undefined
}

/**
 * The brokers that the options choose. Reports those that are missing.
 * @param which whether a cluster means its masters only
 * @param reach those that must not be missing
 */
export async function targetsOf(
  admin: AdminClient,
  { broker, cluster }: Target,
  { report }: AdminContext,
  which: 'masters' | 'all',
  reach: Reach = 'tables',
): Promise<readonly BrokerTarget[]> {
  if (broker !== undefined) return [broker]
  const missing = await admin.brokers.missing(reach, cluster)
  if (missing !== undefined) report(missing)
  const brokers = await (cluster === undefined
    ? admin.brokers.list()
    : admin.brokers.inCluster(cluster))
  return which === 'all' ? brokers : brokers.filter(({ brokerId }) => brokerId === 0)
}

export function addressOf(broker: BrokerTarget): string {
  return typeof broker === 'string' ? broker : broker.address
}

/** Changes one broker after the other. Returns the addresses of those that did not refuse. */
export async function changeEach(
  brokers: readonly BrokerTarget[],
  { report }: AdminContext,
  change: (broker: BrokerTarget) => Promise<void>,
): Promise<readonly string[]> {
  const changed: string[] = []
  for (const broker of brokers) {
    try {
      await change(broker)
      changed.push(addressOf(broker))
    } catch (error) {
      report(error)
    }
  }
  return changed
}

/** Changes each broker that the options choose; replicas too, as `mqadmin` does. */
export async function changeAll(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  change: (broker: BrokerTarget) => Promise<void>,
): Promise<readonly string[]> {
  return changeEach(await targetsOf(admin, target, context, 'all'), context, change)
}

/**
 * Reads a table from each master that the options choose, and warns of the entries that differ.
 * @param describe the name of an entry, and lines that are the same for equal ones, in any order
 */
export async function comparedTables<T>(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  read: (broker: BrokerTarget) => Promise<readonly (T | undefined)[]>,
  describe: (entry: T) => readonly [name: string, lines: readonly string[]],
): Promise<readonly { readonly broker: string; readonly entries: readonly T[] }[]> {
  const masters = await targetsOf(admin, target, context, 'masters')
  const tableOf = async (master: BrokerTarget) => {
    const entries = (await read(master)).filter((entry) => entry !== undefined)
    return { broker: addressOf(master), entries, described: new Map(entries.map(describe)) }
  }
  // The failure of the only master leaves nothing to show, not an empty table.
  const tables = await (masters.length === 1
    ? Promise.all(masters.map(tableOf))
    : withoutFailures(masters, context, tableOf))
  for (const name of new Set(tables.flatMap(({ described }) => [...described.keys()]))) {
    const variants = new Map<string | undefined, string[]>()
    for (const { broker, described } of tables) {
      const text = described.get(name)?.toSorted().join('\n')
      variants.getOrInsert(text, []).push(broker)
    }
    if (variants.size === 1) continue
    const places = [...variants].map(([text, brokers]) => {
      return `${text === undefined ? 'missing' : 'one version'} on ${brokers.join(', ')}`
    })
    context.warn(`brokers disagree on ${name}: ${places.join('; ')}`)
  }
  return tables
}

/** Calls `find` for each name, one after the other, and reports those that it does not find. */
export async function found<R>(
  names: readonly string[],
  { report }: AdminContext,
  find: (name: string) => Promise<R | undefined>,
): Promise<readonly R[]> {
  const results: R[] = []
  for (const name of names) {
    const result = await find(name)
    if (result === undefined) report(new NotFoundError(`the broker has nothing named ${name}`))
    else results.push(result)
  }
  return results
}
