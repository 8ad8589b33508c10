/**
 * Goal: a store hashes segments when they are full, including older ones, logs damage, and stops at
 * once when it closes.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { getPriority } from 'node:os'
import { expect, test } from 'vitest'
import type { Logger } from '../../../engine/base/logger.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { segmentPath, storeLayout } from '../../../engine/file/store-layout.ts'
import { parseStoreOptions, type StoreOptions } from '../../../engine/store/store-options.ts'
import { blockHashesPath, listHashedSegments } from '../../../engine/verify/block-hashes.ts'
import { openStore } from '../../../workers/index.ts'
import { BackgroundScrub } from '../../../workers/recovery/background-scrub.ts'
import { flipByte } from '../../helpers/damage.ts'
import { hashStore, scrubPlaceOf } from '../../helpers/hashed-store.ts'
import { unpackStoreFixture } from '../../helpers/store-fixtures.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { until } from '../../helpers/until.ts'

const files = nodeFileSystem()

function startScrub(
  directory: string,
  options: StoreOptions,
  { errors = [] as string[], delayMs = 1, postponedMsMax = 0 } = {},
) {
  const place = scrubPlaceOf(directory)
  const logger: Logger = {
    info: () => undefined,
    warn: () => undefined,
    error: (message) => void errors.push(message),
  }
  return new BackgroundScrub({
    ...place,
    files,
    store: {
      config: parseStoreOptions(options),
      flushedOffset: place.sealedOffset,
      log: { writtenOffset: place.sealedOffset },
    },
    trustedOffset: 0,
    logger,
    delayMs,
    postponedMsMax,
  })
}

/** Keeps the event loop busy until the returned function is called. */
function keepBusy(): () => void {
  const timer = setInterval(() => {
    const endMs = performance.now() + 20
    while (performance.now() < endMs);
  }, 1)
  return () => clearInterval(timer)
}

// At the lowest one, a stop on a busy machine would wait seconds for the thread.
test('older segments are hashed at a low priority, but not the lowest', async () => {
  await using store = await unpackStoreFixture('plain')
  const { layout, startOffsets, sealedOffset } = scrubPlaceOf(store.directory)
  const scrub = startScrub(store.directory, {})
  const sealed = startOffsets.filter((startOffset) => startOffset < sealedOffset)
  await until(() => listHashedSegments(files, layout).length === sealed.length)
  const niceness = readdirSync('/proc/self/task').map((thread) => {
    const fields = readFileSync(`/proc/self/task/${thread}/stat`, 'utf8').split(') ')[1]!.split(' ')
    return Number(fields[16])
  })
  expect(niceness.filter((nice) => nice === Math.min(getPriority() + 10, 19))).toHaveLength(1)
  await scrub.close()
})

test('hashes wait for a busy event loop, but not for ever', async () => {
  await using store = await unpackStoreFixture('plain')
  const { layout } = scrubPlaceOf(store.directory)
  const countOf = (): number => listHashedSegments(files, layout).length
  const free = keepBusy()
  const patient = startScrub(store.directory, {}, { delayMs: 100, postponedMsMax: 60_000 })
  await new Promise((resolve) => setTimeout(resolve, 500))
  expect(countOf()).toBe(0)
  await patient.close()
  const hasty = startScrub(store.directory, {}, { delayMs: 100, postponedMsMax: 200 })
  await until(() => countOf() > 0)
  free()
  await hasty.close()
})

test('a changed byte is logged, and the pass continues', async () => {
  await using store = await unpackStoreFixture('plain')
  const { layout, segmentBytes } = await hashStore(store.directory)
  const file = segmentPath(layout.commitLog, 0)
  flipByte(file, segmentBytes - 1)
  const errors: string[] = []
  const scrub = startScrub(store.directory, { scrubBytesPerSecond: 1024 ** 3 }, { errors })
  await until(() => existsSync(`${layout.work}/scrub.json`))
  const progress = (): string => readFileSync(`${layout.work}/scrub.json`, 'utf8')
  await until(() => progress().includes(`"nextOffset":${2 * segmentBytes}`))
  await scrub.close()
  expect(errors).toHaveLength(1)
  expect(errors[0]).toMatch(
    /^\/.* is corrupt from byte 0 on: a block that does not match its hash.*; in it: topic /,
  )
  expect(errors[0]).toContain(file)
})

test('without the options no hashes are written', async () => {
  await using store = await unpackStoreFixture('plain')
  const { layout } = scrubPlaceOf(store.directory)
  const scrub = startScrub(store.directory, { blockHashBytesPerSecond: 0 })
  scrub.checkSoon()
  await new Promise((resolve) => setTimeout(resolve, 50))
  await scrub.close()
  expect(listHashedSegments(files, layout)).toEqual([])
})

test('closing stops a scrub that would take a minute', async () => {
  await using store = await unpackStoreFixture('plain')
  const { layout, segmentBytes } = scrubPlaceOf(store.directory)
  const scrub = startScrub(store.directory, { blockHashBytesPerSecond: segmentBytes / 64 })
  // The first segment is verified and then hashed, with a check for a stop in between.
  await new Promise((resolve) => setTimeout(resolve, 500))
  await scrub.close()
  expect(listHashedSegments(files, layout)).toEqual([])
})

test('a store hashes each full segment after its flush', async () => {
  using clock = new TestClock()
  using folder = temporaryFolder('background')
  await using store = await openStore(folder.path, { segmentBytes: 64 * 1024, flush: 'sync' })
  const body = Buffer.alloc(10_000, 1)
  await store.appendBatch(Array.from({ length: 14 }, () => ({ topic: 'T', body })))
  const layout = storeLayout(folder.path)
  await clock.hurry(
    until(() => listHashedSegments(files, layout).length === 2),
    5000,
  )
  expect(existsSync(blockHashesPath(layout, 2 * 64 * 1024))).toBe(false)
})
