/** What the brokers know about the messages that a group wants, and those that it has skipped. */
import { groupHistory } from '../../client/admin/group-history.ts'
import { ClientError, type ReceivedMessage } from '../../client/admin/index.ts'
import { hasWantedTag } from '../../client/admin/message-consumers.ts'
import { FilterError } from '../../filter/filter-error.ts'
import { SqlFilter } from '../../filter/sql-filter.ts'
import { ConflictKind } from '../../protocol/group-conflicts.ts'
import type { GroupHistory } from '../../protocol/group-history.ts'
import { EXPRESSION_TYPE_SQL92, type SubscriptionData } from '../../protocol/heartbeat.ts'
import type { Workspace } from '../workspace.ts'

export interface GroupFilter {
  readonly expression: string
  /** False for the filter of the last consumer that has left. */
  readonly isConnected: boolean
  readonly takesAll: boolean
  readonly wants: (message: ReceivedMessage) => boolean
}

/** Each part is undefined when it is unknown. */
export interface GroupKnowledge {
  readonly filter?: GroupFilter | undefined
  readonly history?: GroupHistory | undefined
}

/** Asks only the broker of the messages, since another one may hang. */
export async function knowledgeOf(
  { admin, watch }: Pick<Workspace, 'admin' | 'watch'>,
  group: string,
  { brokerName, topic }: { readonly brokerName: string; readonly topic: string },
): Promise<GroupKnowledge> {
  const master = watch.brokerOf(brokerName)
  if (master === undefined) return {}
  const [connection, history] = await Promise.all([
    admin.groups.connections(group, master).catch(asUnknown),
    groupHistory(admin, master, { group, topic }).catch(asUnknown),
  ])
  const present = connection?.subscriptionTable.get(topic)
  const subscription = present ?? history?.lastSubscription
  // Brokers tell one filter of a group, and another member may get the message.
  const hasSeveral = watch.known.all
    .flatMap(({ groupConflicts }) => groupConflicts)
    .some((conflict) => conflict.group === group && conflict.kind === ConflictKind.SUBSCRIPTIONS)
  if (subscription === undefined || hasSeveral) return { history }
  return { history, filter: filterOf(subscription, present !== undefined) }
}

/** Java's brokers have no history, and a user may lack the permission for a group. */
function asUnknown(error: unknown): undefined {
  if (error instanceof ClientError || error instanceof FilterError) return undefined
  throw error
}

function filterOf(subscription: SubscriptionData, isConnected: boolean): GroupFilter | undefined {
  const { expressionType, subString: expression, tagsSet } = subscription
  if (expressionType !== EXPRESSION_TYPE_SQL92) {
    const takesAll = tagsSet.length === 0 || tagsSet.includes('*')
    return { expression, isConnected, takesAll, wants: (one) => hasWantedTag(subscription, one) }
  }
  try {
    const sql = new SqlFilter(expression)
    const wants = ({ properties }: ReceivedMessage): boolean =>
      sql.matches((index) => properties.get(sql.propertyNames[index]!) ?? null)
    return { expression, isConnected, takesAll: false, wants }
  } catch (error) {
    return asUnknown(error)
  }
}
