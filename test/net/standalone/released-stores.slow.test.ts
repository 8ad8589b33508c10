/**
 * Goal: a store that an earlier release wrote opens whole, and goes on.
 * Method: each case of test/fixtures/store-agena, as a clean stop or a kill left it, is opened by
 * this version; clients find all that was acknowledged then, and everything that was decided.
 */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import {
  LitePullConsumer,
  type MessageQueue,
  Producer,
  type ReceivedMessage,
} from '../../../net/client/index.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import { type Standalone, startStandalone } from '../../../net/standalone/index.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../helpers/unpack-folder.ts'
import { expectWholeStore } from './released-state/whole-store.ts'

const FIXTURES = join(packageRoot, 'test/fixtures/store-agena')
const CASES = readdirSync(FIXTURES).flatMap((name) =>
  /^[\d.]+$/.test(name) ? [`${name}/stopped`, `${name}/killed`] : [],
)
/** The settings that the stores were made with. */
const STORE = { consumeQueueFileBytes: 2_000, indexSlotCount: 64, indexEntryCount: 256 }
const WAIT = { timeout: 15_000, interval: 20 }
const GET_KV_CONFIG = 101
const ANY = expect.any(String)

interface Expected {
  readonly readOfEachQueue: number
  readonly sent: readonly {
    readonly topic: string
    readonly queueId: number
    readonly queueOffset: number
    readonly messageId: string
    readonly offsetMessageId: string
    readonly bodySha256: string
    readonly tags?: string
    readonly keys?: string
  }[]
}

describe.each(CASES)('the store of release %s', (name) => {
  test('opens whole and goes on', async () => {
    using folder = temporaryFolder('released')
    await unpackFolder(join(FIXTURES, name, 'store'), folder.path)
    const text = readFileSync(join(FIXTURES, name, 'expected.json'), 'utf8')
    const expected = JSON.parse(text) as Expected
    await using server = await startStandalone({
      dataDirectory: folder.path,
      namesrvPort: 0,
      brokerPort: 0,
      broker: { brokerName: 'fixture', store: STORE },
    })
    const nameServers = [server.nameServerAddress]
    await using producer = await Producer.start({ nameServers, group: 'writers' })

    const reminder = expected.sent.find(({ topic }) => topic === 'Reminders')!
    const isDelivered = () =>
      server.broker.store.maxQueueOffset('Reminders', reminder.queueId) === 1
    await vi.waitUntil(isDelivered, WAIT)
    await expectAllSent(nameServers, producer, expected)
    await expectDecisions(server, expected)
    const [found] = await producer.queryMessages('Orders', 'k17')
    expect(found?.messageId).toBe(expected.sent.find(({ keys }) => keys === 'k17')?.messageId)

    const queue = { topic: 'Orders', brokerName: 'fixture', queueId: 0 }
    const end = expected.sent.filter((row) => row.topic === 'Orders' && row.queueId === 0).length
    const { queueOffset } = await producer.send({ topic: 'Orders', body: 'one more' }, { queue })
    expect(queueOffset).toBe(end)

    await producer.close()
    await server.close()
    await expectWholeStore(folder.path)
  })
})

/** Every acknowledged message is at the offset that its sender got. */
async function expectAllSent(
  nameServers: readonly string[],
  producer: Producer,
  { sent }: Expected,
): Promise<void> {
  await using reader = await LitePullConsumer.start({
    nameServers,
    group: 'auditors',
    consumeFrom: 'first',
  })
  for (const topic of new Set(sent.map((row) => row.topic))) {
    for (const queue of await producer.fetchQueues(topic)) {
      const rows = sent.filter((row) => row.topic === topic && row.queueId === queue.queueId)
      const messages = await readQueue(reader, queue, rows.length)
      // A delayed message is delivered as a record of its own.
      const isDelayed = topic === 'Reminders'
      const places = rows.map((row) => (isDelayed ? { ...row, offsetMessageId: ANY } : row))
      expect(messages.map(summary)).toEqual(places)
    }
  }
}

async function readQueue(
  reader: LitePullConsumer,
  queue: MessageQueue,
  count: number,
): Promise<readonly ReceivedMessage[]> {
  await reader.assign([queue])
  const messages: ReceivedMessage[] = []
  while (messages.length < count) {
    const polled = await reader.poll()
    expect(polled, `after ${messages.length} of ${count}`).not.toEqual([])
    messages.push(...polled)
  }
  return messages
}

function summary(message: ReceivedMessage): object {
  const { topic, queueOffset, messageId, offsetMessageId, tags, keys, body, queue } = message
  return {
    ...{ topic, queueId: queue.queueId, queueOffset, messageId, offsetMessageId },
    bodySha256: createHash('sha256').update(body).digest('hex'),
    ...(tags === undefined ? {} : { tags }),
    ...(keys.length === 0 ? {} : { keys: keys.join(' ') }),
  }
}

/** Offsets, dead letters, deleted topics and the name server's configs are as they were left. */
async function expectDecisions(server: Standalone, { readOfEachQueue }: Expected): Promise<void> {
  const { store } = server.broker
  expect(store.maxQueueOffset('%DLQ%readers', 0)).toBe(1)
  expect(store.maxQueueOffset('Gone', 0)).toBe(0)
  await using client = new RemotingClient()
  const ask = async (address: string, code: number, fields: Record<string, string>) =>
    client.invoke(
      address,
      createRequest(code, { extFields: new Map(Object.entries(fields)) }),
      5_000,
    )
  const fields = { consumerGroup: 'books', topic: 'Orders', queueId: '0' }
  const offset = await ask(server.brokerAddress, 14, fields)
  expect(offset.extFields.get('offset')).toBe(String(readOfEachQueue))
  const key = { namespace: 'fixture', key: 'written' }
  const config = await ask(server.nameServerAddress, GET_KV_CONFIG, key)
  expect(config.extFields.get('value')).toBe('yes')
}
