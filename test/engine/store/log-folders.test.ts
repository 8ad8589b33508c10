/**
 * A log in separate folders, for example on other disks: the folders of old and new segments, and
 * refused starts that change nothing while a part of the log is missing.
 */

import { describe, expect, it } from 'vitest'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { segmentName } from '../../../engine/format/segment-name.ts'
import type { StoreOptions } from '../../../engine/store/store-options.ts'
import { repairStore } from '../../../engine/store/store-repair.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { segmentNames } from '../../helpers/segment-names.ts'
import { separated } from '../../helpers/separate-disks.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const ROOT = '/data/store'
const SEGMENT_BYTES = 16 * 1024
const SIZES = {
  segmentBytes: SEGMENT_BYTES,
  messageBytesMax: 8 * 1024,
  consumeQueueFileBytes: 20 * 16,
  indexSlotCount: 16,
  indexEntryCount: 64,
} satisfies StoreOptions
const TWO = { logDirectories: ['/fast-b/log', '/fast-a/log'] }

function open(files: FileSystem, options: StoreOptions = {}): SteppedStore {
  return new SteppedStore(files, ROOT, { ...SIZES, ...options })
}

/** A store with `count` messages of 1 KiB, after a clean stop. */
function filled(count: number, options: StoreOptions = {}, files = new MemoryDisk()): MemoryDisk {
  const stepped = open(files, options)
  append(stepped, count)
  stepped.close()
  return files
}

function append(stepped: SteppedStore, count: number): void {
  for (let index = 0; index < count; index += 1) {
    stepped.append({ body: `${index}`.padEnd(1024, '.'), keys: 'k' })
  }
}

function countOf(stepped: SteppedStore): number {
  stepped.reput()
  return stepped.readAll().length
}

/** Returns all paths on the disk, and the content of files. */
function everything(disk: MemoryDisk, folder = '/'): Record<string, string> {
  const found: Record<string, string> = {}
  for (const name of disk.list(folder)) {
    const path = `${folder === '/' ? '' : folder}/${name}`
    if (disk.isDirectory(path)) {
      Object.assign(found, { [path]: 'folder' }, everything(disk, path))
      continue
    }
    const fd = disk.open(path, 'read')
    const bytes = Buffer.alloc(disk.sizeBytes(fd))
    disk.read(fd, bytes, 0, bytes.length, 0)
    disk.close(fd)
    found[path] = bytes.toString('latin1')
  }
  return found
}

function move(disk: MemoryDisk, from: string, to: string): void {
  disk.makeDirectory(to)
  for (const name of disk.list(from)) {
    if (!disk.isDirectory(`${from}/${name}`)) disk.rename(`${from}/${name}`, `${to}/${name}`)
  }
}

function expectRefused(disk: MemoryDisk, options: StoreOptions, reason: string): void {
  const before = everything(disk)
  for (const onCorruption of ['refuse', 'cut'] as const) {
    const refusal = expect.objectContaining({
      code: 'STORE_LOG_MISSING',
      message: expect.stringContaining(reason),
    })
    expect(() => open(disk, { ...options, onCorruption })).toThrow(refusal)
  }
  expect(everything(disk)).toEqual(before)
}

describe('a log outside of its store', () => {
  it('puts its segments into the folders in turn, and is found there again', () => {
    const disk = filled(50, TWO)
    const [first, second, third, fourth] = [0, 1, 2, 3].map((n) => segmentName(n * SEGMENT_BYTES))
    expect(disk.list('/fast-a/log')).toEqual([first, third, 'agena'])
    expect(disk.list('/fast-b/log')).toEqual([second, fourth, 'agena'])
    expect(disk.exists(`${ROOT}/commitlog`)).toBe(false)
    const again = open(disk, TWO)
    expect(countOf(again)).toBe(50)
    append(again, 20)
    expect(countOf(again)).toBe(70)
  })

  it('creates no segment in a read-only folder, but is read from there', () => {
    const disk = filled(20)
    const log = { logDirectories: ['/fast-a/log'], readOnlyLogDirectories: [`${ROOT}/commitlog`] }
    const again = open(disk, log)
    append(again, 30)
    expect(countOf(again)).toBe(50)
    expect(segmentNames(`${ROOT}/commitlog`, disk)).toHaveLength(2)
    expect(disk.list('/fast-a/log').length).toBeGreaterThan(2)
  })

  it('is opened after Java, which leaves only segments, and beside a lost+found folder', () => {
    const disk = filled(10)
    disk.unlink(`${ROOT}/agena/durable`)
    disk.unlink(`${ROOT}/agena/end.json`)
    move(disk, `${ROOT}/commitlog`, '/fast-a/log')
    disk.makeDirectory('/fast-a/log/lost+found')
    expect(countOf(open(disk, { logDirectories: ['/fast-a/log/'] }))).toBe(10)
  })

  it('is opened after Java failed to create a segment', () => {
    const disk = filled(10)
    disk.open(`${ROOT}/commitlog/${segmentName(SEGMENT_BYTES)}`, 'create')
    const again = open(disk)
    append(again, 20)
    expect(countOf(again)).toBe(30)
  })

  it('can belong to only one store', () => {
    const disk = new MemoryDisk()
    const stepped = open(disk, TWO)
    const other = () => new SteppedStore(disk, '/data/other', { ...SIZES, ...TWO })
    expect(other).toThrow(expect.objectContaining({ code: 'STORE_LOCKED' }))
    stepped.close()
    expect(other).toThrow(expect.objectContaining({ code: 'STORE_LOG_FOREIGN' }))
  })

  it('has its unfinished and removed files on its own disk', () => {
    const disk = new MemoryDisk()
    const files = separated(disk)
    const stepped = open(files, TWO)
    append(stepped, 30)
    stepped.kill()
    const stray = disk.open(`/fast-a/log/${segmentName(8 * SEGMENT_BYTES)}`, 'create')
    disk.setLength(stray, SEGMENT_BYTES)
    expect(countOf(open(files, { ...TWO, onCorruption: 'cut' }))).toBe(30)
    expect(disk.list('/fast-a/log/agena')).toContain(`cut-${segmentName(8 * SEGMENT_BYTES)}`)
  })
})

describe('a missing log', () => {
  it('makes the start fail with the searched folders, and changes nothing', () => {
    const disk = filled(10)
    move(disk, `${ROOT}/commitlog`, '/elsewhere')
    expectRefused(disk, {}, `there is no message in ${ROOT}/commitlog`)
    expectRefused(disk, TWO, 'there is no message in /fast-b/log, /fast-a/log')
    move(disk, '/elsewhere', `${ROOT}/commitlog`)
    expect(countOf(open(disk))).toBe(10)
  })

  it('is noticed from each file that was built from it', () => {
    const disk = filled(10)
    for (const folder of ['commitlog', 'agena']) {
      for (const name of segmentNames(`${ROOT}/${folder}`, disk))
        disk.unlink(`${ROOT}/${folder}/${name}`)
    }
    expectRefused(disk, {}, `${ROOT}/consumequeue refers to messages`)
    move(disk, `${ROOT}/consumequeue/T/0`, '/queue')
    expectRefused(disk, {}, `${ROOT}/index refers to messages`)
    move(disk, `${ROOT}/index`, '/index')
    expectRefused(disk, {}, `according to ${ROOT}/checkpoint`)
    disk.unlink(`${ROOT}/checkpoint`)
    expect(countOf(open(disk))).toBe(0)
  })

  it('is noticed even if a start without its disk has created a new segment', () => {
    const disk = filled(10)
    for (const name of disk.list(`${ROOT}/agena`)) disk.unlink(`${ROOT}/agena/${name}`)
    const path = `${ROOT}/commitlog/${segmentName(0)}`
    disk.unlink(path)
    disk.setLength(disk.open(path, 'create'), SEGMENT_BYTES)
    expectRefused(disk, {}, `there is no message in ${ROOT}/commitlog`)
  })

  it('is not assumed when all messages have expired', () => {
    const disk = filled(50)
    for (const name of segmentNames(`${ROOT}/commitlog`, disk))
      disk.unlink(`${ROOT}/commitlog/${name}`)
    const next = disk.open(`${ROOT}/commitlog/${segmentName(4 * SEGMENT_BYTES)}`, 'create')
    disk.setLength(next, SEGMENT_BYTES)
    for (const name of disk.list(`${ROOT}/agena`)) disk.unlink(`${ROOT}/agena/${name}`)
    const again = open(disk)
    append(again, 1)
    again.reput()
    expect(again.readAll().map(({ queueOffset }) => queueOffset)).toEqual([50])
  })

  it('is found in its old folder after a change of the setting', () => {
    const disk = filled(10)
    expectRefused(disk, TWO, `Its segments are in ${ROOT}/commitlog`)
    move(disk, `${ROOT}/commitlog`, '/fast-a/log')
    const stepped = open(disk, TWO)
    expect(countOf(stepped)).toBe(10)
    stepped.close()
    expectRefused(disk, {}, 'Its segments are in /fast-a/log')
  })
})

describe('a missing part of a log', () => {
  it('makes the start fail when a used folder is empty, as without its disk', () => {
    const disk = filled(50, TWO)
    move(disk, '/fast-a/log', '/unmounted')
    for (const name of ['lock', 'identity.json']) disk.unlink(`/fast-a/log/agena/${name}`)
    disk.removeDirectory('/fast-a/log/agena')
    expectRefused(disk, TWO, '/fast-a/log is missing or empty')
    disk.makeDirectory('/fast-a/log/agena')
    const gap = expect.objectContaining({ code: 'STORE_FILE_INVALID' })
    expect(() => open(disk, TWO)).toThrow(gap)
  })

  it('makes the start fail when its folder is no longer configured', () => {
    const disk = filled(50)
    const names = segmentNames(`${ROOT}/commitlog`, disk)
    disk.makeDirectory('/fast-a/log')
    for (const name of names.slice(2)) {
      disk.rename(`${ROOT}/commitlog/${name}`, `/fast-a/log/${name}`)
    }
    expectRefused(
      disk,
      { logDirectories: ['/fast-a/log'] },
      `is in ${ROOT}/commitlog, which is not`,
    )
    const log = { logDirectories: ['/fast-a/log'], readOnlyLogDirectories: [`${ROOT}/commitlog`] }
    expect(countOf(open(disk, log))).toBe(50)
  })

  it('makes the start fail after Java if a folder is missing and the log starts late', () => {
    const disk = filled(50)
    disk.unlink(`${ROOT}/commitlog/${segmentName(0)}`)
    for (const name of disk.list(`${ROOT}/agena`)) disk.unlink(`${ROOT}/agena/${name}`)
    const log = { logDirectories: [`${ROOT}/commitlog`, '/fast-a/log'] }
    expectRefused(disk, log, '/fast-a/log is missing or empty')
    disk.makeDirectory('/fast-a/log')
    expect(open(disk, log).store.log.segments.startOffset).toBe(SEGMENT_BYTES)
  })

  it('makes the start fail after Java when queues refer to missing segments at the end', () => {
    const disk = filled(50)
    for (const name of disk.list(`${ROOT}/agena`)) disk.unlink(`${ROOT}/agena/${name}`)
    const [, ...later] = segmentNames(`${ROOT}/commitlog`, disk)
    for (const name of later) disk.unlink(`${ROOT}/commitlog/${name}`)
    const refusal = expect.objectContaining({ code: 'STORE_LOG_CORRUPT' })
    expect(() => open(disk)).toThrow(refusal)
    const { cut } = repairStore(disk, ROOT, { isDryRun: false, isWholeLog: false })
    expect(cut?.offset).toBe(SEGMENT_BYTES)
    const again = open(disk)
    expect(countOf(again)).toBeGreaterThan(10)
    expect(countOf(again)).toBeLessThan(20)
  })
})
