import { expect, it, vi } from 'vitest'
import { DescriptorCache } from '../../../engine/file/descriptor-cache.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const FILES = 12
const OPEN_MAX = 5

it('keeps the most recently used files open (seeded)', () => {
  const random = new SeededRandom()
  const disk = new MemoryDisk()
  for (let file = 0; file < FILES; file += 1) disk.close(disk.open(`/${file}`, 'create'))
  const open = new Map<number, string>()
  const openFile = disk.open.bind(disk)
  const closeFile = disk.close.bind(disk)
  vi.spyOn(disk, 'open').mockImplementation((path, intent) => {
    const fd = openFile(path, intent)
    open.set(fd, path)
    return fd
  })
  vi.spyOn(disk, 'close').mockImplementation((fd) => {
    open.delete(fd)
    closeFile(fd)
  })
  const cache = new DescriptorCache(disk, { intent: 'read', countMax: OPEN_MAX })
  let expected: string[] = []
  for (let step = 0; step < 5000; step += 1) {
    const path = `/${random.below(FILES)}`
    if (random.below(200) === 0) {
      cache.closeWhere((one) => one === path)
      expected = expected.filter((one) => one !== path)
    } else {
      expect(open.get(cache.get(path) ?? -1)).toBe(path)
      expected = [...expected.filter((one) => one !== path), path].slice(-OPEN_MAX)
    }
    expect([...open.values()].sort(), `seed ${random.seed}`).toEqual([...expected].sort())
  }
  cache.close()
  expect(open.size).toBe(0)
})
