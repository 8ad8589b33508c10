/**
 * Goal: a converted DLedger store loses and repeats nothing, and a bad source or target is
 * rejected. Method: a store that RocketMQ wrote (see the fixture's README), whole and with planted
 * faults.
 */

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'
import { takeStoreLock } from '../../../../engine/file/store-lock.ts'
import { Broker } from '../../../../net/broker/broker.ts'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { convertStore } from '../../../../net/cli/convert/convert-store.ts'
import { verificationReport } from '../../../../net/cli/inspect/verification-report.ts'
import { messagesOf } from '../../../../net/cli/transfer/export-topic.ts'
import { NameServer } from '../../../../net/namesrv/index.ts'
import { readConfigFile } from '../../../../net/protocol/properties-file.ts'
import { freePort } from '../../../../scripts/java/free-ports.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { verifyStore } from '../../../../workers/recovery/verify-store.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../../helpers/unpack-folder.ts'
import { until } from '../../../helpers/until.ts'

const SIZES = [
  'mappedFileSizeCommitLog=65536',
  'mappedFileSizeConsumeQueue=6000',
  'mappedFileSizeTimerLog=53248',
  'maxHashSlotNum=100',
  'maxIndexNum=1000',
  'maxMessageSize=16384',
]
const FIRST = 'dledger-n0/data/00000000000000065536'
const LAST = 'dledger-n0/data/00000000000000131072'
/** Position of the log's end in the last segment. */
const END_AT = 167_101 - 131_072
/** Both pending messages are due by then. */
const LATER_MS = Date.UTC(2026, 11, 25, 7)

const fixture = temporaryFolder('dledger')
beforeAll(() => unpackFolder(join(packageRoot, 'test/fixtures/store-dledger/store'), fixture.path))
afterAll(() => fixture[Symbol.dispose]())

/** A copy of the fixture. The timer wheel has 37 MiB, so it is included only on request. */
function copied({ withWheel = false } = {}): { root: string; source: string; target: string } {
  const folder = temporaryFolder('convert')
  onTestFinished(() => folder[Symbol.dispose]())
  const source = join(folder.path, '旧 store')
  const filter = (path: string) => withWheel || !path.endsWith('timerwheel')
  fs.cpSync(fixture.path, source, { recursive: true, filter })
  return { root: folder.path, source, target: join(folder.path, 'new') }
}

function startBroker(directory: string, ...more: readonly string[]): Promise<Broker> {
  const overrides = [...SIZES, `storePathRootDir=${directory}`, 'listenPort=0', ...more]
  const shiftMs = LATER_MS - Date.now()
  return Broker.start(parseBrokerConfig({ overrides }).config, {
    clock: () => Date.now() + shiftMs,
  })
}

async function stored(directory: string, topic: string, queueId = 0) {
  const messages = messagesOf({ directory, topic, queueId, from: undefined, to: undefined })
  return (await Array.fromAsync(messages)).map((message) => ({
    ...message,
    body: message.body.toString().trim(),
  }))
}

async function bodies(directory: string, topic: string, queueId = 0) {
  return (await stored(directory, topic, queueId)).map(({ body }) => body)
}

function numbered(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${name}-${at}`)
}

/** Name, modification time and hash of everything in a folder. */
function fingerprint(folder: string): string[] {
  return fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => {
    const stats = fs.statSync(join(folder, name))
    const content = stats.isFile() ? fs.readFileSync(join(folder, name)) : ''
    return `${name} ${stats.mtimeMs} ${createHash('sha1').update(content).digest('hex')}`
  })
}

function overwrite(path: string, position: number, bytes: Buffer): void {
  const content = fs.readFileSync(path)
  bytes.copy(content, position)
  fs.writeFileSync(path, content)
}

function failure(code: string, text: string): unknown {
  return expect.objectContaining({ code, message: expect.stringContaining(text) })
}

test('keeps messages, offsets and pending deliveries, and only reads the source', async () => {
  const { source, target } = copied({ withWheel: true })
  fs.utimesSync(join(source, FIRST), 2_000_000_000, 2_000_000_000)
  const before = fingerprint(source)
  const progress: number[] = []
  const onProgress = (doneBytes: number, totalBytes: number) =>
    progress.push(doneBytes / totalBytes)
  expect(convertStore({ source, target, onProgress })).toMatchObject({
    recordCount: 67,
    lastEntry: { index: 56 },
    deletedTopics: [],
    ignoredTail: undefined,
    lacksOlderLog: false,
  })
  expect(progress.at(-1)).toBe(1)
  expect(fingerprint(source)).toEqual(before)
  expect(fs.statSync(join(target, 'commitlog/00000000000000065536')).mtimeMs).toBe(2e12)
  {
    await using broker = await startBroker(target)
    await until(() => broker.store.maxQueueOffset('Later', 0) >= 4)
  }
  expect(await bodies(target, 'Orders')).toEqual([...numbered('old', 10), ...numbered('raft', 40)])
  expect(await bodies(target, 'Orders', 1)).toEqual(numbered('batch', 3))
  expect(await bodies(target, '%DLQ%readers')).toEqual(['raft-0'])
  const later = ['level-done', 'level-waits', 'timer-done', 'timer-waits']
  expect((await bodies(target, 'Later')).toSorted()).toEqual(later)
  const half = (await stored(target, 'RMQ_SYS_TRANS_HALF_TOPIC')).find(({ body }) =>
    body.includes('commit'),
  )
  const committed = (await stored(target, 'Pay')).map(
    (message) => message.preparedTransactionOffset,
  )
  expect(committed).toEqual([half?.physicalOffset])
  const offsets = fs.readFileSync(join(target, 'config/consumerOffset.json'), 'utf8')
  expect(offsets).toMatch(/"Orders@readers":\{\s*"?0"?:25/)
  const report = verificationReport(target, await verifyStore(target, { all: true }))
  expect(report).toMatchObject({ isDamaged: false, areQueuesVerified: true })
})

test('an expired queue keeps its end, and a deleted topic stays deleted', async () => {
  const { source, target } = copied()
  // A queue with the ten units of the segment that expires.
  const units = fs.readFileSync(join(source, 'consumequeue/Orders/0/00000000000000000000'))
  fs.mkdirSync(join(source, 'consumequeue/Orders/2'))
  fs.writeFileSync(join(source, 'consumequeue/Orders/2/00000000000000000000'), units.fill(0, 200))
  fs.rmSync(join(source, 'commitlog'), { recursive: true })
  fs.rmSync(join(source, 'consumequeue/Pay'), { recursive: true })
  expect(convertStore({ source, target })).toMatchObject({
    expiredQueueCount: 1,
    deletedTopics: ['Pay'],
    lacksOlderLog: true,
  })
  await using broker = await startBroker(target)
  const ends = (topic: string, queueId: number) => [
    broker.store.minQueueOffset(topic, queueId),
    broker.store.maxQueueOffset(topic, queueId),
  ]
  expect(ends('Orders', 0)).toEqual([10, 50])
  expect(ends('Orders', 2)).toEqual([10, 10])
  expect(ends('Pay', 0)).toEqual([0, 0])
})

test('a torn entry after the committed ones is reported and left out', () => {
  const { source, target } = copied()
  overwrite(join(source, LAST), END_AT, Buffer.from('00000001000008', 'hex'))
  const { recordCount, ignoredTail } = convertStore({ source, target })
  expect(recordCount).toBe(67)
  expect(ignoredTail).toContain(`at byte ${END_AT} of ${join(source, LAST)}`)
})

test.each([
  ['a changed body', FIRST, 1_000, 'x'],
  ['a changed header', FIRST, 24, 'x'],
  ['a gap in the indexes', LAST, 15, '\x01'],
  ['a zeroed segment', LAST, 0, '\0'.repeat(END_AT)],
])('%s fails the conversion, and no broker starts on its rest', async (_, path, position, text) => {
  const { source, target } = copied()
  overwrite(join(source, path), position, Buffer.from(text))
  expect(() => convertStore({ source, target })).toThrow(failure('STORE_LOG_CORRUPT', path))
  const unfinished = failure('STORE_FORM_UNSUPPORTED', 'an unfinished conversion')
  await expect(startBroker(target)).rejects.toEqual(unfinished)
  const other = copied()
  expect(convertStore({ source: other.source, target }).recordCount).toBe(67)
})

test('a missing last segment is noticed, also without the checkpoint', () => {
  const { source } = copied()
  fs.rmSync(join(source, LAST))
  const dryRun = () => convertStore({ source, target: undefined })
  expect(dryRun).toThrow(failure('STORE_LOG_MISSING', 'entries up to 56 were committed'))
  fs.rmSync(join(source, 'dledger-n0/checkpoint'))
  expect(dryRun).toThrow(failure('STORE_LOG_MISSING', 'consume queues refer to messages'))
})

test('rejects a source in use or with unreadable data, and a target that is not new', () => {
  const { root, source, target } = copied()
  const into = (folder: string) => () => convertStore({ source, target: folder })
  const lock = takeStoreLock(nodeFileSystem(), join(source, 'lock'))
  expect(into(target)).toThrow(failure('STORE_LOCKED', 'stop the broker first'))
  lock.release()
  fs.symlinkSync(source, join(root, 'link'))
  expect(into(join(root, 'link/new'))).toThrow(failure('STORE_DIRECTORY_UNUSABLE', 'inside'))
  expect(into(root)).toThrow(failure('STORE_DIRECTORY_UNUSABLE', 'not empty'))
  fs.mkdirSync(join(source, 'consumequeue/%LMQ%door'))
  expect(into(target)).toThrow(failure('STORE_FORM_UNSUPPORTED', 'enableLmq'))
  fs.mkdirSync(join(source, 'dledger-n1/data'), { recursive: true })
  expect(into(target)).toThrow(failure('STORE_DIRECTORY_UNUSABLE', 'several DLedger logs'))
  expect(fs.existsSync(target)).toBe(false)
})

test('brokers and store commands reject the source, and name the conversion', async () => {
  const { source } = copied()
  const before = fingerprint(source)
  const rejection = failure('STORE_FORM_UNSUPPORTED', 'agena store convert')
  await expect(startBroker(source)).rejects.toEqual(rejection)
  await using nameServer = await NameServer.start({ port: 0 })
  // It would ask this controller for an id, and write that into the store.
  const elected = [
    'enableControllerMode=true',
    `controllerAddr=${nameServer.address}`,
    `listenPort=${await freePort()}`,
  ]
  await expect(startBroker(source, ...elected)).rejects.toEqual(rejection)
  for (const words of [['verify'], ['repair'], ['repair', '--new-log']]) {
    const { exitCode, stderr } = await callAgena(['store', ...words, source])
    expect([exitCode === 0, stderr]).toEqual([
      false,
      expect.stringContaining('agena store convert'),
    ])
  }
  expect(fingerprint(source)).toEqual(before)
})

test('the command finds the log by broker.conf, and writes the new settings', async () => {
  const { root, source, target } = copied()
  const [data, path] = [join(root, 'data'), join(root, 'broker.conf')]
  fs.renameSync(join(source, 'dledger-n0/data'), data)
  const lines = [
    'brokerName=raft-a',
    'brokerId=-1',
    'namesrvAddr=192.0.2.1:9876;192.0.2.2:9876',
    'enableDLegerCommitLog=true',
    'dLegerSelfId=n0',
    `storePathDLedgerCommitLog=${data}`,
    'initAuthenticationUser={"username":"admin","password":"not-shown"}',
  ]
  fs.writeFileSync(path, lines.join('\n'))
  const { exitCode, stdout } = await callAgena(['store', 'convert', source, target, '-c', path])
  expect([exitCode, stdout]).toEqual([0, expect.stringContaining('messages: 67')])
  expect(stdout).not.toContain('not-shown')
  const file = await readConfigFile(join(target, 'broker.conf'))
  expect(parseBrokerConfig({ file })).toMatchObject({
    warnings: [],
    config: {
      brokerName: 'raft-a',
      storeDirectory: target,
      enableControllerMode: true,
      controllerAddresses: ['192.0.2.1:9876', '192.0.2.2:9876'],
      initAuthenticationUser: { secretKey: 'not-shown' },
    },
  })
})
