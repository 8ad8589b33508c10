/** What takes the place of mappings and `fallocate` in the portable mode. */
import { closeSync, fstatSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { GIB, KIB, MIB } from '../../../engine/base/units.ts'
import { BufferedItems } from '../../../engine/file/buffered-items.ts'
import { IS_PLAIN } from '../../../engine/file/disk-abilities.ts'
import { type FileSystem, readWholeFile } from '../../../engine/file/file-system.ts'
import { portableContents } from '../../../engine/file/portable-contents.ts'
import { IndexStore, listIndexFiles } from '../../../engine/queue/index-store.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

function newFile() {
  const folder = temporaryFolder('contents')
  const path = join(folder.path, 'file')
  const fd = openSync(path, 'w+')
  const close = (): void => {
    closeSync(fd)
    folder[Symbol.dispose]()
  }
  return { fd, path, usedBytes: () => fstatSync(fd).blocks * 512, [Symbol.dispose]: close }
}

/** Some of its writes find it full. */
function unreliableDisk(random: SeededRandom): FileSystem {
  const disk = new MemoryDisk()
  const write = disk.write.bind(disk)
  disk.write = (...values) => {
    if (random.below(12) > 0) return write(...values)
    throw Object.assign(new Error('the disk is full'), { code: 'ENOSPC' })
  }
  return Object.assign(disk, { [IS_PLAIN]: true })
}

function untilDone<Result>(act: () => Result): Result {
  for (let count = 0; ; count += 1) {
    try {
      return act()
    } catch (error) {
      if (count === 1000 || !String(error).includes('the disk is full')) throw error
    }
  }
}

it('a segment gets only its length, and a file of the reserve its blocks', () => {
  using segment = newFile()
  portableContents.allocate(segment.fd, 0, GIB, false)
  expect([fstatSync(segment.fd).size, segment.usedBytes()]).toEqual([GIB, 0])
  using reserve = newFile()
  portableContents.allocate(reserve.fd, 0, 64 * KIB, false)
  expect(reserve.usedBytes()).toBeGreaterThanOrEqual(64 * KIB)
})

it('zeroing a range needs no new block', () => {
  using file = newFile()
  ftruncateSync(file.fd, 3 * MIB)
  for (const position of [4090, 2 * MIB]) writeSync(file.fd, 'abcdefghijkl', position)
  const usedBytes = file.usedBytes()
  portableContents.zero(file.fd, 4092, 2 * MIB + 10 - 4092)
  const expected = Buffer.alloc(3 * MIB)
  expected.write('ab', 4090)
  expected.write('kl', 2 * MIB + 10)
  expect(readFileSync(file.path).equals(expected)).toBe(true)
  expect(file.usedBytes()).toBe(usedBytes)
})

it('items beyond their buffer keep every change, also when writes fail (seeded)', () => {
  const random = new SeededRandom()
  const disk = unreliableDisk(random)
  const fd = disk.open('/items', 'create')
  const itemCount = 5000
  const model = Buffer.alloc(7 + 4 * itemCount)
  disk.setLength(fd, model.length)
  const array = { fd, position: 7, itemBytes: 4, itemCount, bufferBytesMax: 8 * KIB }
  const items = new BufferedItems(disk, array)
  for (let value = 1; value < 500; value += 1) {
    const item = random.below(itemCount)
    items.bytes.writeInt32BE(
      value,
      untilDone(() => items.toChange(item)),
    )
    model.writeInt32BE(value, 7 + 4 * item)
  }
  untilDone(() => items.writeChanges())
  expect(items.bytes).toHaveLength(8 * KIB)
  expect(readWholeFile(disk, '/items')!.equals(model), `seed ${random.seed}`).toBe(true)
})

it('index files get the same bytes with and without a mapping (seeded)', () => {
  const { seed } = new SeededRandom()
  const location = {
    directory: '/index',
    workDirectory: '/work',
    slotCount: 2500,
    entryCount: 1500,
  }
  const build = (disk: FileSystem): Buffer[] => {
    const random = new SeededRandom(seed)
    const index = new IndexStore(disk, location)
    for (let offset = 1; offset < 4000; offset += 1) {
      const keyHash = 1 + random.below(9000)
      untilDone(() => index.put(keyHash, offset, 1_700_000_000_000 + 100 * offset))
      if (random.below(50) === 0) untilDone(() => index.writeHeader())
      if (offset !== 2800) continue
      untilDone(() => index.writeHeader())
      untilDone(() => index.cut(2000, { wasAborted: true }))
    }
    untilDone(() => index.writeHeader())
    index.close()
    return listIndexFiles(disk, '/index').map((path) => readWholeFile(disk, path)!)
  }
  const mapped = build(new MemoryDisk())
  expect(mapped).toHaveLength(3)
  expect(build(unreliableDisk(new SeededRandom(seed))), `seed ${seed}`).toEqual(mapped)
})
