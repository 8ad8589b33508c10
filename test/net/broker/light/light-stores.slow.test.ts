/** Goal: light queues keep their messages and offsets through all that happens to a store. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'
import { propertiesToString } from '../../../../engine/format/properties-codec.ts'
import { loadCheckpoint } from '../../../../engine/store/store-checkpoint.ts'
import { CorruptStreamFile } from '../../../../engine/stream/unit-files.ts'
import { LostMessages } from '../../../../net/broker/retention/lost-messages.ts'
import { SendWaits } from '../../../../net/broker/send/send-waits.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { SecuredBroker, type SignedClient } from '../../../helpers/secured-broker.ts'
import { StandInSource } from '../../../helpers/stand-in-source.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { uncataloguedFiles } from '../../../helpers/uncatalogued-files.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'
import { numbered, PopBroker, Subscription } from '../pop/pop-broker.ts'
import { large } from '../retention/losses.ts'
import { into, LITE_PARENT, LightClient, lightClient, lite, WAITING } from './light-client.ts'

const [DOOR, IDLE, DEVICE] = ['%LMQ%door', '%LMQ%idle', '%LMQ%GID@@@7']
const HOUR_MS = 3_600_000
const STORE = {
  fileReservedMs: 4 * HOUR_MS,
  deleteWhen: Array.from({ length: 24 }, (_, hour) => hour).join(';'),
  deleteSegmentIntervalMs: 10,
  cleanResourceIntervalMs: 50,
  cleanFileForcibly: false,
  diskMaxUsedPercent: 95,
}
const DELETING = { enableLmq: true, keepUnconsumedMessages: false, store: STORE }

const storeOf = ({ broker }: PopBroker) => broker.store
const logged = ({ log }: PopBroker, text: string) => log.filter((line) => line.includes(text))
const whenLogged = (running: PopBroker, text: string) =>
  until(() => logged(running, text).length > 0)

/** Completes the first segment. A restart flushes its queues, so that it can expire. */
async function fillSegment(running: PopBroker): Promise<void> {
  await new Subscription(running.ask, 'Filler').send(large(11))
  await running.broker.close()
  await running.open()
}

test('delayed and scheduled messages enter when they are due, and are found by time', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  const chats = await lightClient(running, LITE_PARENT)
  const ann = chats.liteName('ann')
  await chats.send(['delayed'], { ...lite('ann'), DELAY: 1 })
  await chats.send(['scheduled'], { ...lite('ann'), TIMER_DELAY_SEC: 2 })
  await chats.send(['now'], lite('ann'))
  running.nowMs += 1_500
  const timestamp = running.nowMs
  expect(await chats.read(ann, { ...WAITING, queueOffset: 1 })).toEqual(['1:delayed'])
  running.nowMs += 1_500
  expect(await chats.read(ann, { ...WAITING, queueOffset: 2 })).toEqual(['2:scheduled'])
  const search = (more: object) =>
    chats.offset(RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, ann, { ...more })
  expect(await search({ timestamp })).toBe(1)
  expect(await search({ timestamp: timestamp + 1 })).toBe(2)
  expect(await search({ timestamp: timestamp + 1, boundaryType: 'upper' })).toBe(1)
})

test('100,000 messages of lite topics cause a checkpoint, however small they are', async () => {
  const sizes = { segmentBytes: 64 << 20, consumeQueueFileBytes: 6_000_000, index: false }
  const store = { ...sizes, queueFlushThoroughIntervalMs: HOUR_MS }
  await using running = await PopBroker.start({ enableLmq: true, store })
  const chats = await lightClient(running, LITE_PARENT)
  const batch = Array.from({ length: 1000 }, (_, at) => lite(`chat-${at}`))
  for (let count = 0; count < 101; count += 1) {
    expect((await chats.tryBatch(batch)).code).toBe(0)
    await whenBuilt(storeOf(running))
  }
  const { layout, log } = storeOf(running)
  const savedOffset = () => loadCheckpoint(nodeFileSystem(), layout).consumeQueueOffset
  await expect.poll(savedOffset).toBeGreaterThan(log.writtenOffset / 2)
})

test('sends and waiting pulls outlast a rebuild', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  const home = await lightClient(running)
  const waiting = home.read(DOOR, { ...WAITING, queueOffset: 0, subscription: 'b' })
  await home.send(['a'], into(DOOR))
  const { streams } = storeOf(running).light!
  using hold = vi.spyOn(SendWaits.prototype, 'hold')
  streams.pause()
  await home.send(['other messages do not wait'])
  const sent = home.send(['b'], { ...into(DOOR), TAGS: 'b' })
  await until(() => hold.mock.calls.length > 0)
  streams.rebuild(new CorruptStreamFile('units'))
  await sent
  expect(await waiting).toEqual(['1:b'])
})

test('units and records that are not in memory come through the loader', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  const home = await lightClient(running)
  await home.tryBatch(Array.from({ length: 600 }, (_, at) => ({ ...into(DOOR), TAGS: `t${at}` })))
  const { light, log, reads } = storeOf(running)
  const source = new StandInSource(log)
  reads.source = source
  // Every unit is on the disk until its first load, so a walk needs more loads than a read may.
  const { files } = light!.streams.units
  const [find, loaded] = [files.find.bind(files), new Set<number>()]
  vi.spyOn(files, 'find').mockImplementation((unit, end, cold) => {
    if (loaded.has(unit)) return find(unit, end, cold)
    loaded.add(unit)
    cold!.push({ path: files.pathOf(unit), position: 0, lengthBytes: 1 })
    return -1
  })
  expect((await home.read(DOOR, { queueOffset: 10 })).at(-1)).toBe('41:41')
  expect(await home.read(DOOR, { queueOffset: 100, subscription: 't120' })).toEqual(['120:120'])
  expect(loaded.size).toBeGreaterThan(64)
  expect(source.loadCount).toBeGreaterThan(0)
})

test('no pull gets an unconfirmed message, and the next master continues', async () => {
  await using group = await BrokerGroup.start(['enableLmq=true'], { names: ['one', 'two'] })
  const home = await lightClient({ ask: (...request) => group.ask(group.master, ...request) })
  const [slave = ''] = group.slaves
  await home.send(['safe'], into(DOOR))
  await home.commit(DOOR, 1, DEVICE)
  await group.broker().configure({ slaveTimeoutMs: 100 })
  const waiting = home.read(DOOR, { ...WAITING, queueOffset: 1 })
  await group.kill(slave)
  expect((await home.trySend('alone', into(DOOR))).code).not.toBe(0)
  expect(await home.range(DOOR)).toEqual([0, 2])
  expect(await home.read(DOOR)).toEqual(['0:safe'])
  await group.bringBack(slave)
  expect(await waiting).toEqual(['1:alone'])
  const copy = new LightClient((...request) => group.ask(slave, ...request))
  await until(async () => (await copy.committed(DOOR, DEVICE)) === 1)
  await group.elect(slave)
  await home.send(['next'], into(DOOR))
  expect(await home.read(DOOR, { ...WAITING, queueOffset: 2 })).toEqual(['2:next'])
  expect(await home.committed(DOOR, DEVICE)).toBe(1)
})

test('a new slave continues the queues that were empty when it joined', async () => {
  const expiring = [
    `deleteWhen=${STORE.deleteWhen}`,
    'fileReservedTime=4',
    'cleanResourceInterval=50',
  ]
  await using pair = new BrokerPair(undefined, ['enableLmq=true'])
  await pair.startMaster()
  const ask: Subscription['ask'] = (...request) => pair.ask(pair.master.listenAddress, ...request)
  const home = await lightClient({ ask })
  // They take more than one page.
  const names = [...numbered(3000, '%LMQ%队列'), home.liteName('fed'), IDLE]
  await home.tryBatch(names.slice(0, 1500).map((name) => into(name)))
  await home.tryBatch(names.slice(1500).map((name) => into(name)))
  await home.send(['b'], into(DOOR, IDLE))
  await new Subscription(ask, 'Filler').send(large(11))
  await pair.stop('master')
  pair.skip(5 * HOUR_MS)
  await pair.startMaster(expiring)
  await until(() => pair.master.store.log.segments.startOffset > 0)
  await pair.startSlave()
  await pair.caughtUp()
  await home.send(['c'], into(DOOR))
  await pair.caughtUp()
  await pair.kill('master')
  await pair.promoteSlave()
  await home.send(['d'], into(DOOR, IDLE))
  expect(await home.read(IDLE, { queueOffset: 2 })).toEqual(['2:d'])
  expect(await home.read(DOOR, { queueOffset: 1 })).toEqual(['1:c', '2:d'])
  expect(names.filter((name) => pair.master.store.maxQueueOffset(name, 0) !== 1)).toEqual([IDLE])
})

test('a lite topic needs the permissions of its parent, and a light queue its own', async () => {
  await using broker = await SecuredBroker.start({ enableLmq: true })
  for (const topic of ['Chats', 'Other']) await broker.root.createTopic(topic)
  const as = (user: SignedClient, topic: string) =>
    new LightClient((...request) => user.invoke(requestOf(...request)), topic, 'G')
  const ann = as(
    await broker.user('ann', 'Allow Pub,Sub Topic:Chats', 'Allow Sub Group:G'),
    'Chats',
  )
  const policies = ['Allow Pub Topic:Other', 'Allow Pub,Sub Topic:%LMQ%*', 'Allow Sub Group:G']
  const hub = as(await broker.user('hub', ...policies), 'Other')
  await ann.send(['hello'], lite('a'))
  await hub.send(['open'], into(DOOR))
  const denied = await Promise.all([
    ann.trySend('x', into(DOOR)),
    ann.trySend('x', { ...into(DOOR), DELAY: '1' }),
    ann.tryBatch([{}, into(DOOR)]),
    ann.pull(DOOR),
    ann.pull(ann.liteName('a'), { consumerGroup: DEVICE }),
    hub.pull(ann.liteName('a')),
    hub.pull('Chats', { liteTopic: 'a' }),
    hub.ask(RequestCode.GET_MAX_OFFSET, { topic: ann.liteName('a'), queueId: 0 }),
  ])
  expect(denied.map(({ code }) => code)).toEqual(denied.map(() => ResponseCode.NO_PERMISSION))
  // A reply is stored in its topic, without the checks of a send.
  const i = `INNER_MULTI_DISPATCH\u0001${DOOR}\u0002REPLY_TO_CLIENT\u0001nobody\u0002`
  await ann.ask(RequestCode.SEND_REPLY_MESSAGE_V2, sendFields('Chats', { i }), Buffer.from('x'))
  expect(await ann.range('Chats')).toEqual([0, 2])
  expect([await ann.read(ann.liteName('a')), await hub.read(DOOR)]).toEqual([
    ['0:hello'],
    ['0:open'],
  ])
})

test('retention warns each group, and counts its losses under the parent', async () => {
  await using running = await PopBroker.start(DELETING)
  const chats = await lightClient(running, LITE_PARENT)
  const bound = { '+lite.bind.topic': chats.topic }
  const auditors = new LightClient(running.ask, chats.topic)
  await chats.saveGroup({ attributes: bound })
  await auditors.saveGroup({ attributes: { ...bound, '+lite.sub.wildcard': 'true' } })
  for (const name of ['done', 'half', 'unread']) await chats.send(['a', 'b'], lite(name))
  await chats.send(['a', 'b', 'c', 'd', 'e'], into(DOOR))
  await chats.commit(chats.liteName('done'), 2)
  await chats.commit(chats.liteName('half'), 1)
  await chats.commit(DOOR, 1, DEVICE)
  await fillSegment(running)
  await chats.send(['later'], lite('half'))
  running.nowMs += 3.5 * HOUR_MS
  await whenLogged(running, `3 unconsumed messages of ${chats.topic} are near the end`)
  running.nowMs += HOUR_MS
  await until(() => storeOf(running).reads.startOffset > 0)
  expect(await chats.range(chats.liteName('half'))).toEqual([2, 3])
  expect(await chats.range(DOOR)).toEqual([5, 5])
  await running.broker.close()
  expect(new Set(logged(running, 'has lost').map((line) => line.split(' (')[0]))).toEqual(
    new Set([
      `group ${chats.group} has lost 3 unconsumed messages of ${chats.topic}`,
      `group ${auditors.group} has lost 6 unconsumed messages of ${chats.topic}`,
      'group %LMQ% has lost 4 unconsumed messages of %LMQ%',
    ]),
  )
})

test('a subscriber loses messages that only another group has consumed', async () => {
  await using running = await PopBroker.start(DELETING)
  const fast = await lightClient(running, LITE_PARENT)
  const slow = new LightClient(running.ask, fast.topic)
  const { group, topic } = slow
  for (const one of [fast, slow]) await one.saveGroup({ attributes: { '+lite.bind.topic': topic } })
  await fast.send(['a'], lite('old'))
  const change = {
    action: 'PARTIAL_ADD',
    clientId: 'c',
    group,
    topic,
    liteTopicSet: ['old', 'new'],
  }
  await slow.demand(RequestCode.LITE_SUBSCRIPTION_CTL, {}, { subscriptionSet: [change] })
  await fast.send(['a'], lite('new'))
  for (const name of ['old', 'new']) await fast.commit(fast.liteName(name), 1)
  await fillSegment(running)
  running.nowMs += 5 * HOUR_MS
  await whenLogged(running, `group ${group} has lost`)
  expect(logged(running, 'has lost')).toEqual([expect.stringContaining('(2 in total)')])
})

test('a start counts the losses whose counts were not saved, once', async () => {
  await using running = await PopBroker.start(DELETING)
  const chats = await lightClient(running, LITE_PARENT)
  await chats.saveGroup({ attributes: { '+lite.bind.topic': chats.topic } })
  await chats.send(['a', 'b', 'c'], lite('ann'))
  await chats.commit(chats.liteName('ann'), 1)
  await fillSegment(running)
  await chats.send(['later'], lite('ann'))
  const path = join(storeOf(running).layout.work, 'lost-messages.json')
  const saved = readFileSync(path)
  running.nowMs += 5 * HOUR_MS
  await until(() => storeOf(running).reads.startOffset > 0)
  await running.broker.close()
  writeFileSync(path, saved)
  await running.open()
  await whenLogged(running, '(2 in total): they were deleted earlier')
  await running.broker.close()
  await running.open()
  await running.broker.close()
  expect(readFileSync(path, 'utf8')).toContain('"counts":{"unknown":2}')
})

test('an emptied name stays until the count of its losses is saved', async () => {
  await using running = await PopBroker.start(DELETING)
  const chats = await lightClient(running, LITE_PARENT)
  await chats.saveGroup({ attributes: { '+lite.bind.topic': chats.topic } })
  await chats.send(['a', 'b'], lite('ann'))
  await chats.commit(chats.liteName('ann'), 1)
  await fillSegment(running)
  const save = vi.spyOn(LostMessages.prototype, 'save').mockResolvedValue(false)
  onTestFinished(() => save.mockRestore())
  running.nowMs += 5 * HOUR_MS
  await until(() => storeOf(running).reads.startOffset > 0)
  save.mockClear()
  await until(() => save.mock.calls.length >= 3)
  expect(await chats.range(chats.liteName('ann'))).toEqual([2, 2])
  save.mockRestore()
  await until(() => storeOf(running).light!.count === 0)
})

test.each([false, true])(
  'keepUnconsumedMessages keeps the local segment (tier: %s)',
  async (hasTier) => {
    using folder = temporaryFolder('tier')
    const store = { ...STORE, ...(hasTier && { tier: folder.path, tierIntervalMs: 100 }) }
    await using running = await PopBroker.start({
      enableLmq: true,
      keepUnconsumedMessages: true,
      store,
    })
    const home = await lightClient(running)
    await home.send(['a', 'b'], into(DOOR))
    await home.commit(DOOR, 1)
    await fillSegment(running)
    running.nowMs += 5 * HOUR_MS
    await whenLogged(running, `group ${home.group} in %LMQ% hold the oldest segment`)
    await whenLogged(running, `they are in ${DOOR}`)
    expect(await home.read(DOOR, { queueOffset: 1 })).toEqual(['1:b'])
    await home.commit(DOOR, 2)
    await until(() => storeOf(running).log.segments.startOffset > 0)
    await running.broker.close()
    expect(logged(running, 'has lost')).toEqual([])
  },
)

test('messages past reserve.time are skipped and counted, and hold no segment', async () => {
  const options = { enableLmq: true, keepUnconsumedMessages: true, store: STORE }
  await using running = await PopBroker.start(options)
  const chats = await lightClient(running, { attributes: '+message.type=LITE,+reserve.time=1' })
  const ann = chats.liteName('ann')
  await chats.send(['a', 'b', 'c'], lite('ann'))
  await chats.send(['a', 'b'], into(DOOR))
  await chats.commit(ann, 1)
  await fillSegment(running)
  running.nowMs += 2 * HOUR_MS
  await chats.send(['new'], into(ann, DOOR))
  const [puller, popper] = [new LightClient(running.ask), new Subscription(running.ask, DOOR)]
  expect(await puller.read(ann, { maxMsgNums: 1 })).toEqual(['3:new'])
  expect((await popper.request()).body.includes('new')).toBe(true)
  await whenLogged(
    running,
    `group ${puller.group} has lost 3 unconsumed messages of ${chats.topic}`,
  )
  await whenLogged(running, `group ${popper.group} has lost 2 unconsumed messages of %LMQ%`)
  running.nowMs += 3 * HOUR_MS
  await whenLogged(running, `group ${chats.group} has lost 2 unconsumed messages`)
})

type Restore = (running: PopBroker, folder: string) => Promise<void>

const RESTORES: Readonly<Record<string, Restore>> = {
  async backup(running, folder) {
    await running.broker.close()
    await running.open()
    const target = join(folder, 'copy')
    expect(await callAgena(['store', 'backup', running.folder.path, target])).toMatchObject({
      exitCode: 0,
    })
    await running.broker.close()
    await running.open(target)
  },
  async tier(running) {
    await running.broker.close()
    rmSync(running.folder.path, { recursive: true })
    await running.open()
  },
  async 'takeover of the files for RocketMQ'(running) {
    const { path } = running.folder
    const migrate = () => callAgena(['migrate', 'light-queues', path])
    expect((await migrate()).stderr).toContain('STORE_LOCKED')
    await running.broker.close()
    expect((await migrate()).stdout).toContain('wrote 3 light queues')
    expect((await migrate()).stdout).toContain('nothing to do')
    rmSync(join(path, 'agena'), { recursive: true })
    writeFileSync(join(path, 'config/consumerOffset.json'), '{"offsetTable":{}}')
    await running.open()
    expect(readdirSync(join(path, 'consumequeue'))).not.toContain(DOOR)
    expect(uncataloguedFiles(path)).toEqual([])
  },
}

test.each(Object.keys(RESTORES))('messages, ends and offsets outlast a %s', async (way) => {
  using folder = temporaryFolder('restore')
  const tier = way === 'tier' && { tier: folder.path, tierIntervalMs: 100, tierLocalBytesMax: 1 }
  await using running = await PopBroker.start({ enableLmq: true, store: { ...STORE, ...tier } })
  const chats = await lightClient(running, LITE_PARENT)
  const ann = chats.liteName('ann')
  await chats.send(['a', 'b'], into(DOOR, IDLE))
  await fillSegment(running)
  running.nowMs += 5 * HOUR_MS
  await until(() => storeOf(running).log.segments.startOffset > 0)
  running.nowMs -= 5 * HOUR_MS
  await chats.send(['c'], into(DOOR))
  await chats.send(['hello'], lite('ann'))
  await Promise.all([
    chats.commit(DOOR, 3, DEVICE),
    chats.commit(ann, 1),
    chats.commit(chats.topic, 3),
  ])
  await new Subscription(running.ask, 'Filler').send(large(21))
  await RESTORES[way]!(running, folder.path)
  await chats.send(['d'], into(DOOR, IDLE, ann))
  expect(await chats.read(DOOR, { queueOffset: 2 })).toEqual(['2:c', '3:d'])
  expect(await chats.read(IDLE, { queueOffset: 2 })).toEqual(['2:d'])
  expect(await chats.read(ann)).toEqual(['0:hello', '1:d'])
  const offsets = [
    chats.committed(DOOR, DEVICE),
    chats.committed(ann),
    chats.committed(chats.topic),
  ]
  expect(await Promise.all(offsets)).toEqual([3, 1, 3])
})

test('a takeover changes nothing in a store that is rejected', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  using folder = temporaryFolder('java')
  const paths = [`consumequeue/${DOOR}`, 'compaction/compactionLog/T'].map((one) =>
    join(folder.path, one),
  )
  for (const path of paths) mkdirSync(path, { recursive: true })
  await expect(running.open(folder.path)).rejects.toThrow('compacted topics')
  expect(paths.map(existsSync)).toEqual([true, true])
})

test('without enableLmq, a parent rejects sends, and its lite topics wait', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  const chats = await lightClient(running, LITE_PARENT)
  await chats.send(['a', 'b'], lite('ann'))
  await chats.commit(chats.liteName('ann'), 1)
  await running.broker.close()
  await using plain = await PopBroker.start()
  await new LightClient(plain.ask, '%LMQ%topic').createTopic(1)
  await plain.broker.close()
  await expect(running.open(plain.folder.path)).rejects.toMatchObject({
    code: 'STORE_NAME_UNSUPPORTED',
  })
  await plain.open(running.folder.path)
  const { remark } = await new LightClient(plain.ask, chats.topic).trySend('x', lite('ann'))
  expect(remark).toContain('enableLmq=true')
  await plain.broker.close()
  await running.open()
  expect(await chats.read(chats.liteName('ann'))).toEqual(['0:a', '1:b'])
  expect(await chats.committed(chats.liteName('ann'))).toBe(1)
})

test('offsets that clients sent without enableLmq do not count later', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  await using plain = await PopBroker.start()
  const chats = await lightClient(running)
  const ann = chats.liteName('ann')
  await chats.send(['a', 'b'], lite('ann'))
  await Promise.all([running.broker.close(), plain.broker.close()])
  await plain.open(running.folder.path)
  // Offset 0 would begin the lite topic again.
  const received = {
    ...lite('ann'),
    ...into(ann, DOOR),
    INNER_MULTI_QUEUE_OFFSET: '0,5',
    UNIQ_KEY: '1',
  }
  const resender = new LightClient(plain.ask, chats.topic)
  const i = propertiesToString(new Map(Object.entries({ ...received, REPLY_TO_CLIENT: 'nobody' })))
  await resender.send(['x', 'x'], received)
  await resender.tryBatch([received])
  await plain.ask(
    RequestCode.SEND_REPLY_MESSAGE_V2,
    sendFields(chats.topic, { i }),
    Buffer.from('x'),
  )
  await plain.broker.close()
  await running.open()
  expect(await chats.range(chats.topic)).toEqual([0, 6])
  expect([await chats.read(ann), await chats.range(DOOR)]).toEqual([
    ['0:a', '1:b'],
    [0, 0],
  ])
})
