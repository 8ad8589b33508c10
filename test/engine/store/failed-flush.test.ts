/**
 * Goal: nothing counts as durable that a failed sync has left in the page cache.
 * Method: one sync of the simulated disk fails. The work continues, and then the power is lost.
 */
import { join } from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { readWholeFile } from '../../../engine/file/file-system.ts'
import { segmentPath, storeLayout } from '../../../engine/file/store-layout.ts'
import { createTimerRecord } from '../../../engine/format/timer-format.ts'
import { cutStore } from '../../../engine/store/store-cut.ts'
import { StreamEnds, streamEndsPath } from '../../../engine/stream/stream-ends.ts'
import type { Steps } from '../../../engine/stream/stream-steps.ts'
import { StreamTable } from '../../../engine/stream/stream-table.ts'
import { UNIT_BYTES, UnitFiles } from '../../../engine/stream/unit-files.ts'
import { TimerFiles } from '../../../engine/timer/timer-files.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const layout = storeLayout('/store')
const segmentBytes = 65_536
const OPTIONS = {
  segmentBytes,
  consumeQueueFileBytes: 6000,
  indexSlotCount: 1000,
  indexEntryCount: 1000,
}

function expectOnDisk(files: MemoryDisk, path: string): void {
  const cached = readWholeFile(files, path)!
  files.crash()
  expect(readWholeFile(files, path)?.equals(cached)).toBe(true)
}

describe('a start after a failed flush', () => {
  // Time has to pass for a checkpoint to cover a segment.
  let nowMs = 1_800_000_000_000
  const clock = () => (nowMs += 1000)
  const open = (files: MemoryDisk) => new SteppedStore(files, layout.root, OPTIONS, { clock })

  function appendFlushed(store: SteppedStore, count: number): void {
    for (let at = 0; at < count; at += 1) store.append({ body: 'x'.repeat(900), keys: `k${at}` })
    store.reput()
    store.flush()
    store.syncQueues()
  }

  /** Of 170 messages in three segments, the last 90 are flushed in vain. */
  function failIn(folder: string, fileNumber = 1) {
    const files = new MemoryDisk()
    const store = open(files)
    appendFlushed(store, 80)
    const path = join(folder, files.list(folder)[fileNumber]!)
    files.failNextSync(path)
    expect(() => appendFlushed(store, 90)).toThrow('EIO')
    store.kill()
    return { files, path, lastOffset: store.store.log.lastPhysicalOffset }
  }

  test.each([
    ['a full segment', layout.commitLog, 1],
    ['the last segment', layout.commitLog, 2],
    ['a queue', join(layout.consumeQueue, 'T', '0'), 0],
    ['the index', layout.index, 0],
  ])('writes %s again', (_, folder, fileNumber) => {
    const { files, path } = failIn(folder, fileNumber)
    const store = open(files)
    // Otherwise the simulated disk would not notice that mapped slots were cut and set again.
    files.syncAll()
    appendFlushed(store, 5)
    store.close()
    expectOnDisk(files, path)
    expect(open(files).readAll()).toHaveLength(175)
  })

  test('does so after a cut of the closed store, too', () => {
    const { files, path, lastOffset: offset } = failIn(layout.commitLog)
    const listing = { startOffsets: [0, segmentBytes, 2 * segmentBytes], segmentBytes }
    cutStore({ files, layout, logger: silentLogger }, listing, { offset, lastTimestampMs: 0 })
    open(files).close()
    expectOnDisk(files, path)
  })

  test('fails if the cache drops records after the scan, and the next one cuts them', () => {
    const { files, path } = failIn(layout.commitLog)
    const openFile = files.open.bind(files)
    vi.spyOn(files, 'open').mockImplementation((opened, intent) => {
      if (opened === path && intent === 'write') files.evict()
      return openFile(opened, intent)
    })
    expect(() => open(files)).toThrow(expect.objectContaining({ code: 'STORE_IO_FAILED' }))
    const store = open(files)
    store.reput()
    expect(store.readAll()).toHaveLength(80)
  })
})

describe('the next save of the timer', () => {
  const LOG = segmentPath(join(layout.root, 'timerlog'), 0)
  const WHEEL = join(layout.root, 'timerwheel')
  const open = (files: MemoryDisk) =>
    new TimerFiles({ files, layout, logFileBytes: 4096 }, { endOffset: 1, queueOffsetOf: () => 0 })

  function save(files: MemoryDisk, timer: TimerFiles): void {
    for (const fd of timer.write()) files.sync(fd)
  }

  function failAt(path: string) {
    const files = new MemoryDisk()
    const timer = open(files)
    timer.log.write()
    files.syncAll()
    const record = { ...createTimerRecord(), before: -1, slotMs: 5000, recordBytes: 100 }
    timer.wheel.enter(record, timer.log.append(record))
    files.failNextSync(path)
    expect(() => save(files, timer)).toThrow('EIO')
    return { files, timer }
  }

  test.each([
    [LOG, false],
    [LOG, true],
    [WHEEL, false],
    [WHEEL, true],
  ])('writes %s again (after a restart: %s)', (path, isRestarted) => {
    const { files, timer } = failAt(path)
    save(files, isRestarted ? open(files) : timer)
    expectOnDisk(files, path)
  })

  test('fails if the cache has dropped its records', () => {
    const { files, timer } = failAt(LOG)
    files.evict()
    expect(() => save(files, timer)).toThrow(expect.objectContaining({ code: 'STORE_IO_FAILED' }))
  })
})

describe('streams', () => {
  function run(files: MemoryDisk, steps: Steps<unknown>): void {
    for (const call of steps) {
      try {
        if (call?.kind === 'sync') files.sync(call.fd)
        if (call?.kind === 'rename') files.rename(call.from, call.to)
      } catch (error) {
        steps.throw(error)
      }
    }
    files.syncAll()
  }

  test('write their units again', () => {
    const files = new MemoryDisk()
    const units = new UnitFiles({ files, folder: layout.work, unitsPerFile: 100 })
    units.write(150, Buffer.alloc(UNIT_BYTES, 1), 0, UNIT_BYTES)
    files.failNextSync(units.pathOf(150))
    expect(() => run(files, units.sync(150, 151))).toThrow('EIO')
    run(files, units.sync(150, 151))
    expectOnDisk(files, units.pathOf(150))
  })

  test('do not load ends whose sync has failed', () => {
    const files = new MemoryDisk()
    files.makeDirectory(layout.work)
    const ends = new StreamEnds(files, layout.work)
    const table = new StreamTable()
    run(files, ends.save(table, 100))
    files.failNextSync(streamEndsPath(layout.work))
    expect(() => run(files, ends.save(table, 200, new Uint8Array()))).toThrow('EIO')
    const loaded = new StreamEnds(files, layout.work)
    run(files, loaded.load())
    expect(loaded.completeOffset).toBe(100)
  })
})
