/**
 * Goal: a large table gets new entries in place, and its file is a whole table whatever a kill or
 * a loss of power leaves of the last write.
 * Method: the disk writes sectors in any order. So the file before an addition is mixed with the
 * file after it, sector by sector.
 */
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { TableRoom } from '../../../../net/broker/base/table-room.ts'
import { topicConfig } from '../../../../net/broker/topics/first-topics.ts'
import { decodeFile } from '../../../../net/protocol/json-file.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { TopicConfig, TopicConfigTable } from '../../../../net/protocol/topic-config.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'

const SECTOR_BYTES = 512
const TOPICS = 2_000
/** So many changed sectors are mixed in every way. */
const SECTORS_MAX = 6

let folder: TemporaryFolder
let path = ''
let counter = 0

beforeEach(() => {
  folder = temporaryFolder('table-room')
  path = join(folder.path, 'topics.json')
  counter = 0
})
afterEach(() => folder[Symbol.dispose]())

function table(topicCount: number): Buffer {
  const names = Array.from({ length: topicCount }, (_, number) => `Old-${number}`)
  return encodeBody(TopicConfigTable, {
    dataVersion: nextVersion(),
    topicConfigTable: new Map(names.map((name) => [name, topicConfig(name, 4)])),
  })
}

function nextVersion() {
  counter += 1
  return { counter, stateVersion: 0, timestamp: 1_700_000_000_000 + counter }
}

function makeRoom(): TableRoom {
  const brace = Buffer.from('}')
  const made = TableRoom.make(path, [table(TOPICS).subarray(0, -2), brace, brace])
  writeFileSync(path, Buffer.concat(made!.contents))
  return made!.room
}

function add(room: TableRoom, names: readonly string[], queueNums = 8): Promise<boolean> {
  const json = (name: string) => encodeBody(TopicConfig, topicConfig(name, queueNums))
  const entries = names.map((name) => [name, json(name)] as const)
  return room.add({ version: nextVersion(), entries })
}

function readTable(contents = readFileSync(path)): TopicConfigTable {
  // RocketMQ reads plain JSON.
  JSON.parse(contents.toString())
  return decodeFile(TopicConfigTable, contents)
}

test('a small table gets no room', () => {
  expect(TableRoom.make(path, [table(100)])).toBeUndefined()
})

test('entries are added and changed in a file of the same length', async () => {
  const room = makeRoom()
  const sizeBytes = statSync(path).size
  expect(await add(room, ['New-1', 'New-2'])).toBe(true)
  expect(await add(room, ['New-1', 'Old-7'], 3)).toBe(true)
  const { dataVersion, topicConfigTable } = readTable()
  expect(dataVersion?.counter).toBe(counter)
  expect(topicConfigTable.size).toBe(TOPICS + 2)
  const queueNums = ['New-1', 'New-2', 'Old-7', 'Old-8'].map(
    (name) => topicConfigTable.get(name)?.writeQueueNums,
  )
  expect(queueNums).toEqual([3, 8, 3, 4])
  expect(statSync(path).size).toBe(sizeBytes)
})

test('after a loss of power during an addition, all earlier ones are there', async () => {
  const room = makeRoom()
  let known = TOPICS
  for (const count of [1, 1, 3, 1, 7, 2]) {
    const before = readFileSync(path)
    const names = Array.from({ length: count }, (_, number) => `New-${known + number}`)
    expect(await add(room, names)).toBe(true)
    const after = readFileSync(path)
    const earlier = [...readTable(before).topicConfigTable.keys()]
    const changed = changedSectors(before, after)
    expect(changed.length).toBeLessThanOrEqual(SECTORS_MAX)
    for (let written = 0; written < 2 ** changed.length; written += 1) {
      const mixed = Buffer.from(before)
      for (const [bit, start] of changed.entries()) {
        if ((written & (1 << bit)) !== 0) after.copy(mixed, start, start, start + SECTOR_BYTES)
      }
      const { topicConfigTable } = readTable(mixed)
      for (const name of earlier) {
        if (!topicConfigTable.has(name)) expect.fail(`${name} is lost`)
      }
    }
    known += count
  }
})

function changedSectors(before: Buffer, after: Buffer): number[] {
  const starts: number[] = []
  for (let start = 0; start < before.length; start += SECTOR_BYTES) {
    const end = Math.min(start + SECTOR_BYTES, before.length)
    if (before.compare(after, start, end, start, end) !== 0) starts.push(start)
  }
  return starts
}

test('what does not fit is refused, and leaves the file as it was', async () => {
  const room = makeRoom()
  const before = readFileSync(path)
  const many = Array.from({ length: TOPICS }, (_, number) => `New-${number}`)
  expect(await add(room, many)).toBe(false)
  expect(await add(room, ['x'.repeat(SECTOR_BYTES)])).toBe(false)
  expect(readFileSync(path).equals(before)).toBe(true)
  expect(await add(room, ['New-1'])).toBe(true)
})

test('a file that somebody else replaced or removed gets no entries', async () => {
  const room = makeRoom()
  writeFileSync(path, '{}')
  expect(await add(room, ['New-1'])).toBe(false)
  expect(readFileSync(path, 'utf8')).toBe('{}')
  rmSync(path)
  await expect(add(room, ['New-1'])).rejects.toMatchObject({ cause: { code: 'ENOENT' } })
})
