/**
 * Goal: the reserve gives way to important work first, and is only complete with all its blocks.
 */
import { describe, expect, it } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { DiskReserve, withReserve } from '../../../engine/file/disk-reserve.ts'
import { replaceSmallFile } from '../../../engine/file/replace-small-file.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'

const WORK = '/root/agena'
const FOLDER = `${WORK}/reserve`

/** Has blocks only for so many files of the reserve and other data together. */
class TightDisk extends MemoryDisk {
  roomCount = Number.POSITIVE_INFINITY
  code = 'ENOSPC'

  override allocate(...values: Parameters<MemoryDisk['allocate']>): boolean {
    this.#assertRoom(0)
    return super.allocate(...values)
  }

  override write(...values: Parameters<MemoryDisk['write']>): number {
    this.#assertRoom(1)
    return super.write(...values)
  }

  #assertRoom(count: number): void {
    if (this.list(FOLDER).length + count <= this.roomCount) return
    throw Object.assign(new Error(this.code), { code: this.code })
  }
}

function filled(): { disk: TightDisk; reserve: DiskReserve } {
  const disk = new TightDisk()
  const reserve = new DiskReserve(disk, WORK)
  expect(reserve.fill(MIB)).toBe(true)
  return { disk, reserve }
}

function save(disk: TightDisk): void {
  const file = { path: '/root/checkpoint', workDirectory: WORK }
  replaceSmallFile(withReserve(disk, WORK, 'progress'), file, Buffer.from('x'))
}

describe('the reserve of disk space', () => {
  it('leaves files for more important work', () => {
    const { disk, reserve } = filled()
    const left = (['building', 'progress', 'opening'] as const).map((use) => {
      while (reserve.release(use));
      return disk.list(FOLDER).length
    })
    expect(left).toEqual([4, 2, 0])
  })

  it('frees only as much as a call needs, and is incomplete until there is room again', () => {
    const { disk, reserve } = filled()
    disk.roomCount = 14
    save(disk)
    expect(disk.list(FOLDER)).toHaveLength(13)
    expect(reserve.fill(MIB)).toBe(false)
    expect(disk.list(FOLDER)).toHaveLength(14)
    disk.roomCount = 16
    expect(reserve.fill(MIB)).toBe(true)
  })

  it('passes the error on when it is used up', () => {
    const { disk } = filled()
    disk.roomCount = 0
    expect(() => save(disk)).toThrow('ENOSPC')
    expect(disk.list(FOLDER)).toHaveLength(2)
  })

  it('is not used for other errors', () => {
    const { disk } = filled()
    Object.assign(disk, { roomCount: 15, code: 'EIO' })
    expect(() => save(disk)).toThrow('EIO')
    expect(disk.list(FOLDER)).toHaveLength(16)
  })

  it('does not trust the files of an earlier process to have blocks', () => {
    const { disk, reserve } = filled()
    disk.roomCount = 0
    expect(reserve.fill(MIB)).toBe(true)
    expect(new DiskReserve(disk, WORK).fill(MIB)).toBe(false)
    expect(disk.list(FOLDER)).toHaveLength(16)
  })
})
