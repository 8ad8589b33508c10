/** Goal: the marks of an open store and of a loss need no new file, which a full XFS refuses. */
import { expect, test, vi } from 'vitest'
import { markOpen } from '../../../engine/store/abort-marker.ts'
import { hasLostEnd, markLostEnd } from '../../../engine/store/lost-end-mark.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SMALL_STORE } from '../../helpers/running-standalone.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

test('they replace files that the store can do without, durably', () => {
  const disk = new MemoryDisk()
  const first = new SteppedStore(disk, '/store', SMALL_STORE)
  first.append({ body: 'kept' })
  first.close()
  const { layout } = first.store
  disk.close(disk.open(`${layout.work}/boot-id`, 'create'))
  {
    const open = disk.open.bind(disk)
    using _ = vi.spyOn(disk, 'open').mockImplementation((path, intent) => {
      if (disk.exists(path)) return open(path, intent)
      throw Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' })
    })
    markOpen(disk, layout)
    markLostEnd(disk, layout)
  }
  disk.crash()
  expect(hasLostEnd(disk, layout)).toBe(true)
  const second = new SteppedStore(disk, '/store', SMALL_STORE)
  expect(second.store.recovered.wasAborted).toBe(true)
  second.reput()
  expect(second.readAll()).toHaveLength(1)
})
