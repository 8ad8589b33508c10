/** Writes test/fixtures/store-agena/VERSION-losses, in a checkout of that release. */
import { cpSync, existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { packFolder } from '../../../../scripts/pack-folder.ts'
import { runAgena } from '../../../helpers/agena-process.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { Subscription } from '../../broker/pop/pop-broker.ts'
import {
  BOOKS,
  BOOKS_OFFSET,
  fixtureOf,
  KEPT_COUNT,
  LOST_COUNT,
  ORDERS,
  ROUTINGS,
  SCANS,
  startBroker,
} from './fixture.ts'

/** A broker uploads its segments and tables, and deletes the local copies, within this time. */
const UPLOADED_MS = 75_000

async function serve(
  folder: string,
  signal: NodeJS.Signals,
  work: (orders: Subscription) => Promise<void>,
): Promise<void> {
  await using running = await startBroker(folder)
  await using member = new RawMember(running.brokers[0]!, 'one')
  await work(new Subscription(member.ask.bind(member), 'Orders', 'books'))
  await running.server.stop(signal)
}

async function salvageWithoutSecondSegment(folder: string): Promise<void> {
  const place = join(folder, 'tier/corner')
  const log = join(place, 'log')
  rmSync(join(log, readdirSync(log).sort()[1]!))
  const words = ['store', 'tier', 'fetch', place, join(folder, 'data'), '--salvage']
  const { exitCode, stderr } = await runAgena(words)
  if (exitCode !== 0) throw new Error(stderr)
}

async function write(target: string, signal: NodeJS.Signals): Promise<void> {
  using folder = temporaryFolder('losses')
  const tier = join(folder.path, 'tier')
  await serve(folder.path, 'SIGTERM', async (orders) => {
    for (const [topic, routing] of Object.entries(ROUTINGS)) {
      const attributes = `+message.type=FIFO,+message.group.routing=${routing}`
      await new Subscription(orders.ask, topic).createTopic(1, { attributes })
    }
    const scans = new Subscription(orders.ask, 'Scans')
    await scans.createTopic(1)
    await scans.send(SCANS)
    await orders.createTopic(1)
    await orders.saveGroup({})
    await orders.send(ORDERS.slice(0, KEPT_COUNT))
    await orders.demand(RequestCode.UPDATE_CONSUMER_OFFSET, {
      ...BOOKS,
      commitOffset: BOOKS_OFFSET,
    })
    const audit = { ...BOOKS, consumerGroup: 'audit', commitOffset: 1 }
    await orders.saveGroup({ groupName: 'audit' })
    await orders.demand(RequestCode.UPDATE_CONSUMER_OFFSET, audit)
    await orders.demand(RequestCode.DELETE_SUBSCRIPTION, { group: 'audit', topic: 'Orders' })
  })
  cpSync(tier, `${tier}-before`, { recursive: true })
  await serve(folder.path, 'SIGTERM', (orders) => orders.send(Array(LOST_COUNT).fill('lost')))
  for (const lost of [tier, join(folder.path, 'data')]) rmSync(lost, { recursive: true })
  renameSync(`${tier}-before`, tier)
  await salvageWithoutSecondSegment(folder.path)
  await serve(folder.path, signal, async (orders) => {
    await orders.send(ORDERS.slice(KEPT_COUNT))
    await sleep(UPLOADED_MS)
  })
  await packFolder(folder.path, target, /agena\/reserve\//)
}

const [version] = process.argv.slice(2)
if (version === undefined) throw new Error('usage: make-fixture.js VERSION')
const fixture = fixtureOf(version)
if (existsSync(fixture)) throw new Error(`${fixture} exists, and must stay as its release wrote it`)
await Promise.all([
  write(join(fixture, 'stopped'), 'SIGTERM'),
  write(join(fixture, 'killed'), 'SIGKILL'),
])
