import { expect, test } from 'vitest'
import { SeenBrokers } from '../../../net/protocol/seen-brokers.ts'

const STALE = 'logs:1;orders:3'

function countsAfter(...lists: string[]): string {
  const seen = new SeenBrokers()
  for (const list of lists.map((text) => SeenBrokers.parse(text))) {
    seen.adoptRemovals(list)
    seen.restore(list)
  }
  return seen.groups
    .map(({ brokerName, count }) => `${brokerName}:${count}`)
    .sort()
    .join(';')
}

test('the latest removal wins in any order, and a broker may return after it', () => {
  const seen = SeenBrokers.parse(STALE)
  seen.forget('logs', 0, 500)
  seen.forget('orders', 2, 500)
  const removed = seen.text
  seen.note('logs', 1)
  const returned = seen.text
  // The clock was set back.
  seen.forget('logs', 0, 100)
  for (const [older, newer, counts] of [
    [STALE, removed, 'orders:2'],
    [removed, returned, 'logs:1;orders:2'],
    [returned, seen.text, 'orders:2'],
  ] as const) {
    expect([countsAfter(older, newer), countsAfter(newer, older)]).toEqual([counts, counts])
  }
})

test('a removal from elsewhere keeps the brokers that are registered here', () => {
  const seen = SeenBrokers.parse('orders:3')
  seen.adoptRemovals(SeenBrokers.parse('orders:forgot:7'), () => 2)
  expect(seen.groups).toEqual([{ brokerName: 'orders', count: 2 }])
})
