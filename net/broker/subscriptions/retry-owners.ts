/**
 * Whose messages a retry topic holds. Its name alone does not tell: `%RETRY%a_b_c` fits group `a`
 * that pops topic `b_c`, group `a_b` that pops topic `c`, and a group `a_b_c` that pulls.
 *
 * The tables do. A group has an offset in its POP retry topic from the moment it is created.
 */
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { RetryOwner } from '../base/permissions.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { RETRY_TOPIC_LENGTH_MAX } from '../topics/topic-validator.ts'
import type { SubscriptionGroups } from './subscription-groups.ts'

export interface RetryTables {
  readonly groups: Pick<SubscriptionGroups, 'get'>
  readonly topics: Pick<TopicConfigs, 'find'>
  readonly offsets: { queuesOf(group: string, topic: string): ReadonlyMap<number, number> }
}

/** All groups whose retries may be in a topic. At least the group that has its whole name. */
export function retryOwnersOf(tables: RetryTables, storedTopic: string): RetryOwner[] {
  const name = storedTopic.slice(RETRY_PREFIX.length)
  const [group = '', topic, ...more] = name.split('+')
  if (topic !== undefined && more.length === 0) return [{ group, topic }]
  const isPulled = tables.groups.get(name) !== undefined
  const popping = splitsOf(name).filter((split) => {
    // A slave gets a new topic before its offsets.
    return hasOffset(tables, split.group, storedTopic) || (!isPulled && exists(tables, split))
  })
  return isPulled || popping.length === 0 ? [{ group: name }, ...popping] : popping
}

/** Whether `%RETRY%group_topic` is, or may become, the retry topic of another group too. */
export function isSharedRetryName(tables: RetryTables, group: string, topic: string): boolean {
  const name = `${group}_${topic}`
  const isOther = (split: Required<RetryOwner>): boolean => {
    if (split.group === group) return false
    return exists(tables, split) || hasOffset(tables, split.group, RETRY_PREFIX + name)
  }
  return tables.groups.get(name) !== undefined || splitsOf(name).some(isOther)
}

export function hasOffset({ offsets }: RetryTables, group: string, storedTopic: string): boolean {
  return offsets.queuesOf(group, storedTopic).size > 0
}

function exists({ groups, topics }: RetryTables, { group, topic }: Required<RetryOwner>): boolean {
  return groups.get(group) !== undefined && topics.find(topic) !== undefined
}

function splitsOf(name: string): Required<RetryOwner>[] {
  const splits: Required<RetryOwner>[] = []
  // No topic has a longer name, and a request may name anything.
  if (name.length > RETRY_TOPIC_LENGTH_MAX) return splits
  for (let at = name.indexOf('_'); at !== -1; at = name.indexOf('_', at + 1)) {
    splits.push({ group: name.slice(0, at), topic: name.slice(at + 1) })
  }
  return splits
}
