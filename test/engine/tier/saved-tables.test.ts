import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { DECISION_FILES, packTables, unpackTables } from '../../../engine/tier/saved-tables.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const unpacked = (bytes: Buffer | string) =>
  Object.fromEntries(
    [...unpackTables('key', gzipSync(bytes))].map(([name, one]) => [name, String(one)]),
  )

test('layouts are in the tier, in the list that a reader may skip', () => {
  using folder = temporaryFolder()
  const tables = { 'config/topics.json': '{\n}', 'agena/topic-layouts.json': '{"T":{}}' }
  for (const [name, content] of Object.entries(tables)) {
    mkdirSync(dirname(join(folder.path, name)))
    writeFileSync(join(folder.path, name), content)
  }
  const packed = packTables(nodeFileSystem(), folder.path, DECISION_FILES)
  expect(String(packed).split('\n')[0]).toBe('[["config/topics.json",3]]')
  expect(unpacked(packed)).toEqual(tables)
})

test('only the second list may have unknown tables', () => {
  expect(unpacked('[]\n[["../later",2]]\n{}')).toEqual({})
  expect(() => unpacked('[["../later",2]]\n{}')).toThrow('is corrupt')
})
