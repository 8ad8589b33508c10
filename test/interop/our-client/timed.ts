import { expect, onTestFinished, test } from 'vitest'
import { type Message, Producer } from '../../../net/client/index.ts'
import type { Suite } from '../suite.ts'

const ILLEGAL_OPERATION = 604
const NO_PERMISSION = 16

export function testDeliveryTimes(suite: Suite): void {
  test('reach a Java consumer at their time, unless they are recalled', async () => {
    await suite.createTopic('Ours', 1)
    const consumer = await suite.startConsumer({ topic: 'Ours', group: 'G-ours' })
    await using producer = await startProducer(suite)
    const send = (message: Omit<Message, 'topic'>) => producer.send({ topic: 'Ours', ...message })
    const deliverAt = new Date(Date.now() + 5_000)
    const recalled = await send({ body: 'recalled', deliverAt })
    await send({ body: 'a time', deliverAt })
    const delayed = await send({ body: 'a delay', delayMs: 1_000 })
    await expect(producer.recall('Ours', recalled.recallHandle!)).resolves.toBe(recalled.messageId)
    const received = await suite.finishConsumer(consumer, 2)
    expect(received.map(({ body }) => body)).toEqual(['a delay', 'a time'])
    expect(received[1]?.startMs).toBeGreaterThanOrEqual(deliverAt.getTime())
    await expect(producer.recall('Ours', delayed.recallHandle!)).rejects.toMatchObject({
      code: 'CLIENT_RECALL_TOO_LATE',
      responseCode: ILLEGAL_OPERATION,
    })
  })
}

/** For Apache RocketMQ's broker, which refuses recalls by default. */
export function testRefusedRecall(suite: Suite): void {
  test('refuses to recall, and our client names the setting', async () => {
    const change = ['-b', suite.cluster.broker, '-k', 'recallMessageEnable', '-v']
    await suite.admin('updateBrokerConfig', ...change, 'false')
    onTestFinished(async () => {
      await suite.admin('updateBrokerConfig', ...change, 'true')
    })
    await suite.createTopic('Kept', 1)
    await using producer = await startProducer(suite)
    const { recallHandle } = await producer.send({ topic: 'Kept', body: 'x', delayMs: 3_600_000 })
    await expect(producer.recall('Kept', recallHandle!)).rejects.toMatchObject({
      code: 'CLIENT_REQUEST_REFUSED',
      responseCode: NO_PERMISSION,
      message: expect.stringContaining('recallMessageEnable'),
    })
  })
}

function startProducer(suite: Suite): Promise<Producer> {
  return Producer.start({ nameServers: [suite.cluster.nameServer], group: 'P-ours' })
}
