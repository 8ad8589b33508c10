/**
 * Goal: `verify --all` reports the disk, whatever the page cache has.
 * Method: an ext4 image is changed while it is mounted. Skipped without the right to mount.
 */
import { spawnSync } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { fileAccess } from '../../../engine/file/file-access.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { segmentPath } from '../../../engine/file/store-layout.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { faultsOf } from '../../helpers/verified-store.ts'

const BODY = 'only in the page cache'
const OPTIONS = { segmentBytes: 65_536, indexSlotCount: 100, indexEntryCount: 400 }
const succeeds = (command: string, ...words: string[]) => spawnSync(command, words).status === 0

test('finds a record that only the page cache has, and leaves it there', async ({ skip }) => {
  using folder = temporaryFolder('verify-disk')
  const image = join(folder.path, 'image')
  const disk = join(folder.path, 'disk')
  mkdirSync(disk)
  const isMounted =
    fileAccess() === 'native' &&
    succeeds('/sbin/mke2fs', '-q', '-t', 'ext4', image, '32M') &&
    succeeds('mount', '-o', 'loop', image, disk)
  if (!isMounted) skip()
  try {
    const store = new SteppedStore(nodeFileSystem(), join(disk, 'store'), OPTIONS)
    const { root, commitLog } = store.store.layout
    for (const body of [BODY, 'later']) store.append({ body, keys: 'key' })
    store.close()
    expect(await faultsOf(root)).toEqual([])

    const fd = openSync(image, 'r+')
    writeSync(fd, 'lost', readFileSync(image).indexOf(BODY))
    closeSync(fd)
    expect(await faultsOf(root)).toContainEqual(expect.objectContaining({ offset: 0 }))
    expect(readFileSync(segmentPath(commitLog, 0)).includes(BODY)).toBe(true)
  } finally {
    spawnSync('umount', [disk])
  }
})
