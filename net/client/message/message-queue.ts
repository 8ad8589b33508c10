export { compareQueues, compareText } from '../../protocol/message-queue.ts'

/** Queue of a topic on a broker. */
export interface MessageQueue {
  /** Name of the topic. */
  readonly topic: string
  /** Name of the broker. */
  readonly brokerName: string
  /** Number of the queue on that broker, from 0. */
  readonly queueId: number
  /** Only in the messages of a consumer with a `parentTopic`: each lite topic is a queue. */
  readonly liteTopic?: string | undefined
}

/** Text that is equal for equal queues only. */
export function queueKey(queue: MessageQueue): string {
  // The first and the last part hold no slash, so the three can be told apart.
  return `${queue.topic}/${queue.brokerName}/${queue.liteTopic ?? queue.queueId}`
}
