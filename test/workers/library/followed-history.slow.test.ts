/** A follower outlives restarts of the writer, and fails when the store's history changes. */
import { cpSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { openReader, openStore } from '../../../workers/index.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OPTIONS = {
  size: 'small',
  segmentBytes: 65_536,
  consumeQueueFileBytes: 2_000,
  index: false,
} as const

async function write(path: string, count: number, backup?: string): Promise<void> {
  await using store = await openStore(path, OPTIONS)
  await store.appendBatch(Array.from({ length: count }, () => ({ topic: 'ticks', body: 'tick' })))
  if (backup !== undefined) await store.backup(backup)
}

test.each([
  { kind: 'backup', laterCount: 5 },
  { kind: 'snapshot', laterCount: 0 },
])('a follower fails when a $kind is restored', async ({ kind, laterCount }) => {
  using folder = temporaryFolder('history')
  const [path, copy] = [join(folder.path, 'store'), join(folder.path, 'copy')]
  await write(path, 1, kind === 'backup' ? copy : undefined)
  if (kind === 'snapshot') cpSync(path, copy, { recursive: true })
  await using reader = await openReader(path)
  const ticks = reader.scan({ topic: 'ticks', follow: true })[Symbol.asyncIterator]()
  expect((await ticks.next()).value).toMatchObject({ queueOffset: 0 })
  await write(path, 1)
  expect((await ticks.next()).value).toMatchObject({ queueOffset: 1 })

  renameSync(path, join(folder.path, 'broken'))
  renameSync(copy, path)
  await write(path, laterCount)
  const changed = { code: 'STORE_GENERATION_CHANGED' }
  await expect(ticks.next()).rejects.toMatchObject(changed)
  await write(path, 5)
  await expect(reader.range('ticks')).rejects.toMatchObject(changed)
  await using next = await openReader(path)
  expect(await next.range('ticks')).toMatchObject({ maxOffset: 6 + laterCount })
})
