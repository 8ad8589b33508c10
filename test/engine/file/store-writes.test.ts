/** Goal: on a full disk, a file takes only as much of the reserve as its row allows. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { DiskReserve } from '../../../engine/file/disk-reserve.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { changeStoreFile } from '../../../engine/file/store-writes.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

test.each([
  ['lite-subscriptions.json', 16],
  ['timer-progress.json', 2],
])('agena/%s leaves %i files of the reserve', async (name, leftCount) => {
  using folder = temporaryFolder()
  const work = join(folder.path, 'agena')
  expect(new DiskReserve(nodeFileSystem(), work).fill(MIB)).toBe(true)
  const full = () =>
    Promise.reject(Object.assign(new Error('full'), { code: 'ENOSPC', syscall: 'write' }))
  await expect(changeStoreFile(join(work, name), 'w', full)).rejects.toMatchObject({
    code: 'STORE_DISK_FULL',
  })
  expect(readdirSync(join(work, 'reserve'))).toHaveLength(leftCount)
})
