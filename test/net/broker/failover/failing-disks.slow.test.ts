/** Goal: a member whose disk is full or slow keeps running, and the best member leads. */

import { mkdirSync, rmSync, symlinkSync, truncateSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { StoreError } from '../../../../engine/base/errors.ts'
import { DiskReserve } from '../../../../engine/file/disk-reserve.ts'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'
import { EpochFile } from '../../../../net/broker/failover/epoch-file.ts'
import { MasterRole } from '../../../../net/broker/role/master-role.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { problemCodes } from '../../../helpers/problem-codes.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { SmallDisk } from '../../../helpers/small-disk.ts'
import { until } from '../../../helpers/until.ts'

/** No check notices the full disk, and no periodic save frees a part of the reserve. */
const UNAWARE = [
  'minInSyncReplicas=1',
  'diskFreeBytesMin=0',
  'cleanResourceInterval=3600000',
  'flushConsumerOffsetInterval=3600000',
]

async function expectSend(group: BrokerGroup, name: string): Promise<void> {
  const send = () => group.ask(name, RequestCode.SEND_MESSAGE_V2, sendFields('T'))
  await until(async () => (await send()).code === 0)
}

async function expectPull(group: BrokerGroup, name: string): Promise<void> {
  const pull = () => group.ask(name, RequestCode.PULL_MESSAGE, pullFields('T'))
  await until(async () => (await pull()).code === 0)
}

const whenLogged = (group: BrokerGroup, pattern: RegExp) =>
  until(() => group.log.some((line) => pattern.test(line)))

/** The slave `two` has its store on the disk. */
async function startPair(disk: SmallDisk): Promise<BrokerGroup> {
  const group = await BrokerGroup.start(UNAWARE, { names: ['one'] })
  symlinkSync(disk.path, group.path('two'))
  await group.bringBack('two')
  await expectSend(group, 'one')
  await expectPull(group, 'two')
  return group
}

test('epochs are saved with the part of the reserve that tables leave', async ({ skip }) => {
  using disk = SmallDisk.mount(1) ?? skip()
  const reserve = new DiskReserve(nodeFileSystem(), `${disk.path}/agena`)
  reserve.fill(0)
  while (reserve.release('progress'));
  const open = () => new EpochFile(disk.path, () => expect.unreachable())
  const file = open()
  disk.fill()
  await file.prepare({ epoch: 1, start: 0 })
  file.begin({ epoch: 1, start: 0 })
  disk.fill()
  file.begin({ epoch: 2, start: 100 })
  expect(open().epochs).toHaveLength(2)
})

test('a member on a full disk leads with its reserve', async ({ skip }) => {
  using disk = SmallDisk.mount(24) ?? skip()
  await using group = await startPair(disk)
  disk.fill()
  await group.failOver()
  await expectPull(group, 'two')
  expect(group.log.filter((line) => line.includes('cannot lead'))).toEqual([])
})

test('without a reserve, it starts, serves reads, and leads when there is space', async ({
  skip,
}) => {
  using disk = SmallDisk.mount(24) ?? skip()
  await using group = await startPair(disk)
  // It has led in an epoch without messages, which its next start removes.
  await group.failOver()
  const { segments, writtenOffset } = group.broker('two').store.log
  const { path } = segments.find(0)!
  await group.stop('two')
  // Nor has its segment any preallocated blocks.
  for (const bytes of [writtenOffset, segments.segmentBytes]) truncateSync(path, bytes)
  for (const name of ['reserve', 'boot-id'])
    rmSync(group.path('two', `agena/${name}`), { recursive: true })
  disk.fill()
  await group.startBroker('two')
  await whenLogged(group, /^two: .*cannot lead.*ENOSPC/)
  await expectPull(group, 'two')
  disk.empty()
  await until(() => group.leaders.includes('two'))
})

test('an elected member that cannot save its epoch hands over', async () => {
  await using group = await BrokerGroup.start()
  await expectSend(group, 'one')
  mkdirSync(group.path('two', 'epochFileCheckpoint.next'))
  await group.stop('one')
  await whenLogged(group, /^two: .*cannot lead/)
  await expectSend(group, 'three')
  expect(group.broker('two').status).toBe('open')
})

test('so does one whose disk hangs while it saves its epoch', async () => {
  await using group = await BrokerGroup.start(['syncFlushTimeout=100'])
  const disk = Promise.withResolvers<void>()
  using _ = vi.spyOn(EpochFile.prototype, 'prepare').mockReturnValueOnce(disk.promise)
  await group.failOver().finally(disk.resolve)
  expect(group.master).toBe('three')
})

test('an overdue flush causes a handover only to a member that has flushed more', async () => {
  await using group = await BrokerGroup.start([
    'flushDiskType=ASYNC_FLUSH',
    'flushCommitLogThoroughInterval=3600000',
  ])
  // A slave also flushes whenever it saves its tables.
  using _slow = vi.spyOn(group.broker('two').store, 'flushedOffset', 'get').mockReturnValue(0)
  await expectSend(group, 'one')
  const overdue = new StoreError('STORE_NOT_READY', 'overdue')
  using _ = vi.spyOn(group.broker('one').store, 'obstacle', 'get').mockReturnValue(overdue)
  expect(problemCodes(group.broker('one').healthChecks())).toEqual(['FLUSH_STALLED'])
  const { progress, log } = group.broker('three').store
  await progress.whenFlushed(log.writtenOffset)
  await until(() => group.stored.master !== 1)
  expect(group.stored.master).toBe(3)
})

test('an overdue flush causes no handover until the others can acknowledge alone', async () => {
  await using group = await BrokerGroup.start(['minInSyncReplicas=2'])
  await group.stop('three')
  await expectSend(group, 'one')
  const { progress, log } = group.broker('two').store
  await progress.whenFlushed(log.writtenOffset)
  using _ = vi
    .spyOn(group.broker('one').store, 'obstacle', 'get')
    .mockReturnValue(new StoreError('STORE_NOT_READY', 'overdue'))
  using checks = vi.spyOn(MasterRole.prototype, 'everySecond')
  await until(() => checks.mock.calls.length >= 4)
  expect(group.log.filter((line) => line.includes('hands over'))).toEqual([])
  await expectSend(group, 'one')
  await group.startBroker('three')
  await until(() => group.stored.master !== 1)
})
