/** Checks the arguments of public calls. Every function throws `CLIENT_OPTION_INVALID`. */

import type { MessageQueue } from '../message/message-queue.ts'
import { entriesOf, numberOf, textOf } from './given-values.ts'
import { INT32_MAX, invalidOption, requireInteger, TIMEOUT_MS_MAX } from './option-merge.ts'

export function checkedText(name: string, value: unknown): string {
  if (typeof value === 'string') return value
  throw invalidOption(name, value, 'text')
}

/** An integer in `min..max`. Programs also pass one as text, for example from a command line. */
export function checkedInteger(name: string, value: unknown, min: number, max?: number): number {
  const number = numberOf(value)
  requireInteger({ [name]: number }, name, min, max)
  return number as number
}

/** Reads a `Map`, a record or a list of pairs whose values are text, numbers or booleans. */
export function checkedTexts(name: string, value: unknown): Map<string, string> {
  const entries = entriesOf(Array.isArray(value) ? value.values() : value)
  if (entries === undefined) throw invalidOption(name, value, 'a record or a Map')
  return new Map(
    entries.map(([key, text]) => [checkedText(name, key), checkedText(key, textOf(text))]),
  )
}

export function checkedQueue(queue: MessageQueue): MessageQueue {
  const queueId = checkedQueueId(queue)
  checkedText('brokerName', queue.brokerName)
  return queueId === queue.queueId ? queue : { ...queue, queueId }
}

/** Brokers read a negative queue id as any queue in a send, and as all queues in a reset. */
export function checkedQueueId(queue: Pick<MessageQueue, 'queueId' | 'topic'>): number {
  if (typeof queue !== 'object' || queue === null) throw invalidOption('queue', queue, 'a queue')
  checkedText('topic', queue.topic)
  return checkedInteger('queueId', queue.queueId, 0, INT32_MAX)
}

/** The timeout of one call, as whole milliseconds that a timer supports. */
export function checkedTimeoutMs(timeoutMs: unknown): number {
  if (typeof timeoutMs !== 'number' || Number.isNaN(timeoutMs)) {
    throw invalidOption('timeoutMs', timeoutMs)
  }
  return Math.min(Math.max(0, Math.ceil(timeoutMs)), TIMEOUT_MS_MAX)
}
