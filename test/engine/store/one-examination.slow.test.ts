/**
 * Goal: `verify`, `repair` and the start agree on every store, and no cut keeps half of a commit.
 * Method: copies of a store that is full of commits, with random damage of all kinds.
 */
import {
  appendFileSync,
  cpSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { segmentPath } from '../../../engine/file/store-layout.ts'
import { repairStore } from '../../../engine/store/store-repair.ts'
import { formatRepair } from '../../../net/cli/inspect/format-repair.ts'
import { formatVerification } from '../../../net/cli/inspect/format-verification.ts'
import { verificationReport } from '../../../net/cli/inspect/verification-report.ts'
import { type LogStoreOptions, openStore } from '../../../workers/index.ts'
import { verifyStore } from '../../../workers/recovery/verify-store.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { damageSomething } from '../../crash/corruption/damage.ts'
import { isLong } from '../../helpers/crash-lane.ts'
import { flipByte } from '../../helpers/damage.ts'
import { firstSeed } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SEGMENT_BYTES = 4096
const COMMIT_COUNT = 24
const COMMIT_RECORDS = 3
/** Of a record with IPv4 addresses. */
const BODY_AT = 88
const QUEUE_ID_LOW_AT = 15
const QUEUE_OFFSET_LOW_AT = 27
const BODY_BYTES = 100
const OPTIONS = {
  size: 'small',
  segmentBytes: SEGMENT_BYTES,
  consumeQueueFileBytes: 200,
  indexSlotCount: 8,
  indexEntryCount: 32,
  flush: 'sync',
} as const satisfies LogStoreOptions
const STOPS = ['clean', 'killed'] as const

const files = nodeFileSystem()
const folder = temporaryFolder('examination')
/** Physical offsets of all records. They are the same in both stores. */
let offsets: number[] = []

beforeAll(async () => {
  for (const stop of STOPS) {
    // Commits are far apart in time, so that a start after a kill reads only the log's end.
    let nowMs = Date.now() - COMMIT_COUNT * 2000
    const options = { ...OPTIONS, clock: () => nowMs }
    let store = await openStore(join(folder.path, stop), options)
    offsets = []
    for (let number = 0; number < COMMIT_COUNT; number += 1) {
      if (number === COMMIT_COUNT - 4) {
        await store.close()
        store = await openStore(join(folder.path, stop), options)
      }
      nowMs += 2000
      const body = `${number}`.padEnd(BODY_BYTES)
      const messages = Array.from({ length: COMMIT_RECORDS }, (_, queueId) => {
        return { topic: 'T', queueId, body, keys: [`k${number}`] }
      })
      offsets.push(...(await store.commit(messages)).map(({ physicalOffset }) => physicalOffset))
    }
    await (stop === 'clean' ? store.close() : store.destroy(new Error('killed')))
  }
})
afterAll(() => folder[Symbol.dispose]())

function segmentAt(root: string, offset: number): string {
  return segmentPath(join(root, 'commitlog'), offset - (offset % SEGMENT_BYTES))
}

function fill(root: string, offset: number, byte: number, count = SEGMENT_BYTES): void {
  const bytes = readFileSync(segmentAt(root, offset))
  const position = offset % SEGMENT_BYTES
  bytes.fill(byte, Math.min(position, bytes.length), Math.min(position + count, bytes.length))
  writeFileSync(segmentAt(root, offset), bytes)
}

function remove(root: string, ...names: string[]): void {
  for (const name of names) rmSync(join(root, name), { recursive: true, force: true })
}

function rot(root: string, offset: number): void {
  flipByte(segmentAt(root, offset), (offset % SEGMENT_BYTES) + BODY_AT)
}

type Damage = (root: string, random: SeededRandom) => unknown

const late = (random: SeededRandom): number => random.pick(offsets.slice(-8))

const LOG_DAMAGES: Readonly<Record<string, Damage>> = {
  'a rotten body': (root, random) => rot(root, random.pick(offsets)),
  'a rotten body near the end': (root, random) => rot(root, late(random)),
  'a rotten body in every segment': (root) => {
    for (const offset of offsets.filter((_, at) => at % 10 === 1)) rot(root, offset)
  },
  'a slash in a topic': (root, random) =>
    fill(root, late(random) + BODY_AT + BODY_BYTES + 1, 47, 1),
  'zeros instead of the end': (root, random) => fill(root, late(random), 0),
  'noise instead of the end': (root, random) => fill(root, late(random), 0xee),
  'a short segment': (root, random) => {
    const offset = random.pick(offsets)
    truncateSync(segmentAt(root, offset), (offset % SEGMENT_BYTES) + 1)
  },
  'a long first segment': (root) => truncateSync(segmentAt(root, 0), SEGMENT_BYTES + 1),
  'a lost segment': (root, random) => rmSync(segmentAt(root, random.pick(offsets.slice(21)))),
  'a lost last segment': (root) => rmSync(segmentAt(root, offsets.at(-1)!)),
  'a foreign file': (root) => writeFileSync(join(root, 'commitlog', 'notes'), 'x'),
  'an intact log': () => undefined,
}

const OTHER_DAMAGES: Readonly<Record<string, Damage>> = {
  'no queues': (root) => remove(root, 'consumequeue', 'index'),
  'a lost queue': (root) => remove(root, 'consumequeue/T/1'),
  'no index': (root) => remove(root, 'index'),
  'no end mark': (root) => remove(root, 'agena/end.json'),
  'no marks': (root) => remove(root, 'agena/end.json', 'agena/durable', 'checkpoint'),
  'unreadable settings': (root) => writeFileSync(join(root, 'agena', 'library.json'), '{'),
  'a random queue file': (root, random) => damageSomething(files, `${root}/consumequeue`, random),
  'a random index file': (root, random) => damageSomething(files, `${root}/index`, random),
  'a random mark': (root, random) => damageSomething(files, `${root}/agena`, random),
  'nothing else': () => undefined,
}

function codeOf(error: unknown): string {
  if (error instanceof StoreError) return error.code
  throw error
}

/** The code of the error that `verify` predicts for the start, and the damages that it lists. */
async function verify(root: string): Promise<{ code: string | undefined; damageCount: number }> {
  try {
    const { startError, damages } = verificationReport(root, await verifyStore(root))
    return { code: startError?.code, damageCount: damages.length }
  } catch (error) {
    return { code: codeOf(error), damageCount: 0 }
  }
}

/** Starts a copy of the store. @returns the end of its log, or the code of the error */
async function start(root: string, options: LogStoreOptions = {}): Promise<number | string> {
  const copy = `${root}-started`
  cpSync(root, copy, { recursive: true })
  try {
    await using store = await openStore(copy, { ...OPTIONS, ...options })
    // This waits until queues and index are built.
    await store.query('T', 'none')
    return store.writtenOffset
  } catch (error) {
    return codeOf(error)
  } finally {
    remove(copy, '')
  }
}

function expectWholeCommits(end: number | string): void {
  expect(end).toBeTypeOf('number')
  expect(offsets.filter((offset) => offset < Number(end)).length % COMMIT_RECORDS).toBe(0)
}

async function expectAgreement(root: string): Promise<void> {
  const { code, damageCount } = await verify(root)
  const started = await start(root)
  if (code === undefined) expectWholeCommits(started)
  else expect(started).toBe(code)
  if (code === 'STORE_LOG_CORRUPT') {
    expect(damageCount).toBeGreaterThan(0)
    expectWholeCommits(await start(root, { onCorruption: 'cut' }))
  }
  const planned = repairStore(files, root, { isDryRun: true, isWholeLog: false })
  const { cut, problems } = repairStore(files, root, { isDryRun: false, isWholeLog: false })
  expect(cut).toEqual(planned.cut)
  expect(cut !== undefined || problems.length > 0).toBe(code !== undefined)
  if (code === undefined) return
  const repaired = await start(root)
  expectWholeCommits(repaired)
  if (cut !== undefined) expect(repaired).toBe(cut.offset)
  expect((await verify(root)).code).toBeUndefined()
}

function copyOf(stop: (typeof STOPS)[number]): string {
  const root = join(folder.path, 'damaged')
  remove(root, '')
  cpSync(join(folder.path, stop), root, { recursive: true })
  return root
}

const SEED = firstSeed()
const OTHER_NAMES = Object.keys(OTHER_DAMAGES)
/** Every kind of damage in every run, and every combination in a long one. */
const CASES = Object.keys(LOG_DAMAGES).flatMap((log, at) => {
  const others = isLong ? OTHER_NAMES : [OTHER_NAMES[(SEED + at) % OTHER_NAMES.length]!]
  const stops = isLong
    ? STOPS
    : [STOPS[(Math.floor(SEED / OTHER_NAMES.length) + at) % STOPS.length]!]
  return others.flatMap((other) => stops.map((stop) => ({ log, other, stop })))
})

test.each(CASES.map((one, at) => ({ ...one, at })))(
  `all three agree on $log with $other after a $stop stop (seed ${SEED})`,
  async ({ log, other, stop, at }) => {
    const random = new SeededRandom(SEED + at)
    const root = copyOf(stop)
    LOG_DAMAGES[log]!(root, random)
    OTHER_DAMAGES[other]!(root, random)
    await expectAgreement(root)
  },
)

test('verify reports a flushed end that is gone although no queue refers to it', async () => {
  const root = copyOf('clean')
  fill(root, offsets.at(-2)!, 0)
  remove(root, 'consumequeue', 'index')
  expect(verificationReport(root, await verifyStore(root, { all: true }))).toMatchObject({
    isDamaged: true,
    damages: [{ offset: offsets.at(-2), found: 'zeros instead of a record' }],
    startError: { code: 'STORE_LOG_CORRUPT' },
  })
})

test('every cut at the last record of a commit removes its first one', async () => {
  const root = copyOf('killed')
  rot(root, offsets.at(-1)!)
  expect(await start(root, { onCorruption: 'cut' })).toBe(offsets.at(-COMMIT_RECORDS))
  const { cut } = repairStore(files, root, { isDryRun: true, isWholeLog: false })
  expect(cut).toMatchObject({
    offset: offsets.at(-COMMIT_RECORDS),
    lostRecords: new Map([['T', 2]]),
  })
  rot(root, offsets[5]!)
  repairStore(files, root, { isDryRun: false, isWholeLog: true })
  expect(await start(root)).toBe(offsets[3])
})

test('a repair counts the records after a lost segment', () => {
  const root = copyOf('clean')
  rmSync(segmentAt(root, SEGMENT_BYTES))
  const { cut } = repairStore(files, root, { isDryRun: true, isWholeLog: false })
  const lostCount = offsets.filter((offset) => offset >= 2 * SEGMENT_BYTES).length
  expect(cut).toMatchObject({ offset: SEGMENT_BYTES, lostRecords: new Map([['T', lostCount]]) })
})

/**
 * A closed store whose commits set the position `p` to their number.
 * @returns the physical offsets of each commit and of its record with positions
 */
async function storeWithPositions(root: string): Promise<{ start: number; record: number }[]> {
  remove(root, '')
  await using store = await openStore(root, OPTIONS)
  const commits = []
  for (let p = 0; p < 30; p += 1) {
    const message = { topic: 'T', body: 'x'.repeat(BODY_BYTES) }
    const offset = (await store.commit([message], { positions: { p } }))[0]!.physicalOffset
    for await (const { totalBytes } of store.scan({ topic: 'T', from: p })) {
      commits.push({ start: offset, record: offset + totalBytes })
    }
  }
  await store.append({ topic: 'T', body: 'last' })
  return commits
}

test.each([29, 3])('all agree on corrupt positions in commit %i, and cut there', async (number) => {
  const root = join(folder.path, 'positions')
  const commit = (await storeWithPositions(root))[number]!
  rot(root, commit.record)
  const code = 'STORE_LOG_CORRUPT'
  expect([await start(root), (await verify(root)).code]).toEqual([code, code])
  await expect(ThreadedStore.open(root, OPTIONS)).rejects.toMatchObject({ code })
  expect(await start(root, { onCorruption: 'cut' })).toBe(commit.start)
  const { cut } = repairStore(files, root, { isDryRun: false, isWholeLog: false })
  expect(cut?.offset).toBe(commit.start)
  await using store = await openStore(root, OPTIONS)
  expect([store.position('p'), store.range('T').maxOffset]).toEqual([number - 1, number])
})

test('corrupt positions that a later record has replaced cost nothing', async () => {
  const root = join(folder.path, 'positions')
  const commits = await storeWithPositions(root)
  {
    // This carries all positions over to a new record.
    await using store = await openStore(root, OPTIONS)
    await store.trim({ before: SEGMENT_BYTES })
  }
  rot(root, commits.at(-1)!.record)
  expect((await verify(root)).code).toBeUndefined()
  expect(repairStore(files, root, { isDryRun: false, isWholeLog: false }).cut).toBeUndefined()
  await using store = await openStore(root, OPTIONS)
  expect([store.position('p'), store.range('T').maxOffset]).toEqual([29, 31])
})

test.each([
  [0, 'position "p" is removed: it was 29'],
  [20, 'position "p" returns from 29 to 19'],
])('a repair at commit %i says: %s', async (number, line) => {
  const root = join(folder.path, 'positions')
  rot(root, (await storeWithPositions(root))[number]!.start)
  const options = { isDryRun: true, isWholeLog: true }
  expect(formatRepair(repairStore(files, root, options), options)).toContain(line)
})

test('a repair of a long segment keeps the log, and sets the excess aside', async () => {
  const root = copyOf('clean')
  const end = await start(root)
  appendFileSync(segmentAt(root, 0), 'excess')
  expect(repairStore(files, root, { isDryRun: false, isWholeLog: false }).cut).toBeUndefined()
  expect(await start(root)).toBe(end)
  const kept = readdirSync(join(root, 'agena')).filter((name) => name.includes('excess'))
  expect(kept.map((name) => readFileSync(join(root, 'agena', name), 'utf8'))).toEqual(['excess'])
})

test('verify reports a unit that leads before the start of a trimmed log', async () => {
  const root = copyOf('clean')
  {
    await using store = await openStore(root, OPTIONS)
    await store.trim({ before: SEGMENT_BYTES })
  }
  // The rebuilt queue of this record has a gap.
  fill(root, offsets.at(-6)! + QUEUE_ID_LOW_AT, 7, 1)
  remove(root, 'consumequeue')
  await (await openStore(root, OPTIONS)).close()
  expect((await verifyStore(root, { all: true })).damagedQueues).toMatchObject([{ queueId: 0 }])
})

test.each([0, 3, 200])('verify blames a record whose queue offset became %i', async (wrong) => {
  const root = copyOf('clean')
  const offset = offsets.at(-6)!
  fill(root, offset + QUEUE_OFFSET_LOW_AT, wrong, 1)
  const text = formatVerification(verificationReport(root, await verifyStore(root, { all: true })))
  expect(text).toContain(`record at ${offset} wrongly says it is topic T, queue 0, offset ${wrong}`)
  expect(text).toContain(`Keep ${join(root, 'consumequeue')}`)
  expect(text).not.toContain('the next start rebuilds')
})

test('data that only RocketMQ can read is reported, and stays after a repair', async () => {
  const root = copyOf('clean')
  writeFileSync(join(root, 'consumequeue', 'CURRENT'), 'MANIFEST-000001')
  const code = 'STORE_FORM_UNSUPPORTED'
  expect([await start(root), (await verify(root)).code]).toEqual([code, code])
  expect(repairStore(files, root, { isDryRun: false, isWholeLog: false }).error?.code).toBe(code)
})
