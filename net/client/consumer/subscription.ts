/** Subscriptions and their filters. RocketMQ: `FilterAPI`, `PullAPIWrapper.processPullResult`. */

import { javaHash } from '../../../engine/format/java-hash.ts'
import { FilterError } from '../../filter/filter-error.ts'
import { SqlFilter } from '../../filter/sql-filter.ts'
import {
  EXPRESSION_TYPE_SQL92,
  EXPRESSION_TYPE_TAG,
  type SubscriptionData,
} from '../../protocol/heartbeat.ts'
import { describeGiven, isText } from '../instance/given-values.ts'
import { ClientError } from '../message/client-error.ts'
import { checkTopic } from '../message/resource-name.ts'

/**
 * Selects messages of a topic: all (`'*'`), those with one of several tags (`'a || b'`), or those
 * whose properties meet a condition in RocketMQ's SQL92, such as `{ sql: "region = 'north' AND
 * amount BETWEEN 3 AND 5" }`. The broker filters; Java's needs `enablePropertyFilter=true` for
 * SQL92.
 *
 * Properties are text. Compared with a number, they are read as a number of the same kind: `amount
 * > 3` matches only 32-bit integers, `amount > 3.5` any number. A message without the property, or
 * with one that is not such a number, does not match.
 */
export type Filter = string | { readonly sql: string }

const ALL = '*'
const TAG_SEPARATOR = '||'

/**
 * Makes the subscription for heartbeats. `version` must grow with every change.
 * @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`
 */
export function subscriptionOf(
  topic: string,
  filter: Filter | undefined = ALL,
  version: number,
): SubscriptionData {
  checkTopic(topic, 'CLIENT_SUBSCRIPTION_INVALID')
  const base = { classFilterMode: false, subVersion: version, topic }
  if (!isText(typeof filter === 'string' ? filter : filter?.sql)) {
    throw invalid(topic, `its filter is ${describeGiven(filter)}, not text or { sql }`)
  }
  if (typeof filter !== 'string') {
    checkCondition(topic, filter.sql)
    const expressionType = EXPRESSION_TYPE_SQL92
    return { ...base, codeSet: [], expressionType, subString: filter.sql, tagsSet: [] }
  }
  const tags = tagsIn(topic, filter)
  return {
    ...base,
    codeSet: tags.map((tag) => javaHash(tag)),
    expressionType: EXPRESSION_TYPE_TAG,
    subString: tags.length === 0 ? ALL : filter,
    tagsSet: tags,
  }
}

/**
 * Whether the subscription includes these tags. Brokers compare only hash codes, so they may send
 * messages with another tag.
 */
export function wants(subscription: SubscriptionData, tags: string | undefined): boolean {
  const { tagsSet } = subscription
  return tagsSet.length === 0 || (tags !== undefined && tagsSet.includes(tags))
}

export function hasSameFilter(one: SubscriptionData, other: SubscriptionData): boolean {
  return one.subString === other.subString && one.expressionType === other.expressionType
}

function tagsIn(topic: string, expression: string): string[] {
  if (expression === '' || expression === ALL) return []
  const tags = expression
    .split(TAG_SEPARATOR)
    .map((tag) => tag.trim())
    .filter((tag) => tag !== '')
  if (tags.length === 0) throw invalid(topic, `"${expression}" names no tag`)
  return [...new Set(tags)]
}

/** Checks an SQL92 condition. Brokers do so too, but silently ignore text after its end. */
function checkCondition(topic: string, sql: string): void {
  try {
    const { ignoredColumn } = new SqlFilter(sql)
    if (ignoredColumn === undefined) return
    throw invalid(topic, `its condition ends before column ${ignoredColumn}`)
  } catch (error) {
    if (!(error instanceof FilterError)) throw error
    throw invalid(topic, `in its condition ${error.message}`)
  }
}

function invalid(topic: string, why: string): ClientError {
  return new ClientError('CLIENT_SUBSCRIPTION_INVALID', `subscription to ${topic}: ${why}`)
}
