/** The read-ahead thread, with real files. */
import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { MIB } from '../../../engine/base/units.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { LOAD_BYTES, type LogBlock } from '../../../engine/read/read-ahead.ts'
import { ReadFailures } from '../../../engine/read/read-failures.ts'
import { LoadThread } from '../../../workers/read/load-thread.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OPTIONS = {
  segmentBytes: 2 * MIB,
  messageBytesMax: MIB,
  consumeQueueFileBytes: 20 * 100,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}

it('starts in the background, verifies blocks in any order, pauses after a failure', async () => {
  using folder = temporaryFolder('load-thread')
  const stepped = new SteppedStore(nodeFileSystem(), folder.path, OPTIONS)
  const offsets = Array.from({ length: 60 }, () => stepped.append({ body: '文'.repeat(9000) }))
  const { path } = stepped.store.log.segments.first!
  const limit = stepped.store.log.writtenOffset
  stepped.kill()
  const blockAt = (number: number): LogBlock => {
    const position = number * LOAD_BYTES
    return { path, position, physicalOffset: position, lengthBytes: LOAD_BYTES, limit }
  }
  const error = vi.fn<(message: string) => void>()
  const thread = new LoadThread(new ReadFailures({ ...silentLogger, error }))
  try {
    expect(thread.prepare()).toBe(false)
    await expect.poll(() => thread.prepare()).toBe(true)
    for (const block of [0, 1, 0, 2, 1].map(blockAt)) {
      const starts = offsets.map((offset) => offset - block.position)
      const expected = starts.filter((start) => start >= 0 && start < LOAD_BYTES)
      expect([...(await thread.load(block))!]).toEqual(expected)
    }
    expect(await thread.load({ ...blockAt(0), path: folder.path })).toBeUndefined()
    expect(error.mock.calls[0]?.[0]).toContain(`cannot read ahead in ${folder.path}`)
    expect(thread.prepare()).toBe(false)
  } finally {
    await thread.close()
  }
})
