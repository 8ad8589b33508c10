import type { AdminClient, BrokerTarget, ReceivedMessage } from '../../client/admin/index.ts'
import { ClientError } from '../../client/admin/index.ts'
import { hasWantedTag } from '../../client/admin/message-consumers.ts'
import { FilterError } from '../../filter/filter-error.ts'
import { SqlFilter } from '../../filter/sql-filter.ts'
import { EXPRESSION_TYPE_SQL92 } from '../../protocol/heartbeat.ts'

/**
 * The expression by which the connected consumers of a group exclude a message. Undefined when
 * they want it, and when that is unknown: brokers tell only the filters of connected groups.
 * @param master that of the message, since another one may hang. Without it, all are asked
 */
export async function excludingFilter(
  admin: AdminClient,
  group: string,
  message: ReceivedMessage,
  master: BrokerTarget | undefined,
): Promise<string | undefined> {
  try {
    const connection = await admin.groups.connections(group, master)
    const subscription = connection?.subscriptionTable.get(message.queue.topic)
    if (subscription === undefined) return undefined
    const { expressionType, subString } = subscription
    const isWanted =
      expressionType === EXPRESSION_TYPE_SQL92
        ? matchesSql(subString, message)
        : hasWantedTag(subscription, message)
    return isWanted ? undefined : subString
  } catch (error) {
    // The rest of the timeline does not depend on it.
    if (error instanceof ClientError || error instanceof FilterError) return undefined
    throw error
  }
}

function matchesSql(expression: string, { properties }: ReceivedMessage): boolean {
  const filter = new SqlFilter(expression)
  return filter.matches((index) => properties.get(filter.propertyNames[index]!) ?? null)
}
