/** A queue whose messages are all deleted keeps its end, whatever happens to its files. */
import { expect, test, vi } from 'vitest'
import { DiskReserve } from '../../../engine/file/disk-reserve.ts'
import { type FileSystem, readWholeFile } from '../../../engine/file/file-system.ts'
import { removeFolder } from '../../../engine/file/folder-entries.ts'
import { repairStore } from '../../../engine/store/store-repair.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const OPTIONS = {
  segmentBytes: 4096,
  consumeQueueFileBytes: 60,
  batchQueueFileBytes: 460,
  indexSlotCount: 10,
  indexEntryCount: 100,
}
const ENDS = '/s/agena/queue-ends.json'
const FIRST_SEGMENT = `/s/commitlog/${'0'.repeat(20)}`
const TOPIC = 'a "长"\\\n'

function expireAll(stepped: SteppedStore): void {
  while (stepped.store.log.segments.count < 2)
    stepped.append({ topic: 'filler', body: 'x'.repeat(900) })
  stepped.reput()
  stepped.flush()
  stepped.syncQueues()
  stepped.deleteOldest()
}

/** `TOPIC` ends at 5, and the batch topic `B` at 3. */
function trimmed(disk: FileSystem): SteppedStore {
  const stepped = new SteppedStore(disk, '/s', OPTIONS)
  for (let count = 0; count < 5; count += 1) stepped.append({ topic: TOPIC })
  stepped.store.keepBatches('B')
  stepped.append({ topic: 'B', batch: ['a', 'b', 'c'] })
  expireAll(stepped)
  return stepped
}

function truncate(disk: FileSystem, path: string, lengthBytes: number): void {
  const fd = disk.open(path, 'write')
  disk.setLength(fd, lengthBytes)
  disk.close(fd)
}

function removeQueues(disk: FileSystem): void {
  removeFolder(disk, '/s/consumequeue')
  removeFolder(disk, '/s/batchconsumequeue')
}

const LAST_FILE = `/s/consumequeue/${TOPIC}/0/${'60'.padStart(20, '0')}`
const LOSSES: Record<string, (disk: FileSystem) => void> = {
  'all queues': removeQueues,
  'one topic': (disk) => removeFolder(disk, `/s/consumequeue/${TOPIC}`),
  'the contents of a file': (disk) => truncate(disk, LAST_FILE, 0),
  'the last unit': (disk) => truncate(disk, LAST_FILE, 20),
  'the saved ends': (disk) => truncate(disk, ENDS, 7),
}

test.each(
  Object.keys(LOSSES).flatMap((loss) =>
    (['close', 'kill'] as const).map((stop) => ({ loss, stop })),
  ),
)('offsets continue after a $stop and the loss of $loss', ({ loss, stop }) => {
  const disk = new MemoryDisk()
  trimmed(disk)[stop]()
  LOSSES[loss]!(disk)
  const stepped = new SteppedStore(disk, '/s', OPTIONS)
  stepped.append({ topic: TOPIC })
  stepped.append({ topic: 'B', batch: ['d', 'e'] })
  stepped.reput()
  expect(stepped.readAll(TOPIC).map(({ queueOffset }) => queueOffset)).toEqual([5])
  expect(stepped.get(3, { topic: 'B' })).toMatchObject({ minOffset: 3, nextBeginOffset: 5 })
  expect(stepped.store.keepsBatches('B')).toBe(true)
  stepped.close()
})

test('a saved end does not replace newer messages, and follows them when they expire', () => {
  const disk = new MemoryDisk()
  let stepped = trimmed(disk)
  stepped.append({ topic: TOPIC })
  stepped.close()
  removeQueues(disk)
  stepped = new SteppedStore(disk, '/s', OPTIONS)
  stepped.reput()
  expect(stepped.readAll(TOPIC).map(({ queueOffset }) => queueOffset)).toEqual([5])
  expireAll(stepped)
  stepped.close()
  removeQueues(disk)
  stepped = new SteppedStore(disk, '/s', OPTIONS)
  expect(stepped.get(0, { topic: TOPIC })).toMatchObject({ minOffset: 6, maxOffset: 6 })
  stepped.close()
})

test('offsets continue when a repair removes all records, and the queues are lost', () => {
  const disk = new MemoryDisk()
  let stepped = new SteppedStore(disk, '/s', OPTIONS)
  for (let count = 0; count < 5; count += 1) stepped.append({ topic: TOPIC })
  stepped.store.keepBatches('B')
  stepped.append({ topic: 'B', batch: ['a', 'b', 'c'] })
  while (stepped.store.log.segments.count < 2)
    stepped.append({ topic: 'filler', body: 'x'.repeat(900) })
  stepped.append({ topic: TOPIC })
  stepped.append({ topic: 'B', batch: ['d', 'e'] })
  expireAll(stepped)
  stepped.close()
  const fd = disk.open(`/s/commitlog/${'4096'.padStart(20, '0')}`, 'write')
  disk.write(fd, Buffer.from('?'), 0, 1, 200)
  disk.close(fd)
  removeQueues(disk)
  expect(repairStore(disk, '/s', { isDryRun: false, isWholeLog: true }).cut?.offset).toBe(4096)
  stepped = new SteppedStore(disk, '/s', OPTIONS)
  expect(stepped.get(0, { topic: TOPIC })).toMatchObject({ minOffset: 5, maxOffset: 5 })
  expect(stepped.get(0, { topic: 'B' })).toMatchObject({ minOffset: 3, maxOffset: 3 })
  stepped.close()
})

test.each([0, 2])('a deleted topic does not return after %i more segments expired', (count) => {
  const disk = new MemoryDisk()
  let stepped = trimmed(disk)
  stepped.deleteTopic(TOPIC)
  for (let round = 0; round < count; round += 1) expireAll(stepped)
  for (let start = 0; start < 2; start += 1) {
    stepped.close()
    stepped = new SteppedStore(disk, '/s', OPTIONS)
    expect(stepped.topics()).toEqual(['filler'])
  }
  stepped.close()
})

test('on a full disk, the reserve makes room for the ends before the segment goes', () => {
  const disk = new MemoryDisk()
  new DiskReserve(disk, '/s/agena').fill(OPTIONS.segmentBytes)
  const rename = disk.rename.bind(disk)
  let isSavedInTime = false
  disk.rename = (from, to) => {
    if (to === ENDS && disk.list('/s/agena/reserve').length > 1 && disk.exists(FIRST_SEGMENT)) {
      throw Object.assign(new Error('full'), { code: 'ENOSPC' })
    }
    isSavedInTime ||= to === ENDS && disk.exists(FIRST_SEGMENT)
    rename(from, to)
  }
  trimmed(disk).close()
  expect(isSavedInTime).toBe(true)
})

test('a deletion reads no file of a queue that has not changed', () => {
  const disk = new MemoryDisk()
  const stepped = trimmed(disk)
  stepped.append({ topic: 'B', batch: ['d'] })
  while (stepped.store.log.segments.count < 2)
    stepped.append({ topic: 'filler', body: 'x'.repeat(900) })
  stepped.reput()
  stepped.flush()
  stepped.syncQueues()
  const spies = [vi.spyOn(disk, 'open'), vi.spyOn(disk, 'list')]
  stepped.deleteOldest()
  const paths = spies.flatMap(({ mock }) => mock.calls.map(([path]) => path))
  expect(paths.filter((path) => path.includes(TOPIC))).toEqual([])
  expect(paths.join()).toContain('/s/batchconsumequeue/B/0/')
  expect(readWholeFile(disk, ENDS)?.toString()).toContain('["B",0,4,')
  stepped.close()
})

test('the end of a topic is saved again when it is re-created with as many messages', () => {
  const disk = new MemoryDisk()
  let stepped = trimmed(disk)
  stepped.deleteTopic(TOPIC)
  for (let count = 0; count < 5; count += 1) stepped.append({ topic: TOPIC })
  expireAll(stepped)
  stepped.close()
  removeQueues(disk)
  stepped = new SteppedStore(disk, '/s', OPTIONS)
  expect(stepped.get(0, { topic: TOPIC })).toMatchObject({ minOffset: 5, maxOffset: 5 })
  stepped.close()
})

test('a segment is deleted although not even a reserve has room for the ends before', () => {
  const disk = new MemoryDisk()
  const rename = disk.rename.bind(disk)
  disk.rename = (from, to) => {
    const isFull = to === ENDS && disk.exists(FIRST_SEGMENT)
    if (isFull) throw Object.assign(new Error('full'), { code: 'ENOSPC' })
    rename(from, to)
  }
  trimmed(disk).close()
  expect(readWholeFile(disk, ENDS)?.toString()).toContain('["B",0,3,')
})

/** `TOPIC` has three files, and its records are all before the segment that a start scans. */
function checkpointed(disk: FileSystem): SteppedStore {
  let nowMs = 1_000_000
  const stepped = new SteppedStore(disk, '/s', OPTIONS, { clock: () => (nowMs += 10_000) })
  for (let count = 0; count < 8; count += 1) stepped.append({ topic: TOPIC })
  while (stepped.store.log.segments.count < 4)
    stepped.append({ topic: 'filler', body: 'x'.repeat(900) })
  stepped.reput()
  stepped.flush()
  stepped.syncQueues()
  return stepped
}

const unlinkFile = (start: string) => (disk: FileSystem) =>
  disk.unlink(`/s/consumequeue/${TOPIC}/0/${start.padStart(20, '0')}`)
const PARTIAL_LOSSES: Record<string, (disk: FileSystem) => void> = {
  'a topic': (disk) => removeFolder(disk, `/s/consumequeue/${TOPIC}`),
  'the first file': unlinkFile('0'),
  'the last file': unlinkFile('120'),
}

test.each(
  Object.keys(PARTIAL_LOSSES).flatMap((loss) =>
    (['close', 'kill'] as const).map((stop) => ({ loss, stop })),
  ),
)('a queue is rebuilt after a $stop and the loss of $loss', ({ loss, stop }) => {
  const disk = new MemoryDisk()
  checkpointed(disk)[stop]()
  PARTIAL_LOSSES[loss]!(disk)
  const stepped = new SteppedStore(disk, '/s', OPTIONS)
  stepped.append({ topic: TOPIC })
  stepped.reput()
  const offsets = stepped.readAll(TOPIC).map(({ queueOffset }) => queueOffset)
  expect(offsets).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8])
  stepped.close()
})

test('files that retention, a deletion or a recovery has removed cause no rebuild', () => {
  const disk = new MemoryDisk()
  let stepped = checkpointed(disk)
  stepped.deleteOldest()
  stepped.deleteTopic(TOPIC)
  for (let start = 0; start < 2; start += 1) {
    stepped.kill()
    stepped = new SteppedStore(disk, '/s', OPTIONS)
    expect(stepped.store.recovered.redoFromOffset).toBeGreaterThan(OPTIONS.segmentBytes)
  }
  stepped.close()
})

test('a queue whose files are lost shows its start before it is built again', () => {
  const disk = new MemoryDisk()
  const first = trimmed(disk)
  first.append({ topic: TOPIC })
  first.close()
  removeQueues(disk)
  const stepped = new SteppedStore(disk, '/s', OPTIONS)
  expect(stepped.get(0, { topic: TOPIC })).toMatchObject({ minOffset: 5 })
  stepped.reput()
  expect(stepped.readAll(TOPIC).map(({ queueOffset }) => queueOffset)).toEqual([5])
  stepped.close()
})
