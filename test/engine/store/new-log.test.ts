/** A store that lost its log: its queues and index are moved away, and a new log starts. */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { beginNewLog } from '../../../engine/store/new-log.ts'
import { repairStore } from '../../../engine/store/store-repair.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OPTIONS = {
  segmentBytes: 16 * 1024,
  messageBytesMax: 8 * 1024,
  consumeQueueFileBytes: 20 * 16,
  indexSlotCount: 16,
  indexEntryCount: 64,
}
const OFFSETS = '{"offsetTable":{"T@g":{0:10}}}'

function open(root: string): SteppedStore {
  return new SteppedStore(nodeFileSystem(), root, OPTIONS)
}

function filled(root: string, count: number): void {
  const stepped = open(root)
  for (let index = 0; index < count; index += 1) stepped.append({ body: `${index}`, keys: 'k' })
  stepped.close()
}

/** Returns the names of all files and folders below a folder. */
function names(root: string): string[] {
  return readdirSync(root, { recursive: true }).map(String).sort()
}

it('a store without its log is refused until a repair starts a new one', () => {
  using folder = temporaryFolder('new-log')
  const root = join(folder.path, 'store')
  const files = nodeFileSystem()
  filled(root, 10)
  mkdirSync(join(root, 'config'))
  writeFileSync(join(root, 'config', 'consumerOffset.json'), OFFSETS)
  writeFileSync(join(root, 'agena', 'offset-resets.json.bak'), '{}')
  const begin = (isDryRun: boolean) => beginNewLog(files, root, { isDryRun })
  expect(() => begin(false)).toThrow('the log is not missing')
  cpSync(join(root, 'commitlog'), join(folder.path, 'lost'), { recursive: true })
  rmSync(join(root, 'commitlog'), { recursive: true })
  const missing = expect.objectContaining({ code: 'STORE_LOG_MISSING' })
  expect(() => repairStore(files, root, { isDryRun: false, isWholeLog: true })).toThrow(missing)

  const before = names(root)
  const planned = begin(true)
  expect(names(root)).toEqual(before)
  expect(() => open(root)).toThrow(missing)
  expect(begin(false)).toEqual(planned)

  const old = join(root, 'agena', 'old-log')
  expect(readdirSync(old)).toEqual(expect.arrayContaining(['checkpoint', 'consumequeue', 'index']))
  expect(readdirSync(old)).toContain('offset-resets.json.bak')
  expect(readFileSync(join(old, 'consumerOffset.json'), 'utf8')).toBe(OFFSETS)
  const again = open(root)
  again.append({ body: 'first' })
  again.reput()
  expect(again.readAll().map(({ queueOffset }) => queueOffset)).toEqual([0])
})
