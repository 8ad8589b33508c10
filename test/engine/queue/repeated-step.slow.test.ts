/**
 * Goal: a step of reput that has found the disk full can be repeated, and then gives the same
 * queues and index as without the failure.
 * Method: each call that takes space fails in turn, once.
 */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { isDiskFull } from '../../../engine/file/disk-reserve.ts'
import { readWholeFile } from '../../../engine/file/file-system.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const ROOT = '/store'
const OPTIONS = {
  segmentBytes: 65_536,
  consumeQueueFileBytes: 200,
  indexSlotCount: 7,
  // An index file ends among the keys of a message.
  indexEntryCount: 17,
}
const CALLS = ['write', 'allocate', 'setLength', 'rename', 'makeDirectory'] as const

/** @returns the bytes of all queue and index files; undefined when the call never came */
function buildFailingAt(failingNumber: number): string[] | undefined {
  const disk = new MemoryDisk()
  const stepped = new SteppedStore(disk, ROOT, OPTIONS, { clock: () => 1_700_000_000_000 })
  const ends = Array.from({ length: 45 }, (_, number) => {
    stepped.append({ queueId: number % 3 === 0 ? 1 : 0, keys: `a${number} b${number}`, tags: 'x' })
    return stepped.store.log.writtenOffset
  })
  let count = 0
  for (const call of CALLS) {
    const once = disk[call].bind(disk) as (...values: unknown[]) => never
    disk[call] = (...values: unknown[]) => {
      count += 1
      if (count === failingNumber) throw Object.assign(new Error('full'), { code: 'ENOSPC' })
      return once(...values)
    }
  }
  // Later steps know the queues already, and take a faster path.
  for (const end of [ends[5], ends[6], ends[7], ends[30], ends[44]]) {
    try {
      stepped.reput(end)
    } catch (error) {
      if (!isDiskFull(error)) throw error
      stepped.reput(end)
    }
  }
  const { consumeQueue, index } = stepped.store.layout
  const folders = [join(consumeQueue, 'T', '0'), join(consumeQueue, 'T', '1'), index]
  const paths = folders.flatMap((folder) => disk.list(folder).map((name) => join(folder, name)))
  const contents = paths.map((path) => readWholeFile(disk, path)!.toString('hex'))
  return count < failingNumber ? undefined : contents
}

test('a step that is repeated after a full disk builds everything once', () => {
  const expected = buildFailingAt(0)
  let failingNumber = 1
  for (let built = buildFailingAt(1); built !== undefined; built = buildFailingAt(failingNumber)) {
    expect(built, `call ${failingNumber}`).toEqual(expected)
    failingNumber += 1
  }
  expect(failingNumber).toBeGreaterThan(50)
})
