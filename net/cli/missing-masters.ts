import process from 'node:process'
import type { AdminClient } from '../client/admin/admin-client.ts'
import type { ClusterBroker } from '../client/admin/cluster-brokers.ts'
import { ClientError } from '../client/message/client-error.ts'
import { EXIT_FAILURE } from './exit-codes.ts'
import { reportFailure } from './failure.ts'
import { printNote } from './terminal.ts'

/** Selects among clusters that share their name servers. Without both, it selects all. */
export interface ClusterScope {
  readonly cluster?: string | undefined
  /** Selects the clusters that have it; all, if none has. */
  readonly topic?: string | undefined
}

/** The masters that a command has to ask. Reports missing ones, as {@link reportMissingMasters}. */
export async function mastersIn(
  admin: AdminClient,
  scope: ClusterScope,
): Promise<readonly ClusterBroker[]> {
  const clusters = await reportMissingMasters(admin, scope)
  return (await admin.masters()).filter(
    ({ clusterName }) => clusters?.includes(clusterName) ?? true,
  )
}

/**
 * Names the masters that are not registered. The command goes on without them, but fails.
 * @returns the selected clusters; undefined for all
 */
export async function reportMissingMasters(
  admin: AdminClient,
  scope: ClusterScope,
): Promise<readonly string[] | undefined> {
  const clusters = await clustersOf(admin, scope)
  const missing = await admin.brokers.missing('masters', clusters)
  if (missing !== undefined) {
    reportIncomplete(missing)
  } else if (clusters !== undefined && scope.cluster === undefined) {
    // A route does not show whether a missing broker of another cluster has the topic too.
    await warnOfMissingMasters(admin)
  }
  return clusters
}

/** The command goes on without a master, and fails in the end. */
export function reportIncomplete(error: unknown): void {
  reportFailure(error)
  process.exitCode = EXIT_FAILURE
}

export function isIncomplete(): boolean {
  return process.exitCode === EXIT_FAILURE
}

async function clustersOf(
  admin: AdminClient,
  { cluster, topic }: ClusterScope,
): Promise<readonly string[] | undefined> {
  if (cluster !== undefined)
    return (await admin.brokers.inCluster(cluster)).map(({ clusterName }) => clusterName)
  if (topic === undefined) return undefined
  try {
    return (await admin.topics.route(topic)).brokerDatas.map((data) => data.cluster)
  } catch (error) {
    if (error instanceof ClientError && error.code === 'CLIENT_TOPIC_NOT_FOUND') return undefined
    throw error
  }
}

/** Only warns: a missing master need not have the topic or group whose figures are shown. */
export async function warnOfMissingMasters(admin: AdminClient): Promise<void> {
  const missing = await admin.brokers.missing('masters')
  if (missing !== undefined) printNote(`warning: ${missing.message}`)
}
