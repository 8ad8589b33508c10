/** When a store with large segments creates its second one. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { AppendOutcome } from '../../../engine/log/append-outcome.ts'
import { openStore } from '../../../workers/index.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { segmentNames } from '../../helpers/segment-names.ts'
import { SmallDisk } from '../../helpers/small-disk.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until } from '../../helpers/until.ts'

const segmentBytes = 128 * MIB
const countIn = (root: string) => segmentNames(join(root, 'commitlog')).length

test('a store with little data has one segment', async () => {
  using folder = temporaryFolder()
  await using store = await ThreadedStore.open(folder.path, { segmentBytes })
  // This waits for the housekeeping thread, which handles its requests in order.
  await store.retention.deleteBefore(0)
  expect(countIn(folder.path)).toBe(1)
})

test.each(['async', 'sync'] as const)(
  'a sixteenth of the first segment brings the second, also at a write after a restart (%s)',
  async (flush) => {
    using folder = temporaryFolder()
    for (const count of [8, 1]) {
      await using store = await openStore(folder.path, { segmentBytes, flush })
      for (let at = 0; at < count; at += 1) {
        expect(countIn(folder.path)).toBe(1)
        await store.append({ topic: 'T', body: Buffer.alloc(MIB) })
      }
      await until(() => countIn(folder.path) === 2)
    }
  },
)

test('a log that leaves its first segment early gets the second', async () => {
  using folder = temporaryFolder()
  await using store = await ThreadedStore.open(folder.path, { segmentBytes })
  // A replica does so before a record that is nearly as large as a segment.
  await until(() => store.log.copyBlank() === AppendOutcome.APPENDED)
  expect(store.log.writtenOffset).toBe(segmentBytes)
})

test('the second segment is reserved at once where free space is scarce', async ({ skip }) => {
  using disk = SmallDisk.mount(400) ?? skip('nothing may be mounted')
  await using store = await ThreadedStore.open(disk.path, { segmentBytes })
  await until(() => store.log.hasNextSegment)
  expect(countIn(disk.path)).toBe(2)
})

test('a library that has not written yet also reserves it where free space is scarce', async ({
  skip,
}) => {
  using disk = SmallDisk.mount(400) ?? skip('nothing may be mounted')
  await using store = await openStore(disk.path, { segmentBytes })
  await until(() => countIn(disk.path) === 2)
  expect(store.writtenOffset).toBe(0)
})
