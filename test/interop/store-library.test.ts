import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { ExpectedQueue, ExpectedStore } from '../../scripts/java/expected-store.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { type LogStore, openStore, type StoredMessage } from '../../workers/index.ts'
import { storeFixtureNames, unpackStoreFixture } from '../helpers/store-fixtures.ts'
import type { JavaToolbox, StoreReport } from './java-toolbox.ts'
import { describeWithJava, makeScratch, type Scratch } from './lane.ts'
import { borrowToolbox } from './shared-toolbox.ts'
import { smallSegments, smallStoreOptions } from './small-segments.ts'

const WRITER = join(packageRoot, 'dist/test/interop/store-writer-peer.js')
const ACKS_BEFORE_KILL = 600
const ADDED = 5
const ACKED = 'acked '
/** Limit for the consume queues to be rebuilt after the store was opened. */
const BUILD_TIMEOUT_MS = 10_000
const POLL_MS = 20

describeWithJava('Agena’s store library and Apache RocketMQ’s store', () => {
  let scratch: Scratch
  let toolbox: JavaToolbox

  beforeAll(async () => {
    scratch = await makeScratch('library')
    toolbox = await borrowToolbox()
  })
  afterAll(async () => {
    for (const part of [toolbox, scratch]) await part?.[Symbol.asyncDispose]()
  })

  test.each(storeFixtureNames)('Java reads its store %s after Agena’s appends', async (name) => {
    await using fixture = await unpackStoreFixture(name)
    const { directory, expected } = fixture
    const store = await openStore(directory, smallStoreOptions)
    for (const queue of expected.queues) await expectQueue(store, expected, queue)
    await expectLookUps(store, expected)
    await append(store, ADDED)
    await store.close()
    const report = await toolbox.readStore({ root: directory, settings: smallSegments })
    expect(bodiesOf(report).slice(0, -ADDED)).toEqual(bodiesOf(expected))
    const topics = report.messages.slice(-ADDED).map(({ topic }) => topic)
    expect(topics).toEqual(Array(ADDED).fill('Added'))
    const added = report.queues.find(({ topic }) => topic === 'Added')
    expect(added).toMatchObject({ minOffset: 0, maxOffset: ADDED, readable: ADDED })
  })

  test('Java reads several segments that Agena has written', async () => {
    const root = join(scratch.path, 'written')
    const store = await openStore(root, smallStoreOptions)
    await append(store, 900)
    await store.close()
    const report = await toolbox.readStore({ root, settings: smallSegments })
    expect(report.messages).toHaveLength(900)
    expect(report.log.maxOffset).toBeGreaterThan(3 * smallSegments.mappedFileSizeCommitLog)
    expect(report.queues).toMatchObject([{ topic: 'Added', maxOffset: 900, readable: 900 }])
    expect(new Set(report.index.map(({ key }) => key)).size).toBe(900)
    expect(report.index.every(({ physicalOffsets }) => physicalOffsets.length === 1)).toBe(true)
  })

  test('Java reads a backup with commits and positions', async () => {
    const root = await backUpCommits(scratch.path)
    const { queues } = await toolbox.readStore({ root, settings: smallSegments })
    expect(queues.map(({ readable }) => readable)).toEqual([100, 100, 100])
  })

  test('Java rebuilds the same streams as light queues', async () => {
    const { root, wanted } = await backUpStreams(scratch.path)
    const { queues } = await toolbox.readStore({ root, settings: smallSegments, lightQueues: true })
    const light = queues.filter(({ topic, readable }) => topic !== 'Bank' && readable > 0)
    const found = light.map(({ topic, units }) => [topic, units.map((unit) => unit.slice(0, 2))])
    expect(Object.fromEntries(found)).toEqual(wanted)
  })

  test('Java reads a log that was truncated within a commit', async () => {
    const root = join(scratch.path, 'truncated')
    {
      await using store = await openStore(root, smallStoreOptions)
      const message = { topic: 'Added', body: 'old', keys: ['old'] }
      await store.commit([message, message, message], { positions: { term: 1 } })
      await append(store, 600)
      await store.truncate({ topic: 'Added', from: 2, splitCommit: true })
      await append(store, ADDED)
    }
    const { queues, messages } = await toolbox.readStore({ root, settings: smallSegments })
    const added = queues.find(({ topic }) => topic === 'Added')
    expect(added).toMatchObject({ maxOffset: 2 + ADDED, readable: 2 + ADDED })
    expect(messages).toHaveLength(2 + 1 + ADDED)
  })

  test('both read and write a log that is spread over two folders', async () => {
    const folders = ['b', 'a'].map((disk) => join(scratch.path, 'disks', disk, 'log'))
    const root = join(scratch.path, 'split')
    const report = await fillByTurns(toolbox, root, folders)
    expect(report.messages).toHaveLength(1500)
    expect(report.queues).toMatchObject([{ maxOffset: 1000 }, { maxOffset: 500 }])
    const counts = await Promise.all(folders.map(async (folder) => (await readdir(folder)).length))
    // Besides its segments, each folder has one of Agena's own folders.
    expect(Math.abs((counts[0] ?? 0) - (counts[1] ?? 0))).toBeLessThan(2)
    expect(await readdir(root)).not.toContain('commitlog')
  })

  test('Java finds all acknowledged messages after Agena was killed', async () => {
    const root = join(scratch.path, 'killed')
    const acked = await writeUntilKilled(root)
    const report = await toolbox.readStore({ root, settings: smallSegments })
    const offsets = report.messages.map(({ physicalOffset }) => physicalOffset)
    expect(offsets).toEqual(expect.arrayContaining(acked))
    const readable = report.queues.reduce((sum, queue) => sum + queue.readable, 0)
    expect(readable).toBe(report.messages.length)
  })
})

/** Returns the folder of the backup. */
async function backUpCommits(parent: string): Promise<string> {
  await using store = await openStore(join(parent, 'committed'), smallStoreOptions)
  for (let sent = 0; sent < 100; sent += 1) {
    const messages = [0, 1].map((queueId) => ({ topic: 'Added', queueId, body: `订单 ${sent}` }))
    await store.commit(messages, { positions: { sent } })
  }
  await store.backup(join(parent, 'copy'))
  return join(parent, 'copy')
}

/** Returns the folder of the backup, and the stream and physical offsets of each light queue. */
async function backUpStreams(parent: string): Promise<{ root: string; wanted: object }> {
  const escaped = { 'ann@example.com': 'ann@example.com', 'a/b,c$d%': 'a%2Fb%2Cc%24d%25', '7': '7' }
  const wanted: Record<string, unknown[]> = {}
  await using store = await openStore(join(parent, 'streams'), smallStoreOptions)
  for (let round = 0; round < 200; round += 1) {
    const names = Object.keys(escaped).slice(round % 3)
    await store.commit(
      names.map((stream) => ({
        topic: 'Bank',
        queueId: round % 2,
        stream,
        body: '钱'.repeat(round),
      })),
    )
  }
  for (const [stream, name] of Object.entries(escaped)) {
    const units: unknown[] = (wanted[`%LMQ%$Bank$${name}`] = [])
    for await (const one of store.scan({ topic: 'Bank', stream }))
      units.push([one.streamOffset, one.physicalOffset])
  }
  const root = join(parent, 'streams-copy')
  await store.backup(root)
  return { root, wanted }
}

/** Appends to a log in these folders with Agena, Java and Agena again. Returns Java's report. */
async function fillByTurns(
  toolbox: JavaToolbox,
  root: string,
  folders: readonly string[],
): Promise<StoreReport> {
  const options = { ...smallStoreOptions, logDirectories: folders }
  const request = { root, settings: smallSegments, log: folders.join(',') }
  const store = await openStore(root, options)
  await append(store, 900)
  await store.close()
  expect(await toolbox.openStore(request)).toEqual({})
  await toolbox.putIntoStore('Java', 500)
  await toolbox.closeStore()
  const again = await openStore(root, options)
  expect(await again.read('Java', 0, 0)).toMatchObject({ minOffset: 0, maxOffset: 500 })
  await append(again, 100)
  await again.close()
  return toolbox.readStore(request)
}

async function append(store: LogStore, count: number): Promise<void> {
  const messages = Array.from({ length: count }, (_, at) => ({
    topic: 'Added',
    body: Buffer.from(`added ${at} ${'and on '.repeat(at % 80)}`),
    keys: [`key-${at}`],
    tags: 'tag-added',
  }))
  await store.appendBatch(messages)
}

/** Reads a queue from its minimum offset to its end, and compares it with Java's report. */
async function expectQueue(
  store: LogStore,
  expected: ExpectedStore,
  queue: ExpectedQueue,
): Promise<void> {
  const { topic, queueId, minOffset, maxOffset } = queue
  const messages: StoredMessage[] = []
  const deadlineMs = performance.now() + BUILD_TIMEOUT_MS
  for (let offset = minOffset; offset < maxOffset && performance.now() < deadlineMs;) {
    const found = await store.read(topic, queueId, offset)
    expect(found).toMatchObject({ minOffset, maxOffset })
    messages.push(...found.messages)
    offset = found.nextOffset
    // The store opens before recovery ends, so the end of a queue may not be built yet.
    if (found.messages.length === 0) await sleep(POLL_MS)
  }
  const wanted = expected.messages
    .filter((message) => message.topic === topic && message.queueId === queueId)
    .map((message) => ({
      queueOffset: message.queueOffset,
      physicalOffset: message.physicalOffset,
      body: message.bodySha256,
      properties: message.properties,
    }))
  const read = messages.map((message) => ({
    queueOffset: message.queueOffset,
    physicalOffset: message.physicalOffset,
    body: sha256Hex(message.body),
    properties: Object.fromEntries(message.properties),
  }))
  expect(read).toEqual(wanted)
}

/** Queries keys, and expects the messages that Java has found and not deleted since. */
async function expectLookUps(store: LogStore, expected: ExpectedStore): Promise<void> {
  for (const { topic, key, physicalOffsets } of expected.index) {
    const alive = physicalOffsets.filter((offset) => offset >= expected.log.minOffset)
    const found = await store.query(topic, key, { countMax: alive.length + 1 })
    const offsets = found.map((message) => message.physicalOffset)
    expect([topic, key, [...new Set(offsets)]]).toEqual([topic, key, [...new Set(alive)].reverse()])
  }
}

async function writeUntilKilled(root: string): Promise<number[]> {
  const writer = spawn(process.execPath, [WRITER, root], { stdio: ['ignore', 'pipe', 'inherit'] })
  const closed = once(writer, 'close')
  const acked: number[] = []
  for await (const line of createInterface({ input: writer.stdout })) {
    acked.push(Number(line.slice(ACKED.length)))
    if (acked.length === ACKS_BEFORE_KILL) writer.kill('SIGKILL')
  }
  await closed
  return acked
}

function bodiesOf(report: ExpectedStore | StoreReport): readonly string[] {
  return report.messages.map((message) =>
    'bodySha256' in message
      ? message.bodySha256
      : sha256Hex(Buffer.from(message.bodyBase64, 'base64')),
  )
}

function sha256Hex(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}
