/**
 * Goal: producers and consumers go on when a group elects another master, and every acknowledged
 * message is read.
 * Method: three brokers with a controller in this process; the master is killed amid sends.
 */
import { expect, test } from 'vitest'
import { Producer, PushConsumer } from '../../../net/client/index.ts'
import { NameServer } from '../../../net/namesrv/name-server.ts'
import { BrokerGroup } from '../../helpers/broker-group.ts'
import { until } from '../../helpers/until.ts'

const QUIET = { warn: () => undefined, error: () => undefined, info: () => undefined }
const KEYS = ['a', 'b', 'c', 'd']

test('clients go on when masters are killed, and read every acknowledged message', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  await using group = await BrokerGroup.start([], { nameServer: nameServer.address })
  const options = { nameServers: [nameServer.address], group: 'g', logger: QUIET }
  const read = new Set<string>()
  await using consumer = await PushConsumer.start({
    ...options,
    subscriptions: { T: '*' },
    consumeFrom: 'first',
    onMessage: async (messages) => {
      for (const { body } of messages) read.add(body.toString())
      return 'success'
    },
  })
  await using producer = await Producer.start({ ...options, sendTimeoutMs: 20_000 })
  const acknowledged: string[] = []
  const over = new AbortController()
  const sendAll = async (key: string): Promise<void> => {
    for (let count = 0; !over.signal.aborted; count += 1) {
      await producer.send({ topic: 'T', body: `${key} ${count}` })
      acknowledged.push(`${key} ${count}`)
    }
  }
  const sending = Promise.all(KEYS.map(sendAll))
  const more = async (): Promise<void> => {
    const enough = acknowledged.length + 100
    await until(() => acknowledged.length > enough)
  }
  for (let kills = 0; kills < 2; kills += 1) {
    await more()
    const killed = await group.failOver()
    await more()
    await group.bringBack(killed)
  }
  over.abort()
  await sending
  await expect.poll(() => acknowledged.filter((body) => !read.has(body))).toEqual([])
  expect(consumer.status).toBe('open')
})
