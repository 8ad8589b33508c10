/** Goal: the catalogue has every file, and no edit of a JSON file loses anything silently. */
import * as fs from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { isJsonCorrupt, loadJson } from '../../../engine/file/json-files.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { loadClockSteps } from '../../../engine/queue/clock-steps.ts'
import { loadIdentity } from '../../../engine/store/store-identity.ts'
import { findCorruptFiles } from '../../../net/cli/inspect/corrupt-files.ts'
import { openStore } from '../../../workers/index.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { uncataloguedFiles } from '../../helpers/uncatalogued-files.ts'

const OPTIONS = {
  size: 'small',
  segmentBytes: 4096,
  indexSlotCount: 16,
  indexEntryCount: 64,
} as const
const NAMES = [
  'built-with.json',
  'end.json',
  'identity.json',
  'index.json',
  'library.json',
  'queue-ends.json',
  'queue-files.json',
] as const
const CORRUPTIONS: Record<string, (text: string) => string> = {
  empty: () => '',
  truncated: (text) => text.slice(0, -4),
  null: () => 'null',
  'wrong types': (text) => text.replaceAll(/([:,])(\d+)/g, '$1"$2"'),
}

const files = nodeFileSystem()
const folder = temporaryFolder('store-files')
const original = join(folder.path, 'original')
const unknownWhileOpen: string[] = []
{
  await using store = await openStore(original, { ...OPTIONS, publishWritten: true })
  await store.commit([{ topic: 'quiet', stream: 's', body: 'a', keys: ['k'] }], {
    positions: { p: 1 },
  })
  for (let count = 0; count < 7; count += 1)
    await store.append({ topic: 'T', body: 'x'.repeat(3000) })
  await store.queue('T').truncate({ from: 6 })
  await store.trim({ before: 4 * OPTIONS.segmentBytes })
  unknownWhileOpen.push(...uncataloguedFiles(original))
}
afterAll(() => folder[Symbol.dispose]())

/** A copy in which the JSON files are changed. */
function edited(edit: (text: string) => string, names: readonly string[] = NAMES) {
  const root = fs.mkdtempSync(join(folder.path, 'copy'))
  fs.cpSync(original, root, { recursive: true, filter: (path) => !path.includes('reserve') })
  for (const path of names.map((name) => join(root, 'agena', name))) {
    fs.writeFileSync(path, edit(fs.readFileSync(path, 'utf8')))
  }
  return storeLayout(root)
}

test('a store of the library has only files of the catalogue', () => {
  expect([...unknownWhileOpen, ...uncataloguedFiles(original)]).toEqual([])
})

test('reformatted files with a byte order mark mean the same', async () => {
  const { root, work, consumeQueue } = edited(
    (text) => `\ufeff${JSON.stringify(JSON.parse(text), undefined, 2)}\r\n`,
  )
  const before = storeLayout(original).work
  for (const name of NAMES)
    expect(loadJson(files, work, name)).toEqual(loadJson(files, before, name))
  expect(loadIdentity(files, work)).toHaveProperty('storeId')
  expect(findCorruptFiles(files, root)).toEqual([])
  fs.rmSync(consumeQueue, { recursive: true })
  await using store = await openStore(root, OPTIONS)
  expect(store.range('quiet').maxOffset).toBe(1)
})

test.each(Object.keys(CORRUPTIONS))('%s: files are reported, and written again', async (kind) => {
  const names = NAMES.filter((name) => name !== 'library.json')
  const { root, work } = edited(CORRUPTIONS[kind]!, names)
  const found = findCorruptFiles(files, root).map(({ file }) => file)
  expect(found.sort()).toEqual(names.map((name) => join(work, name)))
  {
    await using store = await openStore(root, OPTIONS)
    expect([store.range('quiet').maxOffset, store.range('T').maxOffset]).toEqual([1, 6])
    await store.append({ topic: 'T', body: 'next', keys: ['k'] })
  }
  expect(findCorruptFiles(files, root)).toEqual([])
})

test('the start fails when both copies of the ends of queues are lost', async () => {
  const { root, consumeQueue } = edited(CORRUPTIONS['truncated']!, ['queue-ends.json'])
  fs.rmSync(consumeQueue, { recursive: true })
  await expect(openStore(root, OPTIONS)).rejects.toMatchObject({
    code: 'STORE_FILE_INVALID',
    message: expect.stringContaining('queue-ends.json is corrupt: restore it'),
  })
})

test('corrupt steps of the clock are found again', () => {
  const { root, work } = storeLayout(join(folder.path, 'clock'))
  const { size: _, ...options } = OPTIONS
  let nowMs = 9_000_000
  const run = (count: number) => {
    const stepped = new SteppedStore(files, root, options, { clock: () => nowMs })
    for (let left = count; left > 0; left -= 1, nowMs -= 1000) stepped.append({})
    stepped.reput()
    stepped.close()
  }
  run(2)
  nowMs -= 5000
  run(1)
  const steps = loadClockSteps(files, work)
  expect(steps).not.toEqual([])
  fs.truncateSync(join(work, 'clock-steps.json'), 3)
  expect(() => loadClockSteps(files, work)).toThrow('start the store again')
  run(0)
  expect(isJsonCorrupt(files, work, 'clock-steps.json')).toBe(false)
  expect(loadClockSteps(files, work)).toEqual(steps)
})
