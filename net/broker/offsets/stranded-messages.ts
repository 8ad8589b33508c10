/** Warns of unconsumed messages in queues beyond their topic's `readQueueNums`. */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { Capability } from '../base/capability.ts'
import { unreadQueueIdsOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { OFFSET_UNKNOWN } from './consumer-offsets.ts'
import type { GroupTopics } from './group-topics.ts'

const NAMED_GROUPS_MAX = 5

export interface StrandedMessagesParts {
  readonly store: Pick<Store, 'maxQueueOffset' | 'reads' | 'usedQueueIds'>
  readonly topics: Pick<TopicConfigs, 'find' | 'isSystem'>
  readonly groupTopics: Pick<GroupTopics, 'groupsOf' | 'neededOffset'>
  readonly logger: Logger
}

/** A capability of the master. It also sees the changes that come from other shards. */
export function strandedWarnings(parts: StrandedMessagesParts): Capability {
  return {
    onTopicChange(topic, isDeleted) {
      if (isDeleted || !isShrunk(parts, topic)) return
      const warning = describeStranded(parts, topic)
      if (warning !== undefined) parts.logger.warn(warning)
    },
  }
}

function isShrunk({ topics }: StrandedMessagesParts, name: string): boolean {
  const topic = topics.find(name)
  return topic !== undefined && topic.config.readQueueNums < topic.formerReadQueueNums
}

/** The warning for a topic; undefined when its consumers can read all that they still need. */
export function describeStranded(parts: StrandedMessagesParts, name: string): string | undefined {
  const topic = parts.topics.find(name)
  if (topic === undefined) return undefined
  try {
    const queueIds = unreadQueueIdsOf(parts.store, topic)
    const lastId = queueIds.findLast((queueId) => countsOf(parts, name, [queueId]).length > 0)
    if (lastId === undefined) return undefined
    const counts = countsOf(parts, name, queueIds)
    const named = counts.slice(0, NAMED_GROUPS_MAX)
    const rest = counts.length > named.length ? ` and ${counts.length - named.length} more` : ''
    return (
      `topic ${name} has unconsumed messages that no consumer can read with ` +
      `readQueueNums=${topic.config.readQueueNums}: ${named.join(', ')}${rest}. ` +
      `Set readQueueNums to ${lastId + 1} until they are consumed`
    )
  } catch (error) {
    // The change has taken effect, and must not look as if it had failed.
    return `cannot count the messages in removed queues of topic ${name}: ${describeError(error)}`
  }
}

/** Such as `16 for group billing`, the largest number first. */
function countsOf(
  { groupTopics, store }: StrandedMessagesParts,
  topic: string,
  queueIds: readonly number[],
): string[] {
  const countFrom = (offsetOf: (queueId: number) => number): number =>
    queueIds.reduce((sum, queueId) => {
      const offset = offsetOf(queueId)
      if (offset === OFFSET_UNKNOWN) return sum
      const first = Math.max(offset, store.reads.recentMinOffsetSync(topic, queueId))
      return sum + Math.max(0, store.maxQueueOffset(topic, queueId) - first)
    }, 0)
  const groups = groupTopics.groupsOf(topic)
  const counts = groups.map((group) => ({
    whose: `for group ${group}`,
    count: countFrom((queueId) => groupTopics.neededOffset(group, topic, queueId)),
  }))
  if (groups.length === 0) counts.push({ whose: 'in all', count: countFrom(() => 0) })
  return counts
    .filter(({ count }) => count > 0)
    .sort((left, right) => right.count - left.count)
    .map(({ count, whose }) => `${count} ${whose}`)
}
