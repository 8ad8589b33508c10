/**
 * The file that prevents deleted topics from coming back when queues are rebuilt, on a simulated
 * disk.
 */
import { expect, test } from 'vitest'
import { makeDurableDirectory } from '../../../engine/file/durable-directory.ts'
import { DeletedTopics } from '../../../engine/queue/deleted-topics.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'

const FOLDER = '/agena'

function makeDisk(): MemoryDisk {
  const disk = new MemoryDisk()
  makeDurableDirectory(disk, FOLDER)
  return disk
}

test("a deletion survives a power loss, whatever the topic's name", () => {
  const disk = makeDisk()
  const names = ['T', '%RETRY%g', 'with "quotes", ] and \\', '__proto__']
  const written = new DeletedTopics(disk, FOLDER)
  written.add(names.map((topic, index) => ({ topic, untilOffset: 100 + index })))
  disk.crash()
  const read = new DeletedTopics(disk, FOLDER)
  expect(read.behind(0)).toEqual(names)
  expect(read.behind(101)).toEqual(names.slice(2))
  expect(read.endOffset).toBe(103)
  expect([read.has('T', 99), read.has('T', 100), read.has('other', 0)]).toEqual([
    true,
    false,
    false,
  ])
})

test('a second deletion of a topic replaces the first', () => {
  const disk = makeDisk()
  const deleted = new DeletedTopics(disk, FOLDER)
  deleted.add([{ topic: 'T', untilOffset: 100 }])
  deleted.add([{ topic: 'T', untilOffset: 200 }])
  expect(new DeletedTopics(disk, FOLDER).has('T', 199)).toBe(true)
})

test('a deletion before the start or behind the end of the log is forgotten', () => {
  const disk = makeDisk()
  new DeletedTopics(disk, FOLDER).add([
    { topic: 'expired', untilOffset: 1000 },
    { topic: 'present', untilOffset: 1500 },
    { topic: 'cut', untilOffset: 3000 },
  ])
  new DeletedTopics(disk, FOLDER).fit({ startOffset: 1000, endOffset: 2000 })
  disk.crash()
  const read = new DeletedTopics(disk, FOLDER)
  expect(read.behind(0)).toEqual(['present', 'cut'])
  expect([read.has('cut', 1999), read.has('cut', 2000)]).toEqual([true, false])
})

function diskWith(contents: Record<string, string>) {
  const disk = makeDisk()
  for (const [name, content] of Object.entries(contents)) {
    const fd = disk.open(`${FOLDER}/${name}`, 'create')
    disk.write(fd, Buffer.from(content), 0, Buffer.byteLength(content), 0)
    disk.close(fd)
  }
  return disk
}

test('a file that an editor has reformatted keeps its meaning', () => {
  const disk = diskWith({ 'deleted.json': '\ufeff[\r\n  [ "T",\r\n 200 ]\r\n]' })
  expect(new DeletedTopics(disk, FOLDER).untilOffsetOf('T')).toBe(200)
})

test.each(['', 'no JSON', '[["T",', '[["T",null]]'])(
  'a file with "%s" is rebuilt or rejected',
  (content) => {
    const corrupt = { 'deleted.json': content }
    expect(() => new DeletedTopics(diskWith(corrupt), FOLDER)).toThrow(/deleted.json is corrupt/)
    const table = { T: { offset: 200, isConfirmed: true }, U: { offset: 9, isConfirmed: false } }
    const disk = diskWith({ ...corrupt, 'topic-deletions.json': JSON.stringify(table) })
    new DeletedTopics(disk, FOLDER).fit({ startOffset: 0, endOffset: 1000 })
    disk.unlink(`${FOLDER}/topic-deletions.json`)
    expect(new DeletedTopics(disk, FOLDER).behind(0)).toEqual(['T'])
  },
)
