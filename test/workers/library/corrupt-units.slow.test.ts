/** A unit of a consume queue has no checksum, so a corrupt one may lead anywhere. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CONSUME_QUEUE_UNIT_BYTES } from '../../../engine/format/consume-queue-format.ts'
import { openStore } from '../../../workers/index.ts'
import { overwriteInt64 } from '../../helpers/damage.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OPTIONS = { size: 'small', segmentBytes: 65_536 } as const
const CORRUPT = 5

test.each([2n ** 62n, -(2n ** 40n)])('a scan reports the physical offset %s', async (offset) => {
  using folder = temporaryFolder('corrupt-units')
  {
    await using store = await openStore(folder.path, OPTIONS)
    await store.appendBatch(Array.from({ length: 100 }, () => ({ topic: 'T', body: 'body' })))
  }
  const path = join(folder.path, 'consumequeue', 'T', '0', '0'.repeat(20))
  overwriteInt64(path, CORRUPT * CONSUME_QUEUE_UNIT_BYTES, offset)
  await using store = await openStore(folder.path, OPTIONS)
  const readAt = (from: number) => store.scan({ topic: 'T', from, to: from + 1 }).next()
  await expect(readAt(CORRUPT)).rejects.toMatchObject({ code: 'STORE_RECORD_CORRUPT' })
  expect((await readAt(CORRUPT + 1)).value?.queueOffset).toBe(CORRUPT + 1)
})
