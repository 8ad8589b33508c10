import { checkedQueue } from '../instance/arguments.ts'
import { listOf } from '../instance/option-merge.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { isRetryTopic } from '../message/resource-name.ts'
import { allocateAveragely } from './averagely.ts'
import type { AllocateStrategy } from './strategy.ts'

/**
 * Gives this member exactly `queues`: the configuration of the members must cover all queues once.
 * The group's retry queues are divided evenly. RocketMQ: `AllocateMessageQueueByConfig`, with which
 * no member consumes the retry queues.
 */
export function allocateByConfig(queues: readonly MessageQueue[]): AllocateStrategy {
  const listed = new Set(listOf('queues', queues).map(checkedQueue).map(queueKey))
  return {
    name: 'CONFIG',
    allocate: (division) => {
      const [first] = division.queues
      if (first !== undefined && isRetryTopic(first.topic)) {
        return allocateAveragely.allocate(division)
      }
      return division.queues.filter((queue) => listed.has(queueKey(queue)))
    },
  }
}
