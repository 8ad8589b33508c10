import { type FileSystem, readWholeFile } from '../../../engine/file/file-system.ts'
import type { Call, Instead } from '../../helpers/power-cut.ts'
import type { SeededRandom } from '../../helpers/seeded-random.ts'
import { segmentNames } from '../../helpers/segment-names.ts'

/** Bug that a store could have. It changes the store's calls to the disk. */
export type PlantedBug = (random: SeededRandom) => Instead

const nothing = (): undefined => undefined

/** Leaves out a call for matching paths. */
function dropped(call: Call, matches: RegExp): PlantedBug {
  return () =>
    (made, values, { pathOf }) => {
      if (made !== call) return undefined
      const [target] = values
      const path = typeof target === 'number' ? pathOf(target) : String(target)
      return matches.test(path) ? nothing : undefined
    }
}

/** Writes the checkpoint into the existing file instead of renaming a new one. */
const writtenInPlace: PlantedBug =
  () =>
  (call, values, { disk }) => {
    const [from, to] = values.map(String)
    if (call !== 'rename' || from === undefined || to?.endsWith('/checkpoint') !== true)
      return undefined
    return () => {
      const content = readWholeFile(disk, from) ?? Buffer.alloc(0)
      const fd = disk.open(to, 'create')
      disk.setLength(fd, 0)
      disk.write(fd, content, 0, content.length, 0)
      disk.close(fd)
      disk.unlink(from)
    }
  }

/** Delays each fdatasync of the log until the next one. */
const syncedTooLate: PlantedBug = () => {
  let late: (() => void) | undefined
  return (call, values, { disk, pathOf }) => {
    const [fd] = values
    if (call !== 'sync' || typeof fd !== 'number' || !/commitlog\/\d+$/.test(pathOf(fd)))
      return undefined
    const path = pathOf(fd)
    return () => {
      late?.()
      late = () => {
        if (!disk.exists(path)) return
        const again = disk.open(path, 'write')
        disk.sync(again)
        disk.close(again)
      }
    }
  }
}

/** Fills a new segment with the records of the first one, as if an expired file was reused. */
const segmentRecycled: PlantedBug =
  () =>
  (call, values, { disk }) => {
    const [from, to] = values.map(String)
    if (call !== 'rename' || from === undefined || !/\/commitlog\/\d+$/.test(to ?? ''))
      return undefined
    const folder = to?.slice(0, to.lastIndexOf('/')) ?? ''
    const oldest = disk.list(folder)[0]
    if (oldest === undefined || to === undefined) return undefined
    return () => {
      fillDurably(disk, from, readWholeFile(disk, `${folder}/${oldest}`) ?? Buffer.alloc(0))
      disk.rename(from, to)
    }
  }

/** Deletes the second oldest segment first, which leaves a gap for a moment. */
const deletedOutOfOrder: PlantedBug =
  () =>
  (call, values, { disk }) => {
    const oldest = String(values[0])
    if (call !== 'unlink' || !/\/commitlog\/\d+$/.test(oldest)) return undefined
    const folder = oldest.slice(0, oldest.lastIndexOf('/'))
    const next = segmentNames(folder, disk)[1]
    return next === undefined ? undefined : () => disk.unlink(`${folder}/${next}`)
  }

function fillDurably(disk: FileSystem, path: string, content: Buffer): void {
  const fd = disk.open(path, 'write')
  disk.write(fd, content, 0, content.length, 0)
  disk.sync(fd)
  disk.close(fd)
}

export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  'acknowledges before the fdatasync': syncedTooLate,
  'forgets the fdatasync of the log': dropped('sync', /commitlog\/\d+$/),
  'forgets the fdatasync of consume queues': dropped('sync', /consumequeue/),
  'forgets the fdatasync of the index': dropped('sync', /index\/\d+$/),
  'renames a small file without an fdatasync': dropped('sync', /making-/),
  'writes the checkpoint in place': writtenInPlace,
  'forgets to sync the folder of segments': dropped('syncDirectory', /\/(commitlog|agena)$/),
  'forgets to sync the folders of queues': dropped('syncDirectory', /\/consumequeue/),
  'forgets to sync the root': dropped('syncDirectory', /^\/store$/),
  'forgets that a topic was deleted': dropped('rename', /making-deleted\.json$/),
  'reuses a segment with its old records': segmentRecycled,
  'deletes another segment than the oldest': deletedOutOfOrder,
}
