import { expect, test } from 'vitest'
import { TestTransactionProducer } from './conformance/transaction-producer.ts'
import { describeWithJava } from './lane.ts'
import { Suite } from './suite.ts'

/** Short intervals, so that the broker checks open transactions within seconds. */
const SETTINGS = {
  transactionTimeOut: '1000',
  transactionCheckInterval: '1000',
  transactionCheckMax: '3',
}
const WAIT = { timeout: 60_000, interval: 100 }
/** Longer than the time in which the broker makes all checks of a message. */
const STOPPED_MS = 5_000

describeWithJava('a Java producer of transactional messages', () => {
  const suite = new Suite('agena', SETTINGS)

  function startProducer(group: string): Promise<TestTransactionProducer> {
    const { nameServer } = suite.cluster
    return TestTransactionProducer.start(suite.toolbox, { nameServer, group })
  }

  async function consume(topic: string, count: number) {
    const received = await suite.consume({ topic, group: `G-${topic}` }, count)
    return received.toSorted((left, right) => left.body.localeCompare(right.body))
  }

  test('ends transactions after the send or after a check', async () => {
    const topic = 'Decided'
    const producer = await startProducer('P-decided')
    const sent = await producer.send(topic, {
      committed: { local: 'COMMIT_MESSAGE' },
      'rolled back': { local: 'ROLLBACK_MESSAGE' },
      'committed later': { local: 'UNKNOW', checked: 'COMMIT_MESSAGE' },
      'rolled back later': { local: 'UNKNOW', checked: 'ROLLBACK_MESSAGE' },
    })
    const checks = async () => (await producer.checks()).toSorted()
    await expect.poll(checks, WAIT).toEqual(['committed later', 'rolled back later'])
    const received = await consume(topic, 2)
    expect(received.map(({ body }) => body)).toEqual(['committed', 'committed later'])
    expect(received[0]!.transactionId).toBe(sent[0]!.transactionId)
    await producer.stop()
  })

  test('ends transactions of another producer of its group that has stopped', async () => {
    const topic = 'Orphan'
    const first = await startProducer('P-orphan')
    await first.send(topic, { orphan: { local: 'UNKNOW', checked: 'COMMIT_MESSAGE' } })
    await first.stop()
    await new Promise((resolve) => setTimeout(resolve, STOPPED_MS))
    const second = await startProducer('P-orphan')
    // A producer joins its group with the first heartbeat, for which it needs a topic.
    await second.send(topic, { next: { local: 'ROLLBACK_MESSAGE' } })
    expect((await consume(topic, 1)).map(({ body }) => body)).toEqual(['orphan'])
    await second.stop()
  })

  test('delays checks with CHECK_IMMUNITY_TIME_IN_SECONDS', async () => {
    const topic = 'Slow'
    const producer = await startProducer('P-slow')
    const immunity = { holdMs: '4000', CHECK_IMMUNITY_TIME_IN_SECONDS: '30' }
    await producer.send(topic, { slow: { local: 'COMMIT_MESSAGE', ...immunity } })
    expect((await consume(topic, 1)).map(({ body }) => body)).toEqual(['slow'])
    expect(await producer.checks()).toEqual([])
    await producer.stop()
  })
})
