/** Goal: queues and index change through a mapping only while the disk has space for that. */
import { expect, test, vi } from 'vitest'
import { GIB, MIB } from '../../../engine/base/units.ts'
import { readWholeFile } from '../../../engine/file/file-system.ts'
import { systemPageBytes } from '../../../engine/file/posix.ts'
import { listIndexFiles } from '../../../engine/queue/index-store.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const OPTIONS = {
  segmentBytes: 65_536,
  consumeQueueFileBytes: 100_000,
  indexSlotCount: 7,
  indexEntryCount: 100,
}
const XFS = { type: 0x58465342, blockBytes: 65_536, inodeCount: 1000 }
const BTRFS = { type: 0x9123683e, blockBytes: 4096, inodeCount: 0 }
const OVERLAY = { type: 0x794c7630 }

/** Builds five messages with each amount of free space, and counts the writes for the last. */
function build(format: typeof XFS, frees: readonly number[]) {
  const disk = new MemoryDisk()
  const store = new SteppedStore(disk, '/store', OPTIONS, { clock: () => 1_800_000_000_000 })
  const write = vi.spyOn(disk, 'write')
  const writeCounts = frees.map((freeBytes) => {
    disk.setSpace({ totalBytes: GIB, freeBytes, availableBytes: freeBytes, format })
    for (let at = 0; at < 5; at += 1) {
      store.append({ keys: `k${at}` })
      write.mockClear()
      store.reput()
    }
    return write.mock.calls.length
  })
  expect(store.readAll()).toHaveLength(5 * frees.length)
  store.close()
  return { writeCounts, index: readWholeFile(disk, listIndexFiles(disk, '/store/index')[0]!) }
}

test('unit, entry, slot and header are written plainly while space is short', () => {
  const { writeCounts, index } = build(XFS, [GIB, MIB, GIB])
  expect(writeCounts).toEqual([0, 4, 0])
  expect(index).toEqual(build(XFS, [GIB, GIB, GIB]).index)
})

test('and always on a copy-on-write file system', () => {
  expect(build(BTRFS, [GIB]).writeCounts).toEqual([4])
})

test.each([
  ['XFS', XFS, [0, 4]],
  ['btrfs', BTRFS, [4, 4]],
  ['ZFS', { ...XFS, blockBytes: 131_072 }, [4, 4]],
])('an overlay has the rules of %s below it', (_, below, writeCounts) => {
  expect(build({ ...below, ...OVERLAY }, [GIB, MIB]).writeCounts).toEqual(writeCounts)
})

test('a page gets all of its small blocks before it is mapped', () => {
  using allocate = vi.spyOn(MemoryDisk.prototype, 'allocate')
  expect(build({ ...XFS, blockBytes: 1024 }, [GIB]).writeCounts).toEqual([0])
  expect(allocate).toHaveBeenCalledWith(expect.any(Number), 0, systemPageBytes(), true)
})
