/** The filter of a member whose group has another, newer subscription to the same topic. */

import { type MessageFilter, TagsFilter } from '../../../workers/store/store.ts'
import { EXPRESSION_TYPE_SQL92, type SubscriptionData } from '../../protocol/heartbeat.ts'
import { BrokerError } from '../base/broker-error.ts'
import { isTagType, propertyFilter, tagCodesOf, tagsIn, wantsAll } from './filter-expression.ts'

/**
 * Matches the messages of either subscription; undefined matches all. One that is invalid does not
 * count, so that it does not stop the other member.
 * @throws {BrokerError} SUBSCRIPTION_PARSE_FAILED when both are invalid
 */
export function eitherFilter(
  own: SubscriptionData,
  newest: SubscriptionData,
): MessageFilter | undefined {
  const both = [own, newest]
  if (both.some(wantsAll)) return undefined
  if (both.every(({ expressionType }) => isTagType(expressionType))) {
    return new TagsFilter(both.flatMap(tagCodesOf))
  }
  const results = both.map(tryToCompile)
  const filters = results.filter((one): one is MessageFilter => !(one instanceof BrokerError))
  if (filters.length === 0) throw results[0] as BrokerError
  return {
    matchesTagsCode: () => true,
    matchesRecord: (bytes, start, end) =>
      filters.some((filter) => filter.matchesRecord!(bytes, start, end)),
  }
}

function tryToCompile({
  expressionType,
  subString,
}: SubscriptionData): MessageFilter | BrokerError {
  try {
    if (!isTagType(expressionType)) return propertyFilter(expressionType, subString)
    const tags = tagsIn(subString).map((tag) => `'${tag.replaceAll("'", "''")}'`)
    return propertyFilter(EXPRESSION_TYPE_SQL92, `TAGS IN (${tags.join()})`)
  } catch (error) {
    if (error instanceof BrokerError) return error
    throw error
  }
}
