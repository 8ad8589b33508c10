/**
 * Goal: after a start with other settings, and after the next one with the old settings, reads are
 * complete or say what is missing. Method: a row for every option that is only read at the start.
 */
import { cpSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { assert } from '../../../engine/base/assert.ts'
import type { StoreErrorCode } from '../../../engine/base/errors.ts'
import { MIB } from '../../../engine/base/units.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import {
  LIVE_STORE_OPTIONS,
  STORE_DEFAULTS,
  type StoreOptions,
} from '../../../engine/store/store-options.ts'
import { repairStore } from '../../../engine/store/store-repair.ts'
import { verificationReport } from '../../../net/cli/inspect/verification-report.ts'
import { type LogStore, openStore } from '../../../workers/index.ts'
import { verifyStore } from '../../../workers/recovery/verify-store.ts'
import { flipByte } from '../../helpers/damage.ts'
import { rotating } from '../../helpers/rotation.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const folder = temporaryFolder('settings')
const ROOT = join(folder.path, 'store')
const LOG = join(ROOT, 'commitlog')
const OTHER_LOG = join(folder.path, 'other-log')
const TIER = join(folder.path, 'tier')
const BASE = {
  segmentBytes: 4096,
  consumeQueueFileBytes: 200,
  batchQueueFileBytes: 460,
  indexSlotCount: 16,
  indexEntryCount: 64,
} as const satisfies StoreOptions

interface Change {
  readonly options: StoreOptions
  /** The start fails with this code, and changes nothing. @default it succeeds */
  readonly rejected?: StoreErrorCode
  /** The options for the start after it. @default the old ones */
  readonly next?: StoreOptions
}

/** A store that has got a tier keeps it at the next start. */
function withTier(options: StoreOptions): Change {
  return { options: { tier: TIER, ...options }, next: { tier: TIER } }
}

const ROWS: { readonly [Name in keyof StoreOptions]: readonly Change[] } = {
  logDirectories: [
    { options: { logDirectories: [OTHER_LOG] }, rejected: 'STORE_LOG_MISSING' },
    { options: { logDirectories: [LOG, OTHER_LOG] }, next: { logDirectories: [OTHER_LOG, LOG] } },
  ],
  readOnlyLogDirectories: [
    {
      options: { logDirectories: [OTHER_LOG], readOnlyLogDirectories: [LOG] },
      next: { logDirectories: [LOG, OTHER_LOG] },
    },
  ],
  segmentBytes: [{ options: { segmentBytes: 8192 }, rejected: 'STORE_FILE_INVALID' }],
  consumeQueueFileBytes: [40, 140, 400, 2000].map((bytes) => {
    return { options: { consumeQueueFileBytes: bytes } }
  }),
  batchQueueFileBytes: [92, 920].map((bytes) => ({ options: { batchQueueFileBytes: bytes } })),
  index: [{ options: { index: false } }, { options: { index: false, indexSlotCount: 8 } }],
  // The second leaves the length of the files as it is.
  indexSlotCount: [
    { options: { indexSlotCount: 32 } },
    { options: { indexSlotCount: 21, indexEntryCount: 63 } },
  ],
  indexEntryCount: [{ options: { indexEntryCount: 16 } }],
  // The broker's tests cover the messages that wait at a level.
  delayLevels: [{ options: { delayLevels: '1s' } }],
  logBytesMax: [
    { options: { logBytesMax: 1_000_000 } },
    { options: { logBytesMax: 4096 }, rejected: 'STORE_OPTION_INVALID' },
  ],
  whenFull: [{ options: { logBytesMax: 1_000_000, whenFull: 'drop-oldest' } }],
  // The other mode would apply to the whole process: see portable-store.slow.test.ts.
  fileAccess: [{ options: { fileAccess: 'auto' } }],
  // `npm run suite -- mmap-io` has the other value, which needs a package.
  mapping: [{ options: { mapping: 'shared' } }],
  onCorruption: [{ options: { onCorruption: 'cut' } }],
  tier: [withTier({})],
  tierCacheBytes: [withTier({ tierCacheBytes: MIB })],
  tierTakeOver: [withTier({ tierTakeOver: true })],
  tierTimeoutMs: [withTier({ tierTimeoutMs: 60_000 })],
  tierReadOnly: [{ options: { tierReadOnly: true } }],
  // Only a bucket uses these. Without one, they change nothing.
  tierEndpoint: [{ options: { tierEndpoint: 'http://127.0.0.1:1' } }],
  tierRegion: [{ options: { tierRegion: 'eu-west-1' } }],
  tierCredentials: [{ options: { tierCredentials: 'aws' } }],
  tierAddressing: [{ options: { tierAddressing: 'host' } }],
  tierEncryption: [{ options: { tierEncryption: 'AES256' } }],
  tierKmsKeyId: [{ options: { tierKmsKeyId: 'key' } }],
}

const STOPS = ['clean', 'killed'] as const
type Stop = (typeof STOPS)[number]
const TOPICS = ['Plain', 'Batches']
const EXPIRED_COUNT = 25
const ROUND_COUNT = 35

/** What a store has to have: the offsets of the messages in each of {@link TOPICS}. */
interface Expected {
  readonly fromOffsets: readonly number[]
  readonly count: number
}

let first: Expected

function open(options: StoreOptions = {}): Promise<LogStore> {
  return openStore(ROOT, { ...BASE, size: 'small', flush: 'sync', ...options })
}

function stop(store: LogStore, how: Stop): Promise<void> {
  return how === 'clean' ? store.close() : store.destroy(new Error('killed'))
}

async function append(store: LogStore, { count, fromOffsets }: Expected): Promise<Expected> {
  const numbers = Array.from({ length: ROUND_COUNT }, (_, at) => count + at)
  await store.appendBatch(
    numbers.flatMap((number) => TOPICS.map((topic) => ({ topic, body: `${number}`, keys: ['k'] }))),
  )
  return { fromOffsets, count: count + ROUND_COUNT }
}

async function expectComplete(store: LogStore, expected: Expected, hasIndex = true): Promise<void> {
  const { fromOffsets, count } = expected
  expect(store.range('Expired', 0)).toEqual({ minOffset: EXPIRED_COUNT, maxOffset: EXPIRED_COUNT })
  for (const [at, topic] of TOPICS.entries()) {
    const from = fromOffsets[at]!
    const bodies = Array.from({ length: count - from }, (_, index) => `${from + index}`)
    const read: string[] = []
    for await (const { body } of store.scan({ topic, queueId: 0 })) read.push(body.toString())
    expect(read).toEqual(bodies)
    const query = store.query(topic, 'k', { countMax: Number.POSITIVE_INFINITY })
    if (hasIndex) expect((await query).map(({ body }) => body.toString())).toEqual(bodies)
    else await expect(query).rejects.toMatchObject({ code: 'STORE_OPTION_INVALID' })
  }
}

/** A store whose oldest segments have expired, with all messages of one queue. */
beforeAll(async () => {
  mkdirSync(join(ROOT, 'batchconsumequeue', 'Batches'), { recursive: true })
  const store = await open()
  await store.appendBatch(Array(EXPIRED_COUNT).fill({ topic: 'Expired', body: 'old' }))
  const appended = await append(store, { fromOffsets: [], count: 0 })
  const before = store.writtenOffset
  const { count } = await append(store, appended)
  await store.trim({ before })
  first = { count, fromOffsets: TOPICS.map((topic) => store.range(topic, 0).minOffset) }
  assert(Math.min(...first.fromOffsets) > 10, 'the first queue files have expired')
  await store.close()
  // Stores of RocketMQ and of earlier releases have these ends only in their queue files.
  rmSync(join(ROOT, 'agena', 'queue-ends.json'), { force: true })
  renameSync(ROOT, join(folder.path, 'first'))
})
afterAll(() => folder[Symbol.dispose]())

/** Restores that store, and appends to it. */
async function prepare(how: Stop): Promise<Expected> {
  for (const path of [ROOT, OTHER_LOG, TIER]) rmSync(path, { recursive: true, force: true })
  cpSync(join(folder.path, 'first'), ROOT, { recursive: true })
  const store = await open()
  const expected = await append(store, first)
  await stop(store, how)
  return expected
}

test('every option that is only read at the start has a row', () => {
  const names = Object.keys(STORE_DEFAULTS) as (keyof StoreOptions)[]
  const fixed = names.filter((name) => !LIVE_STORE_OPTIONS.has(name))
  expect(Object.keys(ROWS).sort()).toEqual(fixed.sort())
  for (const name of fixed) expect(ROWS[name]?.[0]?.options).toHaveProperty(name)
})

describe.each(rotating(STOPS))('after a %s stop', (how) => {
  const changes = Object.values(ROWS).flat()
  test.each(
    changes.map(
      (change) => [JSON.stringify(change.options).replaceAll(folder.path, ''), change] as const,
    ),
  )('reads are complete with %s', async (_name, { options, rejected, next }) => {
    let expected = await prepare(how)
    if (rejected === undefined) {
      await using changed = await open(options)
      await expectComplete(changed, expected, options.index)
      expected = await append(changed, expected)
      await expectComplete(changed, expected, options.index)
      await stop(changed, how)
    } else await expect(open(options)).rejects.toMatchObject({ code: rejected })
    await using store = await open(next)
    await expectComplete(store, await append(store, expected))
  })
})

test('a log folder that got segments cannot be left out again', async () => {
  const expected = await prepare('clean')
  const store = await open({ logDirectories: [OTHER_LOG], readOnlyLogDirectories: [LOG] })
  await append(store, expected)
  await store.close()
  await expect(open()).rejects.toMatchObject({ code: 'STORE_LOG_MISSING' })
})

test('a store that never had an index builds it for the whole log', async () => {
  const expected = await prepare('clean')
  for (const name of ['index', 'agena/index.json', 'checkpoint']) {
    rmSync(join(ROOT, name), { recursive: true })
  }
  await (await open({ index: false })).close()
  await using store = await open()
  await expectComplete(store, expected)
})

test('the index forgets what a repair has cut while it was off', async () => {
  const expected = await prepare('clean')
  const indexed = await open()
  const { physicalOffset } = await indexed.append({ topic: 'Lost', body: 'lost', keys: ['k'] })
  await indexed.appendBatch(Array(ROUND_COUNT).fill({ topic: 'Lost', body: 'lost', keys: ['k'] }))
  await indexed.close()
  const position = physicalOffset % BASE.segmentBytes
  flipByte(join(LOG, `${physicalOffset - position}`.padStart(20, '0')), position)
  repairStore(nodeFileSystem(), ROOT, { isDryRun: false, isWholeLog: true })
  const unindexed = await open({ index: false })
  const more = await append(unindexed, expected)
  await unindexed.close()
  const store = await open()
  await expectComplete(store, more)
  await store.close()
  expect(verificationReport(ROOT, await verifyStore(ROOT, { all: true })).isDamaged).toBe(false)
})
