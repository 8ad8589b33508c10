/** What an operator does about a blocked consumer, with Java's client and tools. */
import { expect, test } from 'vitest'
import { callAgena } from '../helpers/called-agena.ts'
import { consumerSettings, GrpcClient } from '../net/grpc/grpc-client.ts'
import { describeAgenaAlone } from './lane.ts'
import { CONSUME_TIMEOUT_MS, numbered, Suite } from './suite.ts'

/** More than Java's consumer holds of a queue, so that it stops pulling. */
const BACKLOG_COUNT = 1100

describeAgenaAlone('a blocked consumer', () => {
  const suite = new Suite('agena')
  const agena = (words: string) => callAgena([...words.split(' '), '-n', suite.cluster.nameServer])

  test('of Java continues in order after a skipped message', async () => {
    await suite.createTopic('Ledger', 1)
    const later = numbered('later', BACKLOG_COUNT)
    await suite.produce('Ledger', [{ body: 'bad' }, ...later])
    const rules = [{ body: 'bad', answer: 'later', suspendMs: 200 }] as const
    const request = { group: 'G-ledger', topic: 'Ledger', mode: 'orderly', rules }
    const consumer = await suite.startConsumer(request)
    await suite.received(consumer, 5)
    expect(await agena('dlq skip G-ledger -t Ledger -q 0 -o 0')).toMatchObject({ exitCode: 0 })
    const consumed = async () =>
      (await suite.received(consumer, 1)).map(({ body }) => body).filter((body) => body !== 'bad')
    const poll = { timeout: CONSUME_TIMEOUT_MS, interval: 500 }
    await expect.poll(consumed, poll).toEqual(later.map(({ body }) => body))
    await suite.toolbox.stopConsumer(consumer)
    expect((await agena('dlq read G-ledger')).stdout).toBe('bad\n')
  })

  test('of gRPC has a status in mqadmin', async () => {
    await suite.createTopic('Orders', 1)
    using client = new GrpcClient(suite.cluster.broker)
    const settings = consumerSettings('G-grpc', 'Orders', { clientType: 'PUSH_CONSUMER' })
    await client.introduce(settings).next('settings')
    const status = async (...words: string[]) =>
      (await suite.admin('consumerStatus', '-g', 'G-grpc', ...words)).stdout
    await expect.poll(() => status(), { timeout: CONSUME_TIMEOUT_MS }).toContain('Rebalance OK')
    expect(await status('-i', client.clientId)).toMatch(/Topic: Orders .* SubExpression: \*/)
  })
})
