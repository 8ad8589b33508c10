import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { PAGE_BYTES } from '../base/units.ts'
import { canMap } from '../file/disk-abilities.ts'
import { type FileSystem, writeFully } from '../file/file-system.ts'
import type { MappedRegion } from '../file/mapped-region.ts'

const PROBE = Buffer.from('what is written to a file is seen through its mapping')

/**
 * Checks that mappings show what was written to their files. On some network and sandboxed file
 * systems they do not, and readers would see zeros.
 * @throws {StoreError} `STORE_MAPPING_INCOHERENT`
 */
export function checkMappings(files: FileSystem, workDirectory: string): void {
  if (!canMap(files)) return
  files.makeDirectory(workDirectory)
  const path = join(workDirectory, 'making-mapping-check')
  const fd = files.open(path, 'create')
  let region: MappedRegion | undefined
  try {
    files.setLength(fd, PAGE_BYTES)
    region = files.map(fd, PAGE_BYTES)
    writeFully(files, fd, PROBE, { start: 0, lengthBytes: PROBE.length, position: 0 })
    if (!region.bytes.subarray(0, PROBE.length).equals(PROBE)) {
      const message = `the file system of ${workDirectory} does not show writes through mappings`
      throw new StoreError('STORE_MAPPING_INCOHERENT', `${message}: set fileAccess to portable`)
    }
  } finally {
    region?.close()
    files.close(fd)
    files.unlink(path)
  }
}
