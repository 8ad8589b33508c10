/**
 * Writes test/fixtures/store-agena/VERSION: clients fill the stores of two brokers, of which one is
 * stopped and one is killed. Run `node dist/test/helpers/make-agena-store.js VERSION` once for each
 * release. It does not replace a fixture, since only the release itself writes the same bytes.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  LitePullConsumer,
  Producer,
  PushConsumer,
  type SendResult,
} from '../../net/client/index.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { packFolder } from '../../scripts/pack-folder.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { AgenaProcess } from './agena-process.ts'
import { requestOf } from './request-of.ts'

const FIXTURES = join(packageRoot, 'test/fixtures/store-agena')
const SETTINGS = [
  'mappedFileSizeCommitLog=65536',
  'mappedFileSizeConsumeQueue=2000',
  'maxHashSlotNum=64',
  'maxIndexNum=256',
  'brokerName=fixture',
]
const ORDER_COUNT = 300
const READ_COUNT = 40
const TIMEOUT_MS = 10_000
/** Within this time the broker saves its tables and the hashes of full segments. */
const SAVED_MS = 6_000

/** Message to send. */
interface Text {
  readonly topic: string
  readonly body: string
  readonly tags?: string
  readonly keys?: string
  readonly delayLevel?: number
}

/** Sent message with the offsets from the broker's response. */
interface Sent {
  readonly topic: string
  readonly queueId: number
  readonly queueOffset: number
  readonly messageId: string
  readonly offsetMessageId: string
  readonly bodySha256: string
  readonly tags?: string | undefined
  readonly keys?: string | undefined
}

async function main(version: string): Promise<void> {
  const target = join(FIXTURES, version)
  if (existsSync(target)) throw new Error(`${target} exists, and must stay as its release wrote it`)
  const scratch = await mkdtemp(join(tmpdir(), 'agena-own-store-'))
  try {
    for (const [name, signal] of [
      ['stopped', 'SIGTERM'] as const,
      ['killed', 'SIGKILL'] as const,
    ]) {
      const store = join(scratch, name)
      const sent = await fill(store, signal)
      await mkdir(join(target, name), { recursive: true })
      await packFolder(store, join(target, name, 'store'))
      await writeFile(join(target, name, 'expected.json'), formatExpected(sent))
    }
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

/** Runs a broker with the folder `store`, fills it and ends the broker with `signal`. */
async function fill(store: string, signal: NodeJS.Signals): Promise<readonly Sent[]> {
  const ports = ['--namesrv-port', '0', '--broker-port', '0', '--data', store]
  const settings = SETTINGS.flatMap((setting) => ['--set', setting])
  await using broker = new AgenaProcess(['standalone', ...ports, ...settings])
  const facts = await broker.ready()
  const sent = await write(facts['namesrv']!, facts['broker']!)
  await broker.stop(signal)
  return sent
}

async function write(nameServer: string, broker: string): Promise<readonly Sent[]> {
  const nameServers = [nameServer]
  await using producer = await Producer.start({ nameServers, group: 'writers' })
  const sent: Sent[] = []
  const send = async (message: Text): Promise<SendResult> => {
    const result = await producer.send(message)
    sent.push(sentMessage(message, result))
    return result
  }
  await send({ topic: 'Gone', body: 'deleted with its topic' })
  for (let at = 0; at < ORDER_COUNT; at += 1) {
    const tags = at % 3 === 0 ? 'paid' : 'open'
    await send({
      topic: 'Orders',
      body: `order ${at} `.repeat(1 + (at % 40)),
      tags,
      keys: `k${at}`,
    })
  }
  await send({ topic: 'Reports', body: 'a long story, '.repeat(2_000) })
  const [first] = await producer.fetchQueues('Orders')
  if (first === undefined) throw new Error('no queue of Orders')
  await readSome(nameServers)
  await refuseOne(nameServers, await send({ topic: 'Refused', body: 'dead' }))
  await using admin = new RemotingClient()
  const ask = async (address: string, code: number, fields: Record<string, string>) => {
    const response = await admin.invoke(address, requestOf(code, fields), TIMEOUT_MS)
    if (response.code !== 0) throw new Error(`request ${code}: ${response.remark}`)
  }
  await ask(broker, RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'Gone' })
  const config = { namespace: 'fixture', key: 'written', value: 'yes' }
  await ask(nameServer, RequestCode.PUT_KV_CONFIG, config)
  await new Promise((resolve) => setTimeout(resolve, SAVED_MS))
  await send({ topic: 'Reminders', body: 'due soon', delayLevel: 3 })
  const late = Array.from({ length: 8 }, (_, at) => ({ topic: 'Late', body: `late ${at}` }))
  for (const batch of await producer.sendBatch(late)) {
    batch.messageIds.forEach((messageId, at) => {
      const { queue, queueOffset, offsetMessageIds } = batch
      const place = { queue, queueOffset: queueOffset + at, messageId }
      sent.push(sentMessage(late[at]!, { ...place, offsetMessageId: offsetMessageIds[at]! }))
    })
  }
  return sent.filter(({ topic }) => topic !== 'Gone')
}

function sentMessage(
  { body, tags, keys }: Text,
  result: Pick<SendResult, 'queue' | 'queueOffset' | 'messageId' | 'offsetMessageId'>,
): Sent {
  const { queue, queueOffset, messageId, offsetMessageId } = result
  const { topic, queueId } = queue
  const bodySha256 = createHash('sha256').update(body).digest('hex')
  return { topic, queueId, queueOffset, messageId, offsetMessageId, bodySha256, tags, keys }
}

/** Reads the first messages of each queue of Orders with the group `books`. */
async function readSome(nameServers: readonly string[]): Promise<void> {
  await using reader = await LitePullConsumer.start({
    nameServers,
    group: 'books',
    consumeFrom: 'first',
    autoCommit: false,
  })
  for (const queue of await reader.fetchQueues('Orders')) {
    await reader.assign([queue])
    for (let count = 0; count < READ_COUNT;) {
      count += (await reader.poll({ countMax: READ_COUNT - count })).length
    }
    await reader.commit()
  }
}

/** Makes the message of the topic Refused a dead letter of the group `readers`. */
async function refuseOne(nameServers: readonly string[], { queue }: SendResult): Promise<void> {
  await using _consumer = await PushConsumer.start({
    nameServers,
    group: 'readers',
    consumeFrom: 'first',
    subscriptions: { [queue.topic]: { sql: 'price IS NULL' } },
    onMessage: async (_, context) => {
      context.delayLevel = -1
      return 'later'
    },
  })
  await using finder = await Producer.start({ nameServers, group: 'finders' })
  const deadLetters = { ...queue, topic: '%DLQ%readers', queueId: 0 }
  for (let tries = 0; tries < 100; tries += 1) {
    const count = await finder.maxOffset(deadLetters).catch(() => 0)
    if (count === 1) return
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
  throw new Error('no dead letter')
}

/** JSON with one message per line, so that differences are readable. */
function formatExpected(sent: readonly Sent[]): string {
  const rows = sent.map((message) => JSON.stringify(message)).join(',\n')
  return `{ "readOfEachQueue": ${READ_COUNT}, "sent": [\n${rows}\n] }\n`
}

const [version] = process.argv.slice(2)
if (version === undefined) throw new Error('usage: make-agena-store.js VERSION')
await main(version)
