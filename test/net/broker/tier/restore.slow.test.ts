/** What a broker has after it has lost its disk, besides its messages. */
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'
import { beginNewLog } from '../../../../engine/store/new-log.ts'
import { pieceKey, segmentAt } from '../../../../engine/tier/manifest.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { TIMER_TOPIC } from '../../../../net/protocol/system-topics.ts'
import { WaitingMessages } from '../../../../net/protocol/waiting-message.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { startStandalone } from '../../../../net/standalone/standalone.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { SMALL_STORE } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { COMMIT, ROLLBACK } from '../../../helpers/transactions.ts'
import { uncataloguedFiles } from '../../../helpers/uncatalogued-files.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'
import { commit } from '../retention/losses.ts'
import { bodies, sendHalf, textsOf, tieredBroker } from './tiered-broker.ts'

const HOUR_MS = 3_600_000

test('topics, groups, users and offsets, and every other table', async () => {
  await using tiered = await tieredBroker()
  const { running } = tiered
  const reader = await running.subscribe(3, { attributes: '+reserve.time=400d' })
  await reader.send(bodies(25))
  await commit(reader, 17)
  await reader.saveGroup({ retryMaxTimes: 5 })
  const user = { username: '张三', password: 'a secret', userType: 'Normal' }
  await reader.demand(RequestCode.AUTH_CREATE_USER, { username: user.username }, user)
  const observe = async () => {
    const fields = { topic: reader.topic, group: reader.group, username: user.username, lo: false }
    const codes = [
      RequestCode.GET_TOPIC_CONFIG,
      RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG,
      RequestCode.AUTH_GET_USER,
    ]
    return textsOf(await Promise.all(codes.map((code) => reader.demand(code, fields))))
  }
  const before = await observe()
  await tiered.loseDisk()
  expect(await observe()).toEqual(before)
  expect(await reader.committedOffset()).toBe(17)
  expect(statSync(join(running.folder.path, 'agena/access.json')).mode & 0o077).toBe(0)

  await reader.send(['later'], { TIMER_DELAY_SEC: 100 })
  await reader.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: reader.topic })
  await running.broker.close()
  expect(uncataloguedFiles(running.folder.path)).toEqual([])
})

test('the KV configs of its own name server', async () => {
  using folder = temporaryFolder('tier')
  await using client = new RemotingClient()
  const dataDirectory = join(folder.path, 'data')
  const store = { ...SMALL_STORE, tier: join(folder.path, 'tier') }
  const broker = { store, haListenEnable: false, grpcServerEnable: false }
  const ask = async (code: number, more = {}) => {
    await using running = await startStandalone({
      dataDirectory,
      namesrvPort: 0,
      brokerPort: 0,
      broker,
    })
    const request = requestOf(code, { namespace: 'n', key: 'k', ...more })
    return await client.invoke(running.nameServerAddress, request, 10_000)
  }
  await ask(RequestCode.PUT_KV_CONFIG, { value: 'v' })
  rmSync(dataDirectory, { recursive: true })
  expect((await ask(RequestCode.GET_KV_CONFIG)).extFields.get('value')).toBe('v')
})

test('the log and its timers after a repair, with the later decisions of the store', async () => {
  await using tiered = await tieredBroker()
  const { running } = tiered
  const at = (name: string) => join(running.folder.path, name)
  const reader = await running.subscribe()
  await reader.send(bodies(25))
  await reader.send(['timer'], { TIMER_DELAY_SEC: 30, UNIQ_KEY: 'a' })
  await running.broker.close()
  const topics = readFileSync(at('config/topics.json'), 'utf8')
  writeFileSync(at('config/topics.json'), topics.replace('"topicConfigTable":{', '$&"Late":{},'))
  rmSync(at('commitlog'), { recursive: true })
  beginNewLog(nodeFileSystem(), running.folder.path, { isDryRun: false })
  const timerFiles = ['timerwheel', 'timerlog', 'config/timercheck', 'config/timermetrics']
  expect(timerFiles.filter((name) => existsSync(at(name)))).toEqual([])
  await running.open()
  running.nowMs += 60_000
  await until(() => running.broker.store.maxQueueOffset(reader.topic, 0) === 26)
  expect(textsOf(await tiered.pullAll(reader))).toEqual([...bodies(25), 'timer'])
  await reader.demand(RequestCode.GET_TOPIC_CONFIG, { topic: 'Late', lo: false })
  await tiered.tier().upload()
  expect(uncataloguedFiles(running.folder.path)).toEqual([])
})

test.each([
  ['on the disk', false],
  ['in history', true],
])('scheduled and delayed messages that waited %s, each once', async (_, isEvicted) => {
  await using tiered = await tieredBroker({ tierLocalBytesMax: 0 })
  const { running } = tiered
  const [reader, other] = [await running.subscribe(), await running.subscribe()]
  const delivered = async (count: number) => {
    await until(() => running.broker.store.maxQueueOffset(reader.topic, 0) >= count)
    // An overdue message enters the present slot, which holds its segment until the clock moves on.
    running.nowMs += 10_000
    return textsOf(await tiered.pullAll(reader)).sort()
  }
  await reader.send(['early timer'], { TIMER_DELAY_SEC: 30, UNIQ_KEY: 'a' })
  await reader.send(['early level'], { DELAY: 4 })
  await reader.send(['late timer'], { TIMER_DELAY_SEC: 3000, UNIQ_KEY: 'b' })
  await reader.send(['late level'], { DELAY: 16 })
  running.nowMs += 60_000
  await delivered(2)
  await other.send(bodies(25))
  if (isEvicted) await tiered.evict()
  await tiered.loseDisk()
  running.nowMs += HOUR_MS
  const all = ['early level', 'early timer', 'late level', 'late timer']
  expect(await delivered(4)).toEqual(all)

  await tiered.evict()
  await tiered.loseDisk()
  const { store } = running.broker
  // A new wheel need not read the messages that are done.
  expect(store.minQueueOffset(TIMER_TOPIC, 0)).toBe(store.maxQueueOffset(TIMER_TOPIC, 0))
  await reader.send(['new timer'], { TIMER_DELAY_SEC: 30, UNIQ_KEY: 'c' })
  running.nowMs += 60_000
  expect(await delivered(5)).toEqual([...all, 'new timer'])
})

test('open transactions, also after their segment has left the disk', async () => {
  await using tiered = await tieredBroker()
  const reader = await tiered.running.subscribe()
  const [open, committed, rolledBack, slow] = await Promise.all(
    ['open', 'committed', 'rolled back', 'slow'].map((body) => sendHalf(reader, body)),
  )
  await committed!(COMMIT)
  await rolledBack!(ROLLBACK)
  await tiered.evict()
  await slow!(COMMIT)
  await tiered.loseDisk()
  for (const end of [committed, rolledBack, slow, open]) await end!(COMMIT)
  expect(textsOf(await tiered.pullAll(reader))).toEqual(['committed', 'slow', 'open'])
})

test.each([{ folders: ['log'] }, { folders: ['log', 'queues'] }] as const)(
  'after a salvage without $folders, every reader skips the lost messages',
  async ({ folders }) => {
    await using tiered = await tieredBroker()
    const { running } = tiered
    const [reader, delayed] = [await running.subscribe(), await running.subscribe()]
    await commit(reader, 0)
    await reader.send(['first'])
    await tiered.evict()
    for (const _ of [1, 2]) {
      await reader.send(['lost'])
      await delayed.send(['lost'], { DELAY: 4 })
      await tiered.evict()
    }
    await reader.send(['last'])
    const lost = (await tiered.pullAll(reader)).slice(1, 3)
    await tiered.salvage(({ history }) =>
      lost.flatMap(({ physicalOffset }) =>
        folders.map((folder) => pieceKey(folder, segmentAt(history, physicalOffset)!)),
      ),
    )
    await delayed.send(['new'], { DELAY: 4 })
    await whenBuilt(running.broker.store)
    const waiting = await running.ask(RequestCode.LIST_WAITING_MESSAGES, {})
    expect(decodeBody(WaitingMessages, waiting.body).messages).toHaveLength(1)
    running.nowMs += 60_000
    await until(() => running.broker.store.maxQueueOffset(delayed.topic, 0) > 0)
    expect(textsOf(await tiered.pullAll(delayed))).toEqual(['new'])
    expect(textsOf(await reader.take(2))).toEqual(['first', 'last'])
    expect(tiered.tier().status).toMatchObject({ skippedCount: 4, problem: undefined })
    await tiered.loseDisk()
    expect(textsOf(await tiered.pullAll(reader))).toEqual(['first', 'last'])
  },
)

test('a salvage that cuts the log repeats the deliveries that it has lost', async () => {
  await using tiered = await tieredBroker({ tierIntervalMs: HOUR_MS })
  const { running } = tiered
  const [reader, popper] = [await running.subscribe(), await running.subscribe()]
  const hasBoth = () => running.broker.store.maxQueueOffset(reader.topic, 0) >= 2
  await commit(popper, 0)
  await popper.send(['popped'])
  await (await running.subscribe()).send(bodies(6))
  await reader.send(['timer'], { TIMER_DELAY_SEC: 30, UNIQ_KEY: 'a' })
  await reader.send(['level'], { DELAY: 4 })
  await popper.take(1, { invisibleTime: 30_000 })
  await tiered.tier().upload()
  running.nowMs += 60_000
  await popper.ack(...(await popper.take(1)))
  await until(hasBoth)
  await tiered.salvage(({ tail }) => [pieceKey('tail', tail.at(-1)!)])
  running.nowMs += 60_000
  await until(hasBoth)
  expect(textsOf(await tiered.pullAll(reader)).sort()).toEqual(['level', 'timer'])
  expect(textsOf(await popper.take(1))).toEqual(['popped'])
})

test('a topic that a writing trial deletes keeps its history in the original', async () => {
  await using tiered = await tieredBroker()
  using trial = temporaryFolder('trial')
  const { running } = tiered
  const reader = await running.subscribe()
  await reader.send(bodies(25))
  await tiered.evict()
  await running.broker.close()
  await running.open(trial.path)
  await running.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: reader.topic })
  await running.broker.close()
  await running.open()
  expect(textsOf(await tiered.pullAll(reader))).toEqual(bodies(25))
  await tiered.loseDisk()
  expect(textsOf(await tiered.pullAll(reader))).toEqual(bodies(25))
})
