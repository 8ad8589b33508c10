/** Steps that the tests of consumers that pop share. */
import type { AdminClient } from '../../net/client/admin/index.ts'
import type { ReceivedMessage, ReceiveOptions, SimpleConsumer } from '../../net/client/index.ts'

const RECEIVE_MS_MAX = 150_000

export function createTopic(
  admin: AdminClient,
  broker: string,
  topicName: string,
  queueCount: number,
): Promise<void> {
  const queues = { readQueueNums: queueCount, writeQueueNums: queueCount, perm: 6, order: false }
  const flags = { topicFilterType: 'SINGLE_TAG', topicSysFlag: 0 } as const
  return admin.topics.save(broker, { topicName, ...queues, ...flags })
}

/** Receives exactly `count` messages, and acknowledges none. */
export async function receiveCount(
  consumer: SimpleConsumer,
  count: number,
  options: ReceiveOptions = {},
): Promise<ReceivedMessage[]> {
  const deadlineMs = performance.now() + RECEIVE_MS_MAX
  const messages: ReceivedMessage[] = []
  while (messages.length < count) {
    if (performance.now() > deadlineMs) throw new Error(`${messages.length} of ${count} messages`)
    const countMax = Math.min(32, count - messages.length)
    messages.push(...(await consumer.receive({ ...options, countMax })))
  }
  return messages
}

export function bodiesOf(messages: readonly ReceivedMessage[]): string[] {
  return messages.map(({ body }) => body.toString())
}

/** `count` different texts. */
export function texts(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${name} ${index} 订单`)
}
