import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { SubscriptionGroups } from './subscription-groups.ts'

/**
 * Whether `%RETRY%group_topic` may also be the retry topic of another group. `%RETRY%a_b_c` fits
 * group `a` with topic `b_c`, group `a_b` with topic `c`, and a group `a_b_c` that pulls.
 */
export function isSharedRetryName(
  tables: {
    readonly groups: Pick<SubscriptionGroups, 'get'>
    readonly topics: Pick<TopicConfigs, 'find'>
  },
  group: string,
  topic: string,
): boolean {
  const { groups, topics } = tables
  const name = `${group}_${topic}`
  for (let at = name.indexOf('_'); at !== -1; at = name.indexOf('_', at + 1)) {
    if (at === group.length || groups.get(name.slice(0, at)) === undefined) continue
    if (topics.find(name.slice(at + 1)) !== undefined) return true
  }
  return groups.get(name) !== undefined
}
