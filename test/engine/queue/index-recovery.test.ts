/**
 * Index files that do not match the log. Each row of the tables is tested by opening a store with
 * several such files.
 */
import { describe, expect, it } from 'vitest'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { createCheckpoint } from '../../../engine/format/checkpoint-format.ts'
import { indexKeyHash } from '../../../engine/format/index-format.ts'
import { queryIndex } from '../../../engine/queue/index-query.ts'
import { BUILT_INDEX, INDEX_FILES } from '../../../engine/queue/index-recovery.ts'
import { saveCheckpoint } from '../../../engine/store/store-checkpoint.ts'
import { expectRowsTested } from '../../helpers/decision-rows.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const ROOT = '/store'
const INDEX = `${ROOT}/index`
const COUNT = 20
const OPTIONS = {
  segmentBytes: 4096,
  messageBytesMax: 1024,
  consumeQueueFileBytes: 20 * 16,
  indexSlotCount: 8,
  indexEntryCount: 9,
}

class Indexed {
  readonly disk = new MemoryDisk()
  /** Start of a record in the middle of the log. */
  halfOffset = 0

  constructor() {
    const stepped = this.open()
    for (let index = 0; index < COUNT; index += 1) {
      const offset = stepped.append({ body: `${index}`, keys: `key-${index} all` })
      if (index === COUNT / 2) this.halfOffset = offset
    }
    stepped.reput()
    stepped.close()
  }

  open(): SteppedStore {
    return new SteppedStore(this.disk, ROOT, OPTIONS)
  }

  get paths(): string[] {
    return this.disk.list(INDEX).map((name) => `${INDEX}/${name}`)
  }

  change(number: number, change: (fd: number) => void): this {
    const fd = this.disk.open(this.paths[number] ?? '', 'write')
    change(fd)
    this.disk.close(fd)
    return this
  }

  find(key: string): number[] {
    return queryIndex(this.disk, {
      directory: INDEX,
      slotCount: OPTIONS.indexSlotCount,
      entryCount: OPTIONS.indexEntryCount,
      keyHash: indexKeyHash('T', key),
      beginTimestampMs: 0,
      endTimestampMs: Number.MAX_SAFE_INTEGER,
      countMax: 1000,
    }).physicalOffsets
  }
}

/** Opens the store, and expects every key to find its message once. */
function expectWhole(indexed: Indexed): SteppedStore {
  const stepped = indexed.open()
  stepped.reput()
  const offsets = stepped.readAll('T').map(({ physicalOffset }) => physicalOffset)
  expect(offsets).toHaveLength(COUNT)
  expect(indexed.find('all').reverse()).toEqual(offsets)
  for (const [index, offset] of offsets.entries())
    expect(indexed.find(`key-${index}`)).toEqual([offset])
  return stepped
}

describe('the files of an index', () => {
  expectRowsTested(INDEX_FILES)

  it('a foreign file is set aside', () => {
    const indexed = new Indexed()
    indexed.disk.close(indexed.disk.open(`${INDEX}/notes`, 'create'))
    expectWhole(indexed)
    expect(indexed.disk.exists(`${ROOT}/agena/aside-index-notes`)).toBe(true)
  })

  it('an intact index file is kept', () => {
    const indexed = new Indexed()
    const { paths } = indexed
    const { recovered } = expectWhole(indexed).store
    expect(paths.length).toBeGreaterThan(3)
    expect(indexed.paths).toEqual(paths)
    expect(recovered.redoFromOffset).toBe(recovered.endOffset)
  })

  it('an index file of a wrong length is rebuilt', () => {
    for (const change of [-1, 1]) {
      const indexed = new Indexed()
      const lengthened = (fd: number) => {
        indexed.disk.setLength(fd, indexed.disk.sizeBytes(fd) + change)
      }
      const { recovered } = expectWhole(indexed.change(-1 + indexed.paths.length, lengthened)).store
      // The files before it are unchanged.
      expect(recovered.redoFromOffset).toBeGreaterThan(0)
    }
  })

  it('an index file with a bad header is rebuilt', () => {
    for (const [at, value] of [
      [36, OPTIONS.indexEntryCount + 1],
      [32, OPTIONS.indexSlotCount + 1],
      [16, 0x10],
      [24, -1],
    ] as const) {
      const indexed = new Indexed()
      const bytes = Buffer.alloc(4)
      bytes.writeInt32BE(value)
      expectWhole(indexed.change(2, (fd) => indexed.disk.write(fd, bytes, 0, 4, at)))
    }
  })

  it('an index file behind a rebuilt one is rebuilt, too', () => {
    const indexed = new Indexed()
    const { recovered } = expectWhole(
      indexed.change(0, (fd) => indexed.disk.setLength(fd, 7)),
    ).store
    expect(recovered.redoFromOffset).toBe(0)
  })
})

/** Deletes the index mark, as if Java had written the index: only the checkpoint covers it then. */
function withoutMark(indexed: Indexed, indexTimestampMs: number): Indexed {
  indexed.disk.unlink(`${ROOT}/agena/index.json`)
  saveCheckpoint(indexed.disk, storeLayout(ROOT), { ...createCheckpoint(), indexTimestampMs })
  return indexed
}

describe('the end of the index', () => {
  expectRowsTested(BUILT_INDEX)

  it('a missing index is rebuilt from the start of the log', () => {
    const [ofJava, neverOn] = [Date.now(), 0].map((timeMs) => withoutMark(new Indexed(), timeMs))
    for (const indexed of [new Indexed(), ofJava!, neverOn!]) {
      for (const path of indexed.paths) indexed.disk.unlink(path)
      expect(expectWhole(indexed).store.recovered.redoFromOffset).toBe(0)
    }
  })

  it('an index that lost its end is rebuilt from its newest message on', () => {
    for (const indexed of [new Indexed(), withoutMark(new Indexed(), Date.now() + 1000)]) {
      for (const path of indexed.paths.slice(3)) indexed.disk.unlink(path)
      const { redoFromOffset, endOffset } = expectWhole(indexed).store.recovered
      expect(redoFromOffset).toBeGreaterThan(0)
      expect(redoFromOffset).toBeLessThan(endOffset)
    }
  })

  it('an index with everything that was flushed is kept', () => {
    const { redoFromOffset, endOffset } = new Indexed().open().store.recovered
    expect(redoFromOffset).toBe(endOffset)
  })
})

it('is rebuilt completely even if the first start after the loss is killed', () => {
  const indexed = new Indexed()
  for (const path of indexed.paths) indexed.disk.unlink(path)
  for (let round = 0; round < 3; round += 1) {
    const stepped = indexed.open()
    stepped.reputter.reputStep(indexed.halfOffset)
    stepped.kill()
  }
  expect(expectWhole(indexed).readAll('T')).toHaveLength(COUNT)
})
