/** Goal: only a start on a full disk without a reserve frees the blocks after the log's end. */
import { expect, test, vi } from 'vitest'
import { GIB, PAGE_BYTES } from '../../../engine/base/units.ts'
import { DiskReserve } from '../../../engine/file/disk-reserve.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SMALL_STORE } from '../../helpers/running-standalone.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const { segmentBytes } = SMALL_STORE

test.each([
  [0, false, [[PAGE_BYTES, segmentBytes - PAGE_BYTES]]],
  [0, true, []],
  [GIB, false, []],
])('with %i bytes available and a reserve: %s', (availableBytes, hasReserve, ranges) => {
  const disk = new MemoryDisk()
  const first = new SteppedStore(disk, '/store', SMALL_STORE)
  first.append({ body: 'kept' })
  first.close()
  if (hasReserve) new DiskReserve(disk, first.store.layout.work).fill(segmentBytes)
  disk.setSpace({ totalBytes: GIB, freeBytes: GIB, availableBytes })
  const discard = vi.spyOn(disk, 'discard')
  expect(new SteppedStore(disk, '/store', SMALL_STORE).readAll()).toHaveLength(1)
  expect(discard.mock.calls.map(([, ...range]) => range)).toEqual(ranges)
})
