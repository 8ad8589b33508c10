/** Writes test/fixtures/store-agena/0.3.0-losses, in a checkout of that release. */
import { cpSync, existsSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { packFolder } from '../../../../scripts/pack-folder.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { Subscription } from '../../broker/pop/pop-broker.ts'
import {
  BOOKS,
  BOOKS_OFFSET,
  FIXTURE,
  KEPT_COUNT,
  LOST_COUNT,
  ORDERS,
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

async function write(name: string, signal: NodeJS.Signals): Promise<void> {
  using folder = temporaryFolder('losses')
  const tier = join(folder.path, 'tier')
  await serve(folder.path, 'SIGTERM', async (orders) => {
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
  await serve(folder.path, signal, async (orders) => {
    await orders.send(ORDERS.slice(KEPT_COUNT))
    await sleep(UPLOADED_MS)
  })
  await packFolder(folder.path, join(FIXTURE, name), /agena\/reserve\//)
}

if (existsSync(FIXTURE)) throw new Error(`${FIXTURE} exists, and must stay as its release wrote it`)
await Promise.all([write('stopped', 'SIGTERM'), write('killed', 'SIGKILL')])
