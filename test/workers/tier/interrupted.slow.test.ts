/**
 * Goal: wherever a writer dies or loses a response, the tier holds a whole store, the next attempt
 * completes it, and no garbage stays.
 * Method: the same uploads and deletions again and again, with a fault at each request in turn.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { segmentPath, storeLayout } from '../../../engine/file/store-layout.ts'
import { BuiltCounts } from '../../../engine/queue/built-counts.ts'
import { parseStoreOptions } from '../../../engine/store/store-options.ts'
import { manifestCopyPath } from '../../../engine/store/tier-mark.ts'
import { endOf, keysOf, MANIFEST_KEY, sealedEndOf } from '../../../engine/tier/manifest.ts'
import { openStore } from '../../../workers/index.ts'
import type { ObjectStore } from '../../../workers/tier/object-store.ts'
import { SharedManifest } from '../../../workers/tier/shared-manifest.ts'
import { loadTables, piecesOf } from '../../../workers/tier/tier-contents.ts'
import { Uploader } from '../../../workers/tier/uploader.ts'
import { numbered, SEGMENT_BYTES, SIZES, tieredPlace } from './tiered-store.ts'

const FAULT = new Error('planted')
type Change = <Result>(apply: () => Result) => Result

/** @param change runs each request that changes something, except for leases */
function inMemory(objects: Map<string, Buffer>, change: Change = (apply) => apply()): ObjectStore {
  const versionOf = (key: string) => objects.get(key)?.toString('base64')
  return {
    get: async (key) => objects.get(key) && { bytes: objects.get(key)!, version: versionOf(key)! },
    versionOf: async (key) => versionOf(key),
    read: async (key, position, [target]) => void objects.get(key)!.copy(target!, 0, position),
    put: async (key, content) => {
      if (key.startsWith('lease/')) return 0
      const bytes = Buffer.isBuffer(content) ? content : Buffer.alloc(content.sizeBytes)
      if (!Buffer.isBuffer(content)) await content.read(bytes)
      expect(objects.has(key), `${key} is written once`).toBe(false)
      change(() => objects.set(key, bytes))
      return crc32(bytes)
    },
    replace: async (key, bytes, version) =>
      change(() =>
        versionOf(key) === version ? objects.set(key, bytes) && versionOf(key) : undefined,
      ),
    async *list(folder) {
      for (const [key, { length }] of objects)
        if (key.startsWith(folder)) yield { key, sizeBytes: length }
    },
    delete: async (key) => void change(() => objects.delete(key)),
    discardUnfinished: async () => undefined,
    close: () => undefined,
  }
}

test.each([
  ['dies before', 'never', true],
  ['dies after', 'at once', true],
  ['loses the response to', 'at once', false],
  ['is overtaken by', 'late', false],
] as const)('a writer that %s any request', async (_, applied, isKilled) => {
  using place = tieredPlace()
  const ends: number[] = []
  {
    await using store = await openStore(place.root, SIZES)
    for (const count of [3, 3, 30, 30, 1]) {
      await store.appendBatch(numbered('log', 0, count))
      ends.push(store.writtenOffset)
    }
  }
  const layout = storeLayout(place.root)
  const config = parseStoreOptions({ consumeQueueFileBytes: SIZES.consumeQueueFileBytes })
  const shared = { counts: new BuiltCounts().buffer, rate: new BigInt64Array(1) }
  const setup = { layout, config, segmentBytes: SEGMENT_BYTES, ...shared }
  mkdirSync(layout.config)
  let stored = new Map<string, Buffer>()
  const load = () => new SharedManifest(inMemory(stored)).load()

  async function round(uploader: Uploader, endOffset: number) {
    await uploader.claim(0, { startOffset: 0, endOffset })
    for (const name of ['delayOffset', 'topics'])
      writeFileSync(join(layout.config, `${name}.json`), `${endOffset}`)
    uploader.takeProgress()
    const moment = { takenMs: 0, localOffset: 0, neededOffset: 0, isReplicated: false, endOffset }
    uploader.takeDecisions({ ...moment, lastRecordOffset: -1, spentOffsets: new Map() })
    while (sealedEndOf((await load())!.history) + SEGMENT_BYTES <= endOffset)
      await uploader.putSegment()
    await uploader.putTail()
    if (endOffset > 4 * SEGMENT_BYTES) await uploader.dropBefore(2 * SEGMENT_BYTES)
    await uploader.sweep()
  }

  async function expectWhole() {
    const manifest = await load()
    if (manifest === undefined) return
    let offset = manifest.history.startOffset
    for (const { key, endOffset } of piecesOf(manifest)) {
      const start = offset - (offset % SEGMENT_BYTES)
      const local = readFileSync(segmentPath(layout.commitLog, start))
      expect(stored.get(key)?.equals(local.subarray(offset - start, endOffset - start))).toBe(true)
      offset = endOffset
    }
    const tables = await loadTables(inMemory(stored), manifest)
    expect(Number(tables.get('config/topics.json') ?? 0)).toBeGreaterThanOrEqual(offset)
    expect(Number(tables.get('config/delayOffset.json') ?? 0)).toBeLessThanOrEqual(offset)
  }

  let faultAt = 0
  for (let requestCount = 1; faultAt < requestCount; faultAt += 1) {
    let late: (() => unknown) | undefined
    stored = new Map()
    requestCount = 0
    rmSync(manifestCopyPath(layout), { force: true })
    const objects = inMemory(stored, (apply) => {
      late?.()
      late = undefined
      requestCount += 1
      if (requestCount !== faultAt + 1) return apply()
      if (applied === 'at once') apply()
      if (applied === 'late') late = apply
      throw FAULT
    })
    const uploaders = [new Uploader(objects, nodeFileSystem(), setup)]
    for (const endOffset of ends) {
      for (let attempt = 0; ; attempt += 1) {
        const [end] = await Promise.allSettled([round(uploaders[0]!, endOffset)])
        await expectWhole()
        if (end.status === 'fulfilled') break
        if (end.reason !== FAULT && !(applied === 'late' && attempt === 1)) throw end.reason
        if (isKilled) uploaders.unshift(new Uploader(objects, nodeFileSystem(), setup))
      }
    }
    const manifest = (await load())!
    const named = [MANIFEST_KEY, ...keysOf(manifest)].filter((key) => !key.startsWith('lease/'))
    expect([...stored.keys()].sort()).toEqual(named.sort())
    expect(endOf(manifest)).toBe(ends.at(-1))
    expect(manifest.history.queues).toMatchObject([{ minOffset: 32, endOffset: 64 }])
    await Promise.allSettled(uploaders.map((uploader) => uploader.release()))
  }
  expect(faultAt).toBeGreaterThan(40)
})
