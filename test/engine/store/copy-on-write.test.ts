/** Goal: a store opens on a full disk on which every change takes space. */
import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { DiskReserve, withReserve } from '../../../engine/file/disk-reserve.ts'
import { takeStoreLock } from '../../../engine/file/store-lock.ts'
import { saveIndexMark } from '../../../engine/queue/index-mark.ts'
import { IndexStore } from '../../../engine/queue/index-store.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'

const WORK = '/store/agena'

test('the lock needs no space', () => {
  const disk = new MemoryDisk()
  disk.fill()
  takeStoreLock(disk, '/lock')
  expect(() => takeStoreLock(disk, '/lock')).toThrow('is locked')
})

test('a cut of the index that has failed is repeated from its newest file', () => {
  const disk = new MemoryDisk()
  const index = new IndexStore(disk, {
    directory: '/index',
    workDirectory: WORK,
    slotCount: 7,
    entryCount: 10,
  })
  for (let offset = 1; offset < 15; offset += 1) index.put(offset, offset, 1000)
  index.writeHeader()
  saveIndexMark(disk, WORK, index.mark(15))
  disk.fill()
  expect(() => index.cut(5, { wasAborted: true })).toThrow('ENOSPC')
  disk.setSpace({ totalBytes: MIB, freeBytes: MIB, availableBytes: MIB })
  index.cut(5, { wasAborted: true })
  expect([index.endPhysicalOffset, disk.list('/index').length]).toEqual([4, 1])
})

test.each(['zero', 'discard'] as const)('a cut by %s uses the reserve', (call) => {
  const disk = new MemoryDisk()
  new DiskReserve(disk, WORK).fill(MIB)
  const fd = disk.open('/store/file', 'create')
  disk.fill()
  expect(() => disk[call](fd, 20, 100)).toThrow('ENOSPC')
  withReserve(disk, WORK, 'opening')[call](fd, 20, 100)
  expect(disk.list(`${WORK}/reserve`)).toHaveLength(15)
})
