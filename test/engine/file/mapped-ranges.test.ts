import { closeSync, ftruncateSync, openSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { fileAccess } from '../../../engine/file/file-access.ts'
import { addressOf } from '../../../engine/file/libc.ts'
import { MappedRanges } from '../../../engine/file/mapped-ranges.ts'
import { VECTORS_MAX } from '../../../engine/file/send-ranges.ts'
import { sharedRegions } from '../../../engine/file/shared-region.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const ranges = fileAccess() === 'native' ? MappedRanges.create() : undefined

it.runIf(ranges)('succeeds only if every range is mapped (skipped before Linux 6.15)', () => {
  using folder = temporaryFolder()
  const path = join(folder.path, 'file')
  writeFileSync(path, Buffer.alloc(2 * MIB, 1))
  const fd = openSync(path, 'r+')
  const region = sharedRegions.map(fd, 2 * MIB)
  onTestFinished(() => {
    region.close()
    closeSync(fd)
  })
  // A touch of the second half would raise the same signal as a bad sector.
  ftruncateSync(fd, MIB)
  const populate = (...positions: number[]): boolean => {
    for (const position of positions) ranges!.add(addressOf(region.bytes) + position, 200 * KIB)
    return ranges!.populate()
  }
  expect(populate(MIB, 7)).toBe(false)
  expect(populate(7, MIB - 200 * KIB + 1)).toBe(false)
  expect(populate(...Array(VECTORS_MAX).fill(7))).toBe(false)
  expect(populate(7, MIB - 200 * KIB)).toBe(true)
})
