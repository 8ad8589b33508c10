/**
 * Goal: a replaced file has either the old or the new content, complete. Method: a new folder for
 * each test, and errors in each step that can fail.
 */
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { replaceFile } from '../../../engine/base/replace-file.ts'

let folder = ''
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'agena-replace-'))
})
afterEach(async () => {
  await rm(folder, { recursive: true })
})

test('the first write creates the folder and leaves no other file', async () => {
  await replaceFile(join(folder, 'a', 'b', 'file.json'), 'one')
  expect(await readdir(join(folder, 'a', 'b'))).toEqual(['file.json'])
  expect(await readFile(join(folder, 'a', 'b', 'file.json'), 'utf8')).toBe('one')
})

test('the backup has the previous content', async () => {
  const path = join(folder, 'file.json')
  for (const contents of ['one', 'two', Buffer.from('three')]) await replaceFile(path, contents)
  expect(await readFile(path, 'utf8')).toBe('three')
  expect(await readFile(`${path}.bak`, 'utf8')).toBe('two')
})

test('a temporary file of an earlier crash does no harm', async () => {
  const path = join(folder, 'file.json')
  await writeFile(`${path}.tmp`, 'half of a much longer text')
  await replaceFile(path, 'one')
  expect(await readdir(folder)).toEqual(['file.json'])
  expect(await readFile(path, 'utf8')).toBe('one')
})

test('a failed write leaves the old content', async () => {
  const path = join(folder, 'file.json')
  await replaceFile(path, 'one')
  await mkdir(`${path}.tmp`)
  await expect(replaceFile(path, 'two')).rejects.toThrow(/EISDIR/)
  expect(await readFile(path, 'utf8')).toBe('one')
})

test('a failed replacement leaves no temporary file, which would keep a disk full', async () => {
  const path = join(folder, 'file.json')
  await replaceFile(path, 'one')
  await mkdir(`${path}.bak`)
  await expect(replaceFile(path, 'two')).rejects.toThrow(/file\.json\.bak/)
  expect((await readdir(folder)).sort()).toEqual(['file.json', 'file.json.bak'])
})

test('it ends when the current folder was deleted', async () => {
  const before = process.cwd()
  const gone = join(folder, 'gone')
  await mkdir(gone)
  process.chdir(gone)
  try {
    await rm(gone, { recursive: true })
    // Whether it creates the folder again or fails, the program goes on.
    const end = replaceFile(join('a', 'file.json'), 'one').then(String, String)
    await expect(end).resolves.toMatch(/undefined|ENOENT/)
  } finally {
    process.chdir(before)
  }
})
