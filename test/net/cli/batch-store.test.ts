/** A store whose topic keeps batches whole, as the commands for stores see it. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { BATCH_QUEUE_UNIT_BYTES } from '../../../engine/format/batch-queue-format.ts'
import { inspectStore } from '../../../net/cli/inspect/inspect-store.ts'
import { messagesOf } from '../../../net/cli/transfer/export-topic.ts'
import { verifyStore } from '../../../workers/recovery/verify-store.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { type TemporaryFolder, temporaryFolder } from '../../helpers/temporary-folder.ts'

const files = nodeFileSystem()
const OPTIONS = {
  segmentBytes: 8 * 1024,
  messageBytesMax: 4 * 1024,
  batchQueueFileBytes: BATCH_QUEUE_UNIT_BYTES * 10,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}

/** 40 batches of two messages each, and a single message behind each fourth. */
function writtenStore(): TemporaryFolder {
  const folder = temporaryFolder('batch-store')
  const stepped = new SteppedStore(files, folder.path, OPTIONS)
  stepped.store.keepBatches('T')
  for (let index = 0; index < 40; index += 1) {
    stepped.append({ batch: [`${index}-a`, `${index}-b`] })
    if (index % 4 === 3) stepped.append({ body: `${index}-single` })
  }
  stepped.close()
  return folder
}

test('is shown with all its messages', () => {
  using folder = writtenStore()
  const { queues, problems } = inspectStore(folder.path)
  expect(problems).toEqual([])
  expect(queues).toMatchObject([{ topic: 'T', queueId: 0, minOffset: 0, maxOffset: 90 }])
  expect(queues[0]!.fileCount).toBe(5)
  expect(queues[0]!.lastTimestampMs).toBeGreaterThan(0)
})

test('is exported message by message, also from the middle of a batch', async () => {
  using folder = writtenStore()
  const bodies = async (from: number, to: number) => {
    const range = { from: { offset: from }, to: { offset: to } }
    const request = { directory: folder.path, topic: 'T', queueId: undefined, ...range }
    return (await Array.fromAsync(messagesOf(request))).map(({ body, queueOffset }) => [
      queueOffset,
      body.toString(),
    ])
  }
  expect(await bodies(0, 90)).toHaveLength(90)
  expect(await bodies(7, 11)).toEqual([
    [7, '3-b'],
    [8, '3-single'],
    [9, '4-a'],
    [10, '4-b'],
  ])
})

test('is verified: each record has its unit, and each unit its record', async () => {
  using folder = writtenStore()
  expect(await verifyStore(folder.path, { all: true })).toMatchObject({
    areQueuesVerified: true,
    damagedQueues: [],
  })
  const path = join(folder.path, 'batchconsumequeue', 'T', '0', '0'.repeat(20))
  const fd = files.open(path, 'write')
  // The second unit leads a byte too far.
  files.write(fd, Buffer.from([0xff]), 0, 1, BATCH_QUEUE_UNIT_BYTES + 7)
  files.close(fd)
  const { damagedQueues } = await verifyStore(folder.path, { all: true })
  expect(damagedQueues).toMatchObject([{ topic: 'T', queueId: 0, damageCount: 1 }])
  expect(damagedQueues[0]!.damages).toMatchObject([{ queueOffset: 2 }])
  expect(damagedQueues[0]!.damages[0]!.found).toContain('2 messages from 2 on')
})
