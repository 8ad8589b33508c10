/** Topics for which macOS or Windows has no folder. Runs only with `imitation.ts`. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { IS_WINDOWS } from '../../engine/base/windows-files.ts'
import { segmentName } from '../../engine/format/segment-name.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { ResponseCode } from '../../net/protocol/response-code.ts'
import { type LogStore, openReader, openStore } from '../../workers/index.ts'
import { LogCopier } from '../../workers/store/log-copier.ts'
import { ThreadedStore } from '../../workers/store/threaded-store.ts'
import { AgenaProcess } from '../helpers/agena-process.ts'
import { RunningStandalone, SMALL_STORE } from '../helpers/running-standalone.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'

const CODE = 'STORE_NAME_UNSUPPORTED'
const LIBRARY = new URL('../../workers/index.js', import.meta.url).href

const rejection = (text: string) => ({ code: CODE, message: expect.stringContaining(text) })
const open = (path: string) => openStore(path, SMALL_STORE)

async function bodiesOf(store: Pick<LogStore, 'scan'>, topic: string): Promise<string[]> {
  const bodies: string[] = []
  for await (const { body } of store.scan({ topic })) bodies.push(body.toString())
  return bodies
}

/** Writes a store without the imitation. */
async function writeOnLinux(folder: string, topics: readonly string[]): Promise<string> {
  const [module, path] = [join(folder, 'writer.mjs'), join(folder, 'store')]
  const program = `
    import { openStore } from '${LIBRARY}'
    const store = await openStore(${JSON.stringify(path)}, ${JSON.stringify(SMALL_STORE)})
    for (const topic of ${JSON.stringify(topics)}) await store.append({ topic, body: topic })
    await store.close()`
  writeFileSync(module, program)
  const end = await new AgenaProcess([], { module, env: { NODE_OPTIONS: '' } }).ended
  expect(end).toMatchObject({ exitCode: 0 })
  return path
}

describe('the library', () => {
  test('keeps orders apart from Orders, before it is built and after a restart', async () => {
    using folder = temporaryFolder()
    for (const round of [1, 2]) {
      await using store = await open(folder.path)
      await using reader = await openReader(folder.path)
      expect(await bodiesOf(reader, 'orders')).toEqual([])
      const first = round === 1 ? store.append({ topic: 'Orders', body: 'one' }) : undefined
      const other = { topic: 'orders', body: 'two' }
      await expect(store.append(other)).rejects.toMatchObject(rejection('the topic Orders'))
      const commit = store.commit([{ topic: 'Orders', body: 'three' }, other])
      await expect(commit).rejects.toMatchObject({ code: CODE })
      await first
      expect(await bodiesOf(store, 'Orders')).toEqual(['one'])
      expect(await bodiesOf(store, 'orders')).toEqual([])
      expect(await bodiesOf(reader, 'orders')).toEqual([])
      expect(store.range('orders').maxOffset).toBe(0)
    }
  })

  test('takes only one normal form of a name', async () => {
    using folder = temporaryFolder()
    await using store = await open(folder.path)
    await store.append({ topic: 'café'.normalize('NFC'), body: '' })
    const other = store.append({ topic: 'café'.normalize('NFD'), body: '' })
    await expect(other).rejects.toMatchObject(rejection('one folder'))
  })

  test('rejects the names that Windows reserves, and only there', async () => {
    using folder = temporaryFolder()
    await using store = await open(folder.path)
    const reserved = ['a|b', 'a:b', 'a\\b', 'CON', 'aux', 'com1.txt', 'dot.', 'blank ', 'ORDERS~1']
    const outcomeOf = (topic: string) =>
      store.append({ topic, body: '' }).then(
        () => 'stored',
        (error: { code: string }) => error.code,
      )
    for (const topic of reserved) {
      expect([topic, await outcomeOf(topic)]).toEqual([topic, IS_WINDOWS ? CODE : 'stored'])
    }
    for (const topic of ['console', 'com10', '.dot', '订单', 'agena', 'consumequeue']) {
      expect([topic, await outcomeOf(topic)]).toEqual([topic, 'stored'])
    }
  })

  test.each([
    ['one of the folders', ['consumequeue/orders']],
    ['its queues and their list', ['consumequeue', 'agena']],
  ])('does not open a copy from Linux that lacks %s, and leaves its log', async (_, lost) => {
    using folder = temporaryFolder()
    const path = await writeOnLinux(folder.path, ['Orders', 'orders'])
    for (const name of lost) rmSync(join(path, name), { recursive: true })
    const log = () => readFileSync(join(path, 'commitlog', segmentName(0)))
    const before = log()
    await expect(open(path)).rejects.toMatchObject(rejection('case-sensitive file system'))
    expect(log().equals(before)).toBe(true)
  })
})

test('a replica stops copying before the first record of the second topic', async () => {
  using folder = temporaryFolder()
  const master = await writeOnLinux(folder.path, ['Orders', 'orders'])
  const log = readFileSync(join(master, 'commitlog', segmentName(0)))
  await using store = await ThreadedStore.open(join(folder.path, 'slave'), SMALL_STORE)
  const copier = new LogCopier(store, { onDrained: () => undefined, onFailed: () => undefined })
  expect(() => copier.add(log)).toThrow(expect.objectContaining({ code: CODE }))
  expect(store.log.appendedOffset).toBe(log.readInt32BE(0))
})

describe('a broker', () => {
  const rejected = { code: ResponseCode.INVALID_PARAMETER, remark: expect.stringContaining(CODE) }
  const accepted = { code: ResponseCode.SUCCESS }

  function requestsTo(broker: RunningStandalone) {
    const queues = { defaultTopic: 'TBW102', readQueueNums: 1, writeQueueNums: 1, perm: 6 }
    const header = { a: 'shop', c: 'TBW102', d: 1, e: 0, f: 0, g: Date.now(), h: 0 }
    return {
      create: (topic: string) =>
        broker.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, {
          ...queues,
          topic,
          topicFilterType: 'SINGLE_TAG',
          order: false,
        }),
      remove: (topic: string) => broker.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic }),
      send: (topic: string) =>
        broker.ask(RequestCode.SEND_MESSAGE_V2, { ...header, b: topic }, Buffer.from('x')),
      end: async (topic: string) =>
        (await broker.ask(RequestCode.GET_MAX_OFFSET, { topic, queueId: 0 })).extFields.get(
          'offset',
        ),
      group: (groupName: string) =>
        broker.ask(
          RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
          {},
          Buffer.from(JSON.stringify({ groupName })),
        ),
    }
  }

  test('rejects topics and groups that would share a folder, and deletes nothing', async () => {
    using folder = temporaryFolder()
    for (const round of [1, 2]) {
      await using broker = await RunningStandalone.start({}, { dataDirectory: folder.path })
      const { create, remove, send, end, group } = requestsTo(broker)
      if (round === 1) {
        for (const topic of ['Orders', 'Gone']) expect(await send(topic)).toMatchObject(accepted)
        expect(await remove('Gone')).toMatchObject(accepted)
        expect(await create('Empty')).toMatchObject(accepted)
        expect(await group('Shop')).toMatchObject(accepted)
      }
      for (const topic of ['orders', 'gone', 'empty', '%DLQ%shop', 'schedule_topic_xxxx']) {
        expect(await create(topic)).toMatchObject(rejected)
        expect(await send(topic)).toMatchObject(rejected)
      }
      expect(await group('shop')).toMatchObject(rejected)
      expect(await group('a|b')).toMatchObject(IS_WINDOWS ? rejected : accepted)
      await expect.poll(() => readdirSync(join(folder.path, 'consumequeue'))).toContain('Orders')
      expect(await end('orders')).toBe('0')
      await remove('orders')
      expect(readdirSync(join(folder.path, 'consumequeue/Orders/0'))).toHaveLength(1)
      expect(await end('Orders')).toBe('1')
    }
  })

  test('does not start with a table that has both', async () => {
    using folder = temporaryFolder()
    const entry = (topicName: string) => [topicName, { topicName }]
    const topicConfigTable = Object.fromEntries(['Orders', 'orders'].map(entry))
    mkdirSync(join(folder.path, 'config'))
    writeFileSync(join(folder.path, 'config/topics.json'), JSON.stringify({ topicConfigTable }))
    const start = RunningStandalone.start({}, { dataDirectory: folder.path })
    await expect(start).rejects.toMatchObject(rejection('the topic Orders'))
  })
})
