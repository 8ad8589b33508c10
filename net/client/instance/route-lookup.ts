import type { MessageQueue } from '../message/message-queue.ts'
import type { ClientInstance } from './client-instance.ts'

/**
 * The queues that `lookUp` finds for a topic, at least one.
 * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND` with `message`, and as `lookUp`
 */
export async function findQueues(
  instance: ClientInstance,
  message: string,
  lookUp: () => Promise<readonly MessageQueue[] | undefined>,
): Promise<readonly MessageQueue[]> {
  let queues = await lookUp()
  if (queues?.length) return queues
  const error = await instance.topicNotFound(message)
  // There is a broker now, but it may have registered after the look-up.
  if (error.cause === undefined) queues = await lookUp()
  if (queues?.length) return queues
  throw error
}
