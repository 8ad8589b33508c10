import { expect } from 'vitest'
import { waitFor } from '../../wait-for.ts'
import type { Incoming, Resolution } from '../requests.ts'
import { bodiesOf, type Scenario } from './scenario.ts'

const CHECK_RESULTS: Readonly<Record<string, Resolution>> = {
  'checked and committed': 'COMMIT',
  'checked and rolled back': 'ROLLBACK',
}

export const transactions: Scenario = {
  title: 'commits and rolls back transactions, at once and after a check',
  async run(stage) {
    const topic = await stage.topic('TRANSACTION')
    const checked = new Map<string, Incoming>()
    const check = (message: Incoming): Resolution => {
      checked.set(message.body, message)
      return CHECK_RESULTS[message.body] ?? 'UNKNOWN'
    }
    const producer = await stage.producer([topic], { check })
    const begin = (body: string) => producer.begin({ topic, body, properties: { order: '订单' } })
    await producer.end(await begin('rolled back'), 'ROLLBACK')
    const { messageId } = await begin('checked and rolled back')
    const asked = await waitFor('check', async () => checked.get('checked and rolled back'))
    expect(asked).toMatchObject({ messageId, topic, properties: { order: '订单' } })
    expect(await stage.storedCount(topic)).toBe(0)
    await producer.end(await begin('committed'), 'COMMIT')
    await begin('checked and committed')
    const received = await (await stage.simpleConsumer(topic)).consume(2)
    // A check that crosses a commit makes Apache's broker commit twice.
    expect([...new Set(bodiesOf(received))]).toEqual(['checked and committed', 'committed'])
  },
}
