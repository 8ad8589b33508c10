/**
 * Goal: a single broker becomes the first of several shards, and loses nothing.
 * Method: real processes, kills, a full disk, and restores from a backup and from the tier.
 */
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import {
  LitePullConsumer,
  Producer,
  SimpleConsumer,
  silentLogger,
  TransactionProducer,
} from '../../../../net/client/index.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { runAgena } from '../../../helpers/agena-process.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { rotating } from '../../../helpers/rotation.ts'
import { SmallDisk } from '../../../helpers/small-disk.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../../helpers/unpack-folder.ts'
import { CLUSTER, ROOT_SETTING, RunningShards } from './running-shards.ts'

const HOUR_MS = 3_600_000
const LONG = { timeout: 180_000 }
const topic = 'Orders'
const set = (...settings: string[]) => settings.flatMap((setting) => ['--set', setting])
const clientOf = ({ namesrv }: RunningShards) => ({ nameServers: [namesrv], logger: silentLogger })
const start = (folder: string, count: number | 'none', ...words: string[]) =>
  RunningShards.start(folder, count, ...set(ROOT_SETTING), ...words)

/** A merge of tables would spread neither an ordered topic nor a user. */
async function fill(single: RunningShards): Promise<void> {
  await single.admin('updateTopic', ...CLUSTER, '-t', topic, '-r', '1', '-w', '1', '-o', 'true')
  await single.admin('createUser', ...CLUSTER, '-u', 'alice', '-p', 'alice-secret')
  await sendTo(single, 'corner', 'old')
}

async function sendTo(shards: RunningShards, brokerName: string, body: string): Promise<void> {
  await using producer = await Producer.start({ ...clientOf(shards), group: 'writers' })
  await producer.send({ topic, body }, { queue: { topic, brokerName, queueId: 0 } })
}

async function expectFilled(shards: RunningShards, ends: Record<string, number>): Promise<void> {
  await using admin = new AdminClient(clientOf(shards))
  const read = async () => {
    const { queues } = await admin.topics.status(topic)
    return Object.fromEntries(queues.map((one) => [one.brokerName, one.maxOffset]))
  }
  await expect.poll(read).toEqual(ends)
  for (const broker of shards.brokers) {
    expect(await shards.admin('listUser', '-b', broker)).toContain('alice')
  }
}

function popperOf(shards: RunningShards): Promise<SimpleConsumer> {
  const options = { group: 'poppers', subscriptions: { [topic]: '*' }, invisibleMs: HOUR_MS }
  return SimpleConsumer.start({ ...clientOf(shards), ...options, consumeFrom: 'first' })
}

function cashierOf(shards: RunningShards, decision: 'commit' | 'unknown') {
  const options = { group: 'cashiers', checkTransaction: () => decision }
  return TransactionProducer.start({ ...clientOf(shards), ...options })
}

async function pop(consumer: SimpleConsumer, count: number): Promise<string[]> {
  const bodies = new Set<string>()
  while (bodies.size < count)
    for (const { body } of await consumer.receive()) bodies.add(body.toString())
  return [...bodies].sort()
}

test('keeps its state, log folder and tier, and can be restored', LONG, async () => {
  using folder = temporaryFolder('conversion')
  const [data, log] = [join(folder.path, 'data'), join(folder.path, 'log')]
  const words = ['--tier', 'archive', ...set(`storePathCommitLog=${log}`)]
  let recallHandle: string | undefined
  {
    await using single = await start(folder.path, 'none', ...words)
    await fill(single)
    await using popper = await popperOf(single)
    expect(await pop(popper, 1)).toEqual(['old'])
    await using cashier = await cashierOf(single, 'unknown')
    await cashier.sendInTransaction({ topic, body: 'paid' }, async () => 'unknown')
    recallHandle = (await cashier.send({ topic, body: 'later', delayMs: HOUR_MS })).recallHandle
    await using early = RunningShards.spawn(folder.path, 2, ...words)
    expect((await early.ended).stderr).toContain('(STORE_LOCKED)')
    expect(existsSync(join(data, 'shard-1'))).toBe(false)
  }
  const ends = { corner: 2, 'corner-1': 1 }
  {
    const checks = set(
      'transactionTimeOut=100',
      'transactionCheckInterval=500',
      'transactionCheckMax=1000',
    )
    await using shards = await start(folder.path, 2, ...words, ...checks)
    await sendTo(shards, 'corner-1', 'new')
    await using cashier = await cashierOf(shards, 'commit')
    await cashier.recall(topic, recallHandle!)
    await using popper = await popperOf(shards)
    expect(await pop(popper, 2)).toEqual(['new', 'paid'])
    await expectFilled(shards, ends)
    const backup = await runAgena(['store', 'backup', data, join(folder.path, 'backup')])
    expect(backup.exitCode, backup.stderr).toBe(0)
  }
  const verified = await callAgena(['store', 'verify', '--json', data])
  expect(JSON.parse(verified.stdout)).toMatchObject({ isDamaged: false, shards: [{}, {}] })
  await using single = RunningShards.spawn(folder.path, 'none', ...words)
  expect((await single.ended).stderr).toContain('(SHARDS_STORE_SHARDED)')

  for (const path of [data, log]) rmSync(path, { recursive: true })
  {
    await using alone = await start(folder.path, 'none', ...words, ...set('tierReadOnly=true'))
    await alone.server.printed(/WARN the tier also has corner-1.*--shards 2/)
  }
  for (const path of [data, log]) rmSync(path, { recursive: true })
  {
    await using fromTier = await start(folder.path, 2, ...words)
    await expectFilled(fromTier, ends)
  }
  rmSync(data, { recursive: true })
  renameSync(join(folder.path, 'backup'), data)
  await using fromBackup = await start(
    folder.path,
    2,
    '--tier',
    'archive',
    ...set('tierReadOnly=true'),
  )
  await expectFilled(fromBackup, ends)
})

test.each(
  rotating([
    'agena/shards.lock',
    'agena/shard-ledger.jsonl',
    'shard-1',
    'shard-1/agena/access.json',
  ]),
)('a start that is killed when %s appears can be repeated', LONG, async (name) => {
  using folder = temporaryFolder('conversion')
  {
    await using single = await start(folder.path, 'none')
    await fill(single)
  }
  await using killed = RunningShards.spawn(folder.path, 2, ...set(ROOT_SETTING))
  await expect.poll(() => existsSync(join(folder.path, 'data', name)), { interval: 1 }).toBe(true)
  // This waits for the shards too: they have the command's standard error.
  await killed.stop('SIGKILL')
  await using shards = await start(folder.path, 2)
  await expectFilled(shards, { corner: 1, 'corner-1': 0 })
})

test(
  'goes back to a single broker when the disk has no room for a shard',
  LONG,
  async (context) => {
    using disk = SmallDisk.mount(64)
    if (disk === undefined) return context.skip()
    const words = set('diskFreeBytesMin=0', 'cleanFileForciblyEnable=false')
    {
      await using one = await start(disk.path, 'none', ...words)
      await fill(one)
      await one.admin('createUser', ...CLUSTER, '-u', 'bob', '-p', 'bob-secret')
    }
    await (await start(disk.path, 1, ...words)).server.stop()
    disk.fill()
    await using failed = RunningShards.spawn(disk.path, 2, ...words)
    expect((await failed.ended).stderr).toContain('(STORE_DISK_FULL)')
    {
      await using single = await start(disk.path, 'none', ...words)
      await expectFilled(single, { corner: 1 })
      disk.empty()
      await single.admin('deleteUser', ...CLUSTER, '-u', 'bob')
    }
    await using shards = await start(disk.path, 2, ...words)
    await expectFilled(shards, { corner: 1, 'corner-1': 0 })
    expect(await shards.admin('listUser', ...CLUSTER)).not.toContain('bob')
  },
)

test('a group of release 0.1 resumes, and misses nothing on the new shard', async () => {
  using folder = temporaryFolder('conversion')
  const fixture = join(packageRoot, 'test/fixtures/store-agena/0.1.0/killed')
  await unpackFolder(join(fixture, 'store'), join(folder.path, 'data'))
  const { sent, readOfEachQueue } = JSON.parse(readFileSync(join(fixture, 'expected.json'), 'utf8'))
  const rows: { topic: string; queueOffset: number }[] = sent
  const unread = rows.filter((row) => row.topic === topic && row.queueOffset >= readOfEachQueue)
  const sizes = ['mappedFileSizeCommitLog=65536', 'mappedFileSizeConsumeQueue=2000']
  const others = ['maxHashSlotNum=64', 'maxIndexNum=256', 'fileReservedTime=876000']
  await using shards = await start(
    folder.path,
    2,
    ...set('brokerName=fixture', ...sizes, ...others),
  )
  await sendTo(shards, 'fixture-1', 'new')
  const options = { group: 'books', subscriptions: { [topic]: '*' }, consumeFrom: 'last' } as const
  await using books = await LitePullConsumer.start({ ...clientOf(shards), ...options })
  const bodies: string[] = []
  while (bodies.length <= unread.length)
    for (const { body } of await books.poll()) bodies.push(body.toString())
  expect(bodies).toContain('new')
  expect(bodies).toHaveLength(unread.length + 1)
})
