/** When a segment cannot be mapped, reads fail, and a later one tries again. */
import { afterEach, expect, it, vi } from 'vitest'
import { LogSegment } from '../../../engine/log/log-segment.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const FAILURE = { code: 'STORE_MAPPING_FAILED', message: expect.stringMatching(/cannot map .*0$/) }

afterEach(() => {
  vi.restoreAllMocks()
})

function diskWithoutRoom(): { disk: MemoryDisk; map: ReturnType<typeof vi.spyOn> } {
  const disk = new MemoryDisk()
  const map = vi.spyOn(disk, 'map').mockImplementation(() => {
    throw new Error('mmap failed: ENOMEM')
  })
  return { disk, map }
}

it('is repeated after some time, not for each read', () => {
  const { disk, map } = diskWithoutRoom()
  let nowMs = 5
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  const path = '/00000000000000000000'
  disk.setLength(disk.open(path, 'create'), 4096)
  const segment = new LogSegment(disk, { startOffset: 0, sizeBytes: 4096, path })
  for (let read = 0; read < 3; read += 1) {
    expect(() => segment.region).toThrow(expect.objectContaining(FAILURE))
  }
  expect(map).toHaveBeenCalledTimes(1)
  map.mockRestore()
  nowMs += 10_000
  expect(segment.region.lengthBytes).toBe(4096)
  segment.close()
})

it('makes a start fail, which can be repeated', () => {
  const disk = new MemoryDisk()
  new SteppedStore(disk, '/store', { segmentBytes: 16_384, messageBytesMax: 4096 }).close()
  const map = disk.map.bind(disk)
  const spy = vi.spyOn(disk, 'map').mockImplementation((fd, lengthBytes) => {
    if (lengthBytes === 16_384) throw new Error('mmap failed: ENOMEM')
    return map(fd, lengthBytes)
  })
  const open = () => new SteppedStore(disk, '/store', { messageBytesMax: 4096 })
  expect(open).toThrow(expect.objectContaining(FAILURE))
  spy.mockRestore()
  open().close()
})
