import { StoreError } from '../../../engine/base/errors.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { indexSizeOf } from '../../../engine/queue/index-size.ts'
import { foundQueuesPlace } from '../../../engine/queue/queues-place.ts'
import type { StoreOptions } from '../../../workers/index.ts'

/**
 * The sizes of the files in a store. Opening it with other sizes would misread them, and the
 * settings of its broker are unknown here.
 * @throws {StoreError} `STORE_FILE_INVALID` when the files do not show their sizes
 */
export function existingSizes(directory: string): StoreOptions {
  const files = nodeFileSystem()
  const layout = storeLayout(directory)
  const { index } = layout
  const { batches, fileBytes: consumeQueueFileBytes } = foundQueuesPlace(files, layout)
  const queues = { consumeQueueFileBytes, batchQueueFileBytes: batches?.fileBytes }
  const size = indexSizeOf(files, layout)
  if (size === 'none') return queues
  if (size === 'unknown') {
    const message = `the length of the files in ${index} does not tell how many slots they have`
    throw new StoreError('STORE_FILE_INVALID', message)
  }
  const { slotCount: indexSlotCount, entryCount: indexEntryCount } = size
  return { ...queues, indexSlotCount, indexEntryCount }
}
