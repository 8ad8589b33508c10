/** A reader takes the queues from the log where it cannot rely on their files. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { openReader, openStore } from '../../../workers/index.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

test.each([0, 1])('corrupt record %i does not hide the later ones', async (corrupt) => {
  using folder = temporaryFolder('unbuilt')
  {
    await using store = await openStore(folder.path, { size: 'small', segmentBytes: 65_536 })
    await store.appendBatch([0, 1, 2, 3].map((at) => ({ topic: 'T', body: `body ${at}` })))
  }
  rmSync(join(folder.path, 'consumequeue'), { recursive: true })
  const path = join(folder.path, 'commitlog', '0'.repeat(20))
  const log = readFileSync(path)
  log.write('x', log.indexOf(`body ${corrupt}`))
  writeFileSync(path, log)
  await using reader = await openReader(folder.path)
  const offsetsFrom = async (from: number): Promise<number[]> => {
    const found: number[] = []
    for await (const { queueOffset } of reader.scan({ topic: 'T', from })) found.push(queueOffset)
    return found
  }
  expect(await offsetsFrom(2)).toEqual([2, 3])
  await expect(offsetsFrom(corrupt)).rejects.toMatchObject({ code: 'STORE_RECORD_CORRUPT' })
})

test.each([
  ['a new queue', 1, 0],
  ['the next units', 0, 400],
  ['flushed units', 0, 200],
])('an empty file of %s hides no record', async (_, queueId, start) => {
  using folder = temporaryFolder('unbuilt')
  const options = { size: 'small', segmentBytes: 65_536, consumeQueueFileBytes: 200 } as const
  let nowMs = Date.now() - 1_000_000
  {
    // The checkpoint is in a later segment than the records of the queue.
    await using store = await openStore(folder.path, { ...options, clock: () => nowMs })
    for (let at = 0; at < 50; at += 1, nowMs += 10_000)
      await store.append({ topic: at < 20 ? 'T' : 'Later', body: Buffer.alloc(8000) })
  }
  const queue = join(folder.path, 'consumequeue', 'T', `${queueId}`)
  mkdirSync(queue, { recursive: true })
  for (const path of [join(folder.path, 'abort'), join(queue, `${start}`.padStart(20, '0'))])
    writeFileSync(path, '')
  await using reader = await openReader(folder.path)
  expect((await reader.queues()).filter(({ topic }) => topic === 'T')).toEqual([
    { topic: 'T', queueId: 0, minOffset: 0, maxOffset: 20 },
  ])
  const offsets: number[] = []
  for await (const { queueOffset } of reader.scan({ topic: 'T' })) offsets.push(queueOffset)
  expect(offsets).toEqual([...Array(20).keys()])
})
