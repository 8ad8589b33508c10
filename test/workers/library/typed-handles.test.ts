/** Goal: typed queues and streams, and the objects that reads return, hold no surprises. */
import { Readable } from 'node:stream'
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { openReader, openStore, type ScanRange } from '../../../workers/index.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OPTIONS = { size: 'small', segmentBytes: 65_536 } as const

function listOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  return Readable.from(items).toArray()
}

test('every copy of an entry has its value, and that of a record its body', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  const value = { file: 'beach.jpg' }
  for (const handle of [store.queue('jobs'), store.stream('carts', 'cart-1')]) {
    await handle.append(value)
    const entry = (await handle.get(0))!
    const copies = [{ ...entry }, structuredClone(entry), JSON.parse(JSON.stringify(entry))]
    expect(copies).toMatchObject([{ value }, { value }, { value }])
    expect(inspect(entry)).toContain("value: { file: 'beach.jpg' }")
  }
  await store.flush()
  await using reader = await openReader(folder.path)
  for (const owner of [store, reader]) {
    const records = await listOf(owner.scan())
    const copies = records.flatMap((record) => [{ ...record }, structuredClone(record)])
    const bodies = copies.map(({ body }) => Buffer.from(body).toString())
    expect(bodies).toEqual(Array(4).fill(JSON.stringify(value)))
  }
})

test('an entry is cloned without its page, and can be frozen and appended again', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  const jobs = store.queue('jobs')
  await jobs.append(7)
  const entry = (await jobs.get(0))!
  expect(structuredClone(entry).record).not.toHaveProperty('body')
  for (const part of [entry, entry.record, ...Object.values(entry.record)]) Object.freeze(part)
  await store.append({ ...entry.record, topic: 'dead' })
  expect([entry.value, (await store.queue('dead').get(0))?.value]).toEqual([7, 7])
})

test('an entry that cannot be decoded can still be scanned, logged and copied', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  await store.appendBatch([0, 1, 2].map(() => ({ topic: 'jobs', body: '{' })))
  const [logged, sent, used] = await listOf(store.queue('jobs').scan())
  expect(inspect(logged)).toContain('queueOffset: 0')
  expect(JSON.parse(JSON.stringify(sent))).toMatchObject({ queueOffset: 1 })
  for (const entry of [logged, sent, used]) expect(() => entry!.value).toThrow('cannot decode')
  expect(Object.keys(structuredClone({ ...used }))).toEqual(['record', 'queueOffset'])
})

test('get, range and limit work on queues and streams, in a store and a reader', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  for (let value = 0; value < 5; value += 1) store.stream('T', 's').write(value)
  await store.flush()
  await using reader = await openReader(folder.path)
  expect(store.queue('T').range()).toEqual({ minOffset: 0, maxOffset: 5 })
  expect(await listOf(store.scan({ limit: 2, reverse: true }))).toHaveLength(2)
  for (const handle of [store, reader].flatMap((one) => [one.queue('T'), one.stream('T', 's')])) {
    const values = async (range: ScanRange) =>
      (await listOf<{ value: unknown }>(handle.scan(range))).map(({ value }) => value)
    expect(await handle.range()).toEqual({ minOffset: 0, maxOffset: 5 })
    expect([(await handle.get(3))?.value, await handle.get(5), await handle.get(9)]).toEqual([
      3,
      undefined,
      undefined,
    ])
    await expect(handle.get(-1)).rejects.toMatchObject({ code: 'STORE_ARGUMENT_INVALID' })
    expect(() => handle.scan({ limit: 1.5 })).toThrow('limit is 1.5')
    expect(await values({ limit: 0, follow: true })).toEqual([])
    expect(await values({ from: 1, limit: 2 })).toEqual([1, 2])
    expect(await values({ from: 1, to: 3, limit: 9 })).toEqual([1, 2])
    expect(await values({ from: 3, limit: 2, follow: true })).toEqual([3, 4])
    expect(await values({ reverse: true, limit: 2 })).toEqual([4, 3])
    expect(await values({ reverse: true, to: 0, limit: 1, from: new Date(2e12) })).toEqual([4])
  }
})

test('one key may be a text, and the results of a query have their keys and tag', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  await store.append({ topic: 'T', body: '1', keys: 'order-1', tags: 'paid' })
  await store.queue('T').append(2, { keys: 'order-1' })
  const expected = [
    { keys: ['order-1'], tags: 'paid' },
    { keys: ['order-1'], tags: undefined },
  ]
  const found = await store.query('T', 'order-1')
  expect(found).toMatchObject(expected)
  expect(JSON.parse(JSON.stringify(found[0])).properties).toEqual({ KEYS: 'order-1', TAGS: 'paid' })
  await expect(store.append({ topic: 'T', body: '', keys: 'a b' })).rejects.toThrow('has a space')
})

test("the JSON of a query's result has the properties that a program has given it", async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  await store.append({ topic: 'T', body: '1', keys: 'k' })
  for (const properties of [{ KEYS: 'k' }, [['KEYS', 'k']], undefined]) {
    const edited = Object.assign((await store.query('T', 'k'))[0]!, { properties })
    expect(JSON.parse(JSON.stringify(edited)).properties).toEqual(properties)
  }
})

test('read and messages return what a query returns', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  await store.append({ topic: 'T', body: '1', keys: 'k', tags: 'a', properties: { entries: '3' } })
  const [found] = await store.query('T', 'k')
  await using followed = store.messages('T', 0)
  for (const message of [
    (await store.read('T', 0, 0)).messages[0],
    (await followed.next()).value,
  ]) {
    expect(message).toMatchObject({ keys: ['k'], tags: 'a' })
    expect(JSON.stringify(message)).toBe(JSON.stringify(found))
  }
  expect(JSON.parse(JSON.stringify(found)).properties).toMatchObject({ entries: '3' })
  expect(JSON.stringify(Object.assign(found!, { toJSON: () => 'own' }))).toBe('"own"')
})

test("a query's result is appended again as it was edited", async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  await store.append({ topic: 'T', body: '1', keys: 'k', tags: 'paid' })
  const result = async () => (await store.query('T', 'k'))[0]!
  const edited = await result()
  edited.properties.delete('TAGS')
  const messages = [
    [await result(), { KEYS: 'k', TAGS: 'paid' }],
    [edited, { KEYS: 'k' }],
    [{ ...(await result()), properties: { n: '1' } }, { n: '1' }],
    [
      { ...(await result()), tags: 'paid', properties: { n: '1' } },
      { n: '1', TAGS: 'paid' },
    ],
    [{ ...structuredClone(await result()), properties: { TAGS: 'b' } }, { TAGS: 'b' }],
    [Object.assign(await result(), { properties: { n: '1' } }), { n: '1' }],
    [Object.assign(await result(), { tags: 'b' }), { KEYS: 'k', TAGS: 'b' }],
  ] as const
  for (const [message] of messages) await store.append(Object.assign(message, { topic: 'U' }))
  const stored = await store.read('U', 0, 0)
  expect(stored.messages.map(({ properties }) => Object.fromEntries(properties))).toEqual(
    messages.map(([, properties]) => properties),
  )
})

test('rejects the fields by which a broker changes the delivery', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  const illegal = { code: 'STORE_MESSAGE_ILLEGAL' }
  for (const own of [
    { delayMs: 5 },
    { deliverAt: new Date() },
    { priority: 0 },
    { liteTopic: 'a' },
  ]) {
    const fields = { flag: 1, ...own }
    await expect(store.append({ topic: 'T', body: '1', ...fields })).rejects.toMatchObject(illegal)
    await expect(store.queue('T').append(1, fields)).rejects.toMatchObject(illegal)
  }
  const received = { delayMs: 0, liteTopic: 'a', offsetMessageId: 'AB' }
  await store.append({ topic: 'T', body: '1', ...received })
  expect(store.range('T').maxOffset).toBe(1)
})

test("rejects a condition beside the message, as a queue's append takes it", async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  const [message, illegal] = [{ topic: 'T', body: '1' }, { code: 'STORE_MESSAGE_ILLEGAL' }]
  const call = (name: 'append' | 'appendBatch', given: object) =>
    Reflect.apply(store[name].bind(store), store, [given, { expectedOffset: 99 }])
  await expect(call('append', message)).rejects.toMatchObject(illegal)
  await expect(call('appendBatch', [message])).rejects.toMatchObject(illegal)
})

test('holders names the queue that keeps the log, until it is trimmed', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  const [dead, jobs] = [store.queue('dead', { queueId: 2 }), store.queue('jobs')]
  await dead.append('letter')
  for (let count = 0; count < 3; count += 1) await jobs.append('x'.repeat(40_000))
  await jobs.trim({ before: 2 })
  expect(await store.holders()).toEqual([
    { topic: 'dead', queueId: 2, physicalOffset: 0, segmentCount: 2 },
    { topic: 'jobs', queueId: 0, physicalOffset: 131_072, segmentCount: 0 },
  ])
  await dead.trim({ before: Number.POSITIVE_INFINITY })
  expect(await store.holders()).toMatchObject([{ topic: 'jobs' }])
  expect([await dead.get(0), await jobs.get(1)]).toEqual([undefined, undefined])
})

test('a query without a limit returns all messages of its key', async () => {
  using folder = temporaryFolder('typed')
  await using store = await openStore(folder.path, OPTIONS)
  await store.appendBatch(Array(100).fill({ topic: 'T', body: 'x', keys: ['k'] }))
  expect(await store.query('T', 'k')).toHaveLength(100)
})
