/** Goal: messages in flight and their receipts move with the master. */
import { expect, test } from 'vitest'
import { ConsumerOffsetTable } from '../../../../net/protocol/consumer-offset.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { Trio } from '../role/group-requests.ts'
import { bodiesOf, Subscription } from './pop-broker.ts'

const INVISIBLE_MS = 600_000

async function popTableOf(trio: Trio, name: string) {
  const { body } = await trio.ask(name, RequestCode.GET_ALL_CONSUMER_OFFSET, {})
  return decodeBody(ConsumerOffsetTable, body).popTable
}

/** Elects a member when it has the master's messages in flight. */
async function handOver(trio: Trio, name: string): Promise<void> {
  const expected = await popTableOf(trio, trio.master)
  await expect.poll(() => popTableOf(trio, name)).toEqual(expected)
  await trio.elect(name)
}

test('receipts stay valid through a failover and a failback', { timeout: 90_000 }, async () => {
  await using trio = await Trio.start()
  const [first, second] = [trio.master, trio.slaves[0]!]
  const reader = new Subscription((...request) => trio.ask(trio.master, ...request))
  await reader.createTopic(1)
  await reader.send([
    'acked before',
    'acked after the failover',
    'acked after the failback',
    'open',
  ])
  const [before, afterFailover, afterFailback] = await reader.take(4, {
    invisibleTime: INVISIBLE_MS,
  })
  await reader.ack(before!)
  const atSlave = new Subscription((...request) => trio.ask(second, ...request), reader.topic)
  expect((await atSlave.request()).code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)

  await handOver(trio, second)
  await reader.ack(afterFailover!)
  expect(await reader.progress()).toEqual({ lag: 2, inFlight: 2 })

  await handOver(trio, first)
  await reader.ack(afterFailback!)
  trio.skip(INVISIBLE_MS)
  const again = await reader.take(1)
  expect(bodiesOf(again)).toEqual(['open'])
  await reader.ack(...again)
  await reader.whenDrained()
})
