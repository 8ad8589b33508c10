/** Writes test/fixtures/store-agena/VERSION-layouts, in a checkout of that release. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { SimpleConsumer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { packFolder } from '../../../../scripts/pack-folder.ts'
import { AgenaProcess, runAgena } from '../../../helpers/agena-process.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { Subscription } from '../../broker/pop/pop-broker.ts'
import { CLUSTER, type RunningShards } from '../../cli/shards/running-shards.ts'
import {
  CHATS,
  CONSUMED_COUNT,
  DOOR,
  fixtureOf,
  PARTNER,
  SUBSCRIBER,
  SUBSCRIPTIONS_FILE,
  startBroker,
} from './fixture.ts'

/** A broker uploads its segments and tables, and reviews its layouts, within this time. */
const UPLOADED_MS = 75_000

async function admin({ namesrv }: RunningShards, ...words: string[]): Promise<void> {
  const { exitCode, stderr } = await runAgena(['admin', ...words, '-n', namesrv, ...CLUSTER])
  if (exitCode !== 0) throw new Error(stderr)
}

async function writeLightQueues(running: RunningShards): Promise<void> {
  const attributes = ['--attributes', '+lite.bind.topic=Chats']
  await admin(running, 'updateTopic', '-t', 'Chats', '-a', '+message.type=LITE')
  for (const group of ['gateways', SUBSCRIBER.group]) {
    await admin(running, 'updateSubGroup', '-g', group, '-o', 'true', ...attributes)
  }
  await using member = new RawMember(running.brokers[0]!, 'one')
  const ask = member.ask.bind(member)
  for (const [name, bodies] of Object.entries(CHATS)) {
    await new Subscription(ask, 'Chats').send(bodies, { __LITE_TOPIC: name })
  }
  const sensors = new Subscription(ask, 'Sensors')
  await sensors.createTopic(1)
  await sensors.send(DOOR.bodies, { INNER_MULTI_DISPATCH: DOOR.queue })

  await using consumer = await SimpleConsumer.start({
    nameServers: [running.namesrv],
    group: 'gateways',
    parentTopic: 'Chats',
    liteTopics: ['ann'],
  })
  for (let count = 0; count < CONSUMED_COUNT;) {
    for (const message of await consumer.receive({ countMax: 1 })) {
      await consumer.ack(message)
      count += 1
    }
  }
}

async function write(target: string, signal: NodeJS.Signals): Promise<void> {
  using folder = temporaryFolder('layouts')
  using other = temporaryFolder('partner')
  await using running = await startBroker(folder.path)
  await writeLightQueues(running)
  const place = ['--data', other.path, '--broker-port', `${PARTNER.port}`]
  const name = ['--set', `brokerName=${PARTNER.name}`]
  const partner = new AgenaProcess(['broker', '-n', running.namesrv, ...place, ...name])
  try {
    await partner.ready()
    const fifo = ['-a', '+message.type=FIFO', '-r', '2', '-w', '2']
    await admin(running, 'updateTopic', '-t', 'Payments', ...fifo)
    await using member = new RawMember(running.brokers[0]!, SUBSCRIBER.clientId)
    const change = { subscriptionSet: [{ action: 'PARTIAL_ADD', ...SUBSCRIBER }] }
    await member.ask(RequestCode.LITE_SUBSCRIPTION_CTL, {}, Buffer.from(JSON.stringify(change)))
    await sleep(UPLOADED_MS)
    await running.server.stop(signal)
  } finally {
    await partner.stop()
  }
  const layouts = readFileSync(join(folder.path, 'data/agena/topic-layouts.json'), 'utf8')
  if (!layouts.includes(PARTNER.name)) throw new Error(`the layout is incomplete: ${layouts}`)
  const saved = readFileSync(join(folder.path, SUBSCRIPTIONS_FILE), 'utf8')
  if (!saved.includes(SUBSCRIBER.group)) throw new Error(`the subscription is missing: ${saved}`)
  await packFolder(folder.path, target, /agena\/reserve\//)
}

const [version] = process.argv.slice(2)
if (version === undefined) throw new Error('usage: make-fixture.js VERSION')
const fixture = fixtureOf(version)
if (existsSync(fixture)) throw new Error(`${fixture} exists, and must stay as its release wrote it`)
await write(join(fixture, 'stopped'), 'SIGTERM')
await write(join(fixture, 'killed'), 'SIGKILL')
