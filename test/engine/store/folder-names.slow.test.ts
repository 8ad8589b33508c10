/**
 * Goal: neither the name of a topic or folder, nor litter, changes what a store is taken for.
 * Method: a store with such entries goes through a kill, a start and the commands of `agena store`.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { listTopics } from '../../../engine/file/folder-entries.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { checkDataForms, describeForeignData } from '../../../engine/store/data-forms.ts'
import { repairStore } from '../../../engine/store/store-repair.ts'
import { inspectStore } from '../../../net/cli/inspect/inspect-store.ts'
import { verificationReport } from '../../../net/cli/inspect/verification-report.ts'
import { checkSharded } from '../../../net/cli/shards/shard-directories.ts'
import { backUpStore } from '../../../workers/backup/backup.ts'
import { openReader, openStore } from '../../../workers/index.ts'
import { verifyStore } from '../../../workers/recovery/verify-store.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SIZES = {
  segmentBytes: 65_536,
  consumeQueueFileBytes: 200,
  indexSlotCount: 16,
  indexEntryCount: 64,
}
/** Names that mean something in another folder of a store. */
const TOPICS = ['%LMQ%chat', '.hidden', '0', 'CURRENT', 'agena', 'dledger-n0', 'lock', 'lost+found']
const files = nodeFileSystem()

function litter(root: string): void {
  const entries = readdirSync(root, { recursive: true, withFileTypes: true })
  const folders = entries.filter((entry) => entry.isDirectory())
  for (const folder of [root, ...folders.map((entry) => join(entry.parentPath, entry.name))]) {
    for (const name of ['.DS_Store', 'Thumbs.db']) writeFileSync(join(folder, name), 'litter')
    mkdirSync(join(folder, '@eaDir/thumbnails'), { recursive: true })
  }
}

test('topics with any name, and litter in every folder, leave a store whole', async () => {
  using folder = temporaryFolder('names')
  const root = join(folder.path, 'store')
  {
    await using store = await openStore(root, { size: 'small', ...SIZES })
    await store.appendBatch(TOPICS.map((topic) => ({ topic, body: topic, keys: ['key'] })))
    await store.backup(join(folder.path, 'dledger-backup'))
  }
  mkdirSync(join(root, 'batchconsumequeue'), { recursive: true })
  litter(root)
  writeFileSync(join(root, 'consumequeue/notes.txt'), '')

  const { problems, queues } = inspectStore(root)
  expect(problems).toEqual([])
  expect(queues.map(({ topic }) => topic).toSorted()).toEqual(TOPICS)
  expect(listTopics(files, join(root, 'consumequeue'))).toEqual(TOPICS)
  expect(repairStore(files, root, { isDryRun: true, isWholeLog: true }).problems).toEqual([])
  expect(verificationReport(root, await verifyStore(root, { all: true })).isDamaged).toBe(false)
  {
    await using reader = await openReader(root)
    expect(await reader.queues()).toHaveLength(TOPICS.length)
  }
  // A backup opens as after a kill, and here also without its mark.
  const copy = join(folder.path, 'copy')
  await backUpStore(storeLayout(root), copy)
  rmSync(join(copy, 'agena/durable'))
  for (const path of [root, copy]) {
    await using store = await openStore(path, { size: 'small' })
    for (const topic of TOPICS) {
      expect(await store.append({ topic, body: 'next' })).toMatchObject({ queueOffset: 1 })
      expect(await store.query(topic, 'key')).toHaveLength(1)
    }
  }
  expect(describeForeignData(files, folder.path)).toEqual([])
})

test('a topic is deleted with its litter', () => {
  using folder = temporaryFolder('names')
  const stepped = new SteppedStore(files, folder.path, SIZES)
  stepped.append({ topic: 'T' })
  stepped.reput()
  litter(folder.path)
  stepped.deleteTopic('T')
  stepped.close()
  expect(existsSync(join(folder.path, 'consumequeue/T'))).toBe(false)
})

test('a topic of RocketMQ may be named like a light message queue', () => {
  using folder = temporaryFolder('names')
  for (const path of ['consumequeue/%LMQ%chat/0', 'config', 'compaction/compactionLog']) {
    mkdirSync(join(folder.path, path), { recursive: true })
  }
  litter(folder.path)
  expect(() => checkDataForms(files, folder.path)).toThrow('enableLmq')
  writeFileSync(join(folder.path, 'config/topics.json'), '{"topicConfigTable":{"%LMQ%chat":{}}}')
  expect(describeForeignData(files, folder.path)).toEqual([])
})

test('litter is not the store of a broker without shards', async () => {
  using folder = temporaryFolder('names')
  mkdirSync(join(folder.path, 'commitlog/lost+found'), { recursive: true })
  await expect(checkSharded(folder.path, 2)).resolves.toBeUndefined()
})
