/**
 * Goal: no popped message is lost with its broker, and acknowledgements that are saved stay so.
 * Method: the broker is killed with thousands of messages in flight, half of them acknowledged.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AdminClient } from '../../net/client/admin/index.ts'
import {
  type ClientOptions,
  Producer,
  PushConsumer,
  SimpleConsumer,
  silentLogger,
} from '../../net/client/index.ts'
import { NameServer } from '../../net/namesrv/name-server.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { BrokerGroup, NAMES } from '../helpers/broker-group.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { bodiesOf, receiveCount, texts } from '../helpers/popping.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { until } from '../helpers/until.ts'
import { SMALL_FILES } from './kills/killed-broker.ts'
import { ReturningBroker } from './kills/returning-broker.ts'

const COUNT = isLong ? 10_000 : 2_000
const SEND_COUNT = 500
const TOPIC = 'Orders'
const GROUP = 'billing'
const HOUR_MS = 3_600_000
/** A busy machine acknowledges a response within it. */
const INVISIBLE_MS = 10_000
const WAIT_MS = 60_000

test('kill -9 loses no message in flight', async () => {
  using folder = temporaryFolder('pop-kills')
  const directory = join(folder.path, 'data')
  using broker = await ReturningBroker.start(directory, SMALL_FILES)
  const path = join(directory, 'config', 'consumerOffset.json')
  const outcome = await surviveLoss(broker.nameServer, {
    savedOffsets: async () => [existsSync(path) ? readFileSync(path, 'utf8') : ''],
    lose: async () => {
      await broker.kill()
      await broker.comeBack()
    },
  })
  expect(outcome).toEqual({ missing: [], repeated: [] })
})

test('a failover loses no message in flight', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  await using group = await BrokerGroup.start([], { nameServer: nameServer.address })
  const offsetsOf = async (name: string): Promise<string> =>
    (await group.ask(name, RequestCode.GET_ALL_CONSUMER_OFFSET, {})).body.toString()
  const outcome = await surviveLoss(nameServer.address, {
    savedOffsets: () => Promise.all(NAMES.map(offsetsOf)),
    lose: () => group.kill(group.leaders[0]!),
  })
  expect(outcome).toEqual({ missing: [], repeated: [] })
})

test('orderly push consumers skip no message through a failover and a failback', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  await using group = await BrokerGroup.start([], { nameServer: nameServer.address })
  const options = optionsOf(nameServer.address)
  await using producer = await Producer.start({ ...options, group: 'P', sendTimeoutMs: WAIT_MS })
  const consumed: number[] = []
  const startConsumer = (): Promise<PushConsumer> =>
    PushConsumer.start({
      ...options,
      group: GROUP,
      subscriptions: { [TOPIC]: '*' },
      requestMode: 'pop',
      consumeMode: 'orderly',
      invisibleMs: 2_000,
      onMessage: async (messages) => {
        consumed.push(...bodiesOf(messages).map(Number))
        return 'success'
      },
    })
  await using _one = await startConsumer()
  await using _other = await startConsumer()
  let sentCount = 0
  const sendMore = async (): Promise<void> => {
    for (const end = sentCount + 100; sentCount < end; sentCount += 1) {
      await producer.send({ topic: TOPIC, body: String(sentCount) }, { shardingKey: 'one' })
    }
  }
  for (let kills = 0; kills < 2; kills += 1) {
    await sendMore()
    await until(() => consumed.includes(sentCount - 50))
    const { master } = group
    await group.kill(master)
    await sendMore()
    await group.bringBack(master)
  }
  await until(() => consumed.includes(sentCount - 1))
  expect([...new Set(consumed)]).toEqual(Array.from({ length: sentCount }, (_, index) => index))
})

function optionsOf(nameServer: string): ClientOptions {
  return { nameServers: [nameServer], requestTimeoutMs: WAIT_MS, logger: silentLogger }
}

interface Loss {
  /** The tables of offsets that outlast the master, as text. */
  readonly savedOffsets: () => Promise<readonly string[]>
  /** Ends the master, after which the cluster gets a new one. */
  readonly lose: () => Promise<void>
}

interface Outcome {
  /** Messages that were neither acknowledged before the loss nor delivered after it. */
  readonly missing: readonly string[]
  /** Messages that were delivered after it, although their acknowledgement was saved. */
  readonly repeated: readonly string[]
}

/** The first half of the pops and acknowledgements is saved. The loss follows the rest at once. */
async function surviveLoss(nameServer: string, { lose, savedOffsets }: Loss): Promise<Outcome> {
  const options = { ...optionsOf(nameServer), subscriptions: { [TOPIC]: '*' } }
  const sent = texts('order', COUNT)
  await using producer = await Producer.start({ ...options, group: 'P', sendTimeoutMs: WAIT_MS })
  for (let at = 0; at < COUNT; at += SEND_COUNT) {
    const bodies = sent.slice(at, at + SEND_COUNT)
    await Promise.all(bodies.map((body) => producer.send({ topic: TOPIC, body })))
  }
  await using consumer = await SimpleConsumer.start({ ...options, group: GROUP })
  const seen = new Set<string>()
  const done = new Set<string>()
  const popUntil = async (count: number): Promise<void> => {
    while (seen.size < count) {
      const messages = await consumer.receive({ invisibleMs: INVISIBLE_MS })
      const even = messages.filter(({ body }) => /[02468] /.test(body.toString()))
      await consumer.ack(even)
      for (const body of bodiesOf(messages)) seen.add(body)
      for (const body of bodiesOf(even)) done.add(body)
    }
  }
  await popUntil(COUNT / 2)
  const saved = new Set(done)
  // A table that has the offset of this later group has those acknowledgements, too.
  await using marker = await SimpleConsumer.start({ ...options, group: 'marker' })
  await marker.ack(await receiveCount(marker, 1))
  await until(async () => (await savedOffsets()).every((table) => table.includes('@marker')))
  await popUntil(COUNT)
  expect(done.size).toBe(COUNT / 2)
  await lose()

  await using admin = new AdminClient(options)
  const repeated: string[] = []
  const isOver = async (): Promise<boolean> =>
    done.size === COUNT && (await admin.groups.progress(GROUP)).lag === 0
  for (const endMs = performance.now() + WAIT_MS; performance.now() < endMs;) {
    const messages = await consumer.receive({ timeoutMs: 100, invisibleMs: HOUR_MS })
    await consumer.ack(messages)
    for (const body of bodiesOf(messages)) done.add(body)
    repeated.push(...bodiesOf(messages).filter((body) => saved.has(body)))
    if (messages.length === 0 && (await isOver())) break
  }
  return { missing: sent.filter((body) => !done.has(body)), repeated }
}
