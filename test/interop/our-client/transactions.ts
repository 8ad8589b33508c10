import { expect, test } from 'vitest'
import { TransactionProducer } from '../../../net/client/index.ts'
import type { Suite } from '../suite.ts'

const WAIT = { timeout: 60_000, interval: 100 }

export function testTransactions(suite: Suite): void {
  test('ends transactions after the send or after a check', async () => {
    const topic = 'Agena'
    const checked: string[] = []
    await using producer = await TransactionProducer.start({
      nameServers: [suite.cluster.nameServer],
      group: 'P-agena',
      checkTransaction: ({ body }) => {
        checked.push(body.toString())
        // RocketMQ may also check transactions that have ended.
        return body.toString() === 'rolled back' ? 'rollback' : 'commit'
      },
    })
    const send = (body: string, decision: 'commit' | 'rollback' | 'unknown') =>
      producer.sendInTransaction({ topic, body }, async () => decision)
    await send('committed', 'commit')
    await send('rolled back', 'rollback')
    await send('committed later', 'unknown')
    await expect.poll(() => checked, WAIT).toContain('committed later')
    const received = await suite.consume({ topic, group: 'G-agena' }, 2)
    const bodies = new Set(received.map(({ body }) => body))
    expect(bodies).toEqual(new Set(['committed', 'committed later']))
  })
}
