/** Goal: a member that has lost data, or cannot write, does not lead, and takes nothing with it. */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'
import { beginNewLog } from '../../../../engine/store/new-log.ts'
import { ConfirmedMark } from '../../../../net/broker/failover/confirmed-mark.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { NAMES } from '../../../helpers/broker-group.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { uncataloguedFiles } from '../../../helpers/uncatalogued-files.ts'
import { until } from '../../../helpers/until.ts'
import { Trio } from './group-requests.ts'

/** Stops all members, the master last, so that it stays the master. @returns its name */
async function stopAll(trio: Trio): Promise<string> {
  const { master, slaves } = trio
  for (const name of [...slaves, master]) await trio.stop(name)
  return master
}

async function startAll(trio: Trio, first: string): Promise<void> {
  const { setEpoch } = trio.stored
  const starting = trio.startBroker(first)
  await until(() => trio.stored.setEpoch > setEpoch)
  const others = NAMES.filter((name) => name !== first)
  await Promise.all([starting, ...others.map((name) => trio.startBroker(name))])
  await trio.whenWhole()
}

test('a master with a new log copies the messages back', async () => {
  await using trio = await Trio.start()
  await trio.send('Orders', 'old')
  const master = await stopAll(trio)
  const directory = trio.path(master)
  rmSync(join(directory, 'commitlog'), { recursive: true })
  beginNewLog(nodeFileSystem(), directory, { isDryRun: false })
  await trio.restartController()
  await startAll(trio, master)
  await trio.send('Orders', 'new')
  expect(await trio.read('Orders')).toEqual(['old', 'new'])
  expect(trio.log.join('\n')).toContain('but was confirmed up to')
  await stopAll(trio)
  expect(NAMES.flatMap((name) => uncataloguedFiles(trio.path(name)))).toEqual([])
})

test('a slave with a new log does not lead after all members were killed', async () => {
  await using trio = await Trio.start()
  await trio.send('Orders', 'old')
  const { master, slaves } = trio
  const [repaired = ''] = slaves
  const directory = trio.path(repaired)
  await until(() => new ConfirmedMark(directory, true).offset > 0)
  await trio.stopController()
  for (const name of [...slaves, master]) await trio.kill(name)
  rmSync(join(directory, 'commitlog'), { recursive: true })
  beginNewLog(nodeFileSystem(), directory, { isDryRun: false })
  await trio.restartController()
  await startAll(trio, repaired)
  expect(await trio.read('Orders')).toEqual(['old'])
})

test.each(['remembers the confirmed offset', 'has restarted too'])(
  'a master that was restored from a backup is deposed when the controller %s',
  async (controller) => {
    await using trio = await Trio.start()
    await trio.send('Orders', 'in the backup')
    const master = await stopAll(trio)
    const directory = trio.path(master)
    cpSync(directory, `${directory}-backup`, { recursive: true })
    await startAll(trio, master)
    await trio.elect(master)
    await trio.send('Orders', 'after the backup')
    await until(() =>
      trio.slaves.every((name) => trio.broker(name).store.maxQueueOffset('Orders', 0) === 2),
    )
    await until(() =>
      trio.slaves.every((name) => {
        const { store } = trio.broker(name)
        return store.reputOffset === store.log.writtenOffset
      }),
    )
    await stopAll(trio)
    rmSync(directory, { recursive: true })
    cpSync(`${directory}-backup`, directory, { recursive: true })
    if (controller.includes('restarted')) await trio.restartController()
    await startAll(trio, master)
    await until(() => trio.leaders.some((name) => name !== master))
    await trio.whenWhole()
    await trio.send('Orders', 'new')
    expect(await trio.read('Orders')).toEqual(['in the backup', 'after the backup', 'new'])
    const hasObjected = trio.log.some((line) => line.includes('lacks the confirmed messages'))
    expect(hasObjected).toBe(controller.includes('restarted'))
  },
)

test('a master that was restored from an expired backup forgets the epoch it led in', async () => {
  await using trio = await Trio.start(['cleanResourceInterval=100', 'flushIntervalConsumeQueue=50'])
  await trio.send('Orders', 'in the backup')
  const [restored = ''] = trio.slaves
  const directory = trio.path(restored)
  await trio.stop(restored)
  cpSync(directory, `${directory}-backup`, { recursive: true })
  await trio.bringBack(restored)
  for (const _ of [1, 2, 3]) await trio.send('Busy', 'x'.repeat(600_000))
  trio.skip(100 * 3_600_000)
  for (const name of NAMES)
    await trio.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {}, undefined, name)
  await until(() => NAMES.every((name) => trio.broker(name).store.log.segments.startOffset > 0))
  await trio.elect(restored)
  await trio.send('Orders', 'after the backup')
  await stopAll(trio)
  rmSync(directory, { recursive: true })
  cpSync(`${directory}-backup`, directory, { recursive: true })
  await trio.restartController()

  await trio.startBroker(restored, ['slaveTimeout=100'])
  await expect(trio.send('Orders', 'unconfirmed')).rejects.toThrow('not on enough slaves')
  // A consumer that it sent back would get everything since the backup again.
  const ahead = pullFields('Orders', { queueOffset: 9 })
  const { code, extFields } = await trio.ask(restored, RequestCode.PULL_MESSAGE, ahead)
  expect([code, extFields.get('nextBeginOffset')]).toEqual([ResponseCode.PULL_NOT_FOUND, '9'])
  const others = NAMES.filter((name) => name !== restored)
  await Promise.all(others.map((name) => trio.startBroker(name)))
  await until(() => trio.leaders.some((name) => name !== restored))
  await trio.whenWhole()
  expect(await trio.read('Orders')).toEqual(['after the backup'])
})

test('a replaced member knows where the queues with only expired messages end', async () => {
  await using trio = await Trio.start(['cleanResourceInterval=100', 'flushIntervalConsumeQueue=50'])
  const queues = { readQueueNums: 1, writeQueueNums: 1, perm: 6, topicFilterType: 'SINGLE_TAG' }
  const whole = {
    topic: 'Whole',
    defaultTopic: 'TBW102',
    attributes: '+queue.type=BatchCQ',
    order: false,
  }
  await trio.demand(RequestCode.UPDATE_AND_CREATE_TOPIC, { ...whole, ...queues })
  for (const body of ['a', 'b', 'c'])
    for (const topic of ['Quiet', 'Whole']) await trio.send(topic, body)
  for (const _ of [1, 2, 3]) await trio.send('Busy', 'x'.repeat(600_000))
  const [replaced = ''] = trio.slaves
  await trio.kill(replaced)
  rmSync(trio.path(replaced), { recursive: true })
  trio.skip(100 * 3_600_000)
  await trio.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await until(() => trio.broker().store.log.segments.startOffset > 0)
  await trio.whenWhole()
  await trio.bringBack(replaced)
  await trio.kill(replaced)
  await trio.bringBack(replaced)
  await trio.elect(replaced)
  for (const topic of ['Quiet', 'Whole']) {
    expect((await trio.send(topic, 'next')).extFields.get('queueOffset'), topic).toBe('3')
    expect(await trio.read(topic)).toEqual(['next'])
  }
})

test('a master with a full disk hands over to a member that has room', async () => {
  await using trio = await Trio.start([
    'cleanResourceInterval=100',
    'cleanFileForciblyEnable=false',
  ])
  await trio.send('Orders', 'a')
  const { master, slaves } = trio
  for (const name of [slaves[0]!, master]) {
    await trio.demand(
      RequestCode.UPDATE_BROKER_CONFIG,
      {},
      Buffer.from(`diskFreeBytesMin=${2 ** 40}`),
      name,
    )
    await until(() => trio.broker(name).store.log.obstacle !== undefined)
  }
  await until(() => trio.leaders.join() === slaves[1])
  expect(trio.stored.epoch).toBe(2)
})

test('a slave without a master rejects decisions', async () => {
  await using trio = await Trio.start()
  const { master, slaves } = trio
  await trio.stopController()
  await trio.kill(master)
  const remove = () => trio.ask(slaves[0]!, RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'T' })
  expect((await remove()).code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
})
