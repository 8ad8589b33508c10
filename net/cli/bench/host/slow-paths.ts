/** Tries the calls that make a broker faster where a host has them. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { describeError } from '../../../../engine/base/errors.ts'
import { isAddressSpaceLimited } from '../../../../engine/base/host.ts'
import { MIB, PAGE_BYTES } from '../../../../engine/base/units.ts'
import { fileAccess, whyPortable } from '../../../../engine/file/file-access.ts'
import { CachedRead, readCachedBytes, tryPopulate } from '../../../../engine/file/hints.ts'
import { addressOf } from '../../../../engine/file/libc.ts'
import { MappedRanges } from '../../../../engine/file/mapped-ranges.ts'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'

/** A fast path that is missing. Effect and remedy are sentences. */
export interface SlowPath {
  readonly name: string
  readonly effect: string
  readonly remedy: string
}

const SLOW_PATHS = {
  'address space': {
    effect: 'Sends take the slow path, and threads that only add speed may not start.',
    remedy: 'Remove the limit (ulimit -v, LimitAS).',
  },
  mincore: {
    effect: 'The broker cannot tell which messages are in memory, so reads block or are delayed.',
    remedy: 'Allow mincore in the system call filter, and keep the store on ext4 or XFS.',
  },
  RWF_NOWAIT: {
    effect: 'A read of a queue or index file from the disk blocks other clients.',
    remedy: 'Keep the store on ext4 or XFS, and allow preadv2.',
  },
  MADV_POPULATE_READ: {
    effect: 'Backlogs are copied once more on their way from the disk.',
    remedy: 'Use Linux 5.14 or later.',
  },
  process_madvise: {
    effect: 'Backlogs take two system calls for each request to the disk.',
    remedy: 'Use Linux 6.15 or later. Docker allows the call only with CAP_SYS_PTRACE.',
  },
} as const

/** A run against a remote broker must not fail for a local folder that cannot map files. */
export function slowPathsOrWarn(
  directory: string,
  warn: (text: string) => void,
): SlowPath[] | undefined {
  try {
    return slowPathsOf(directory)
  } catch (error) {
    warn(`The fast paths of this host are unknown: ${describeError(error)}`)
    return undefined
  }
}

/** @param directory on the file system of the store */
export function slowPathsOf(directory: string): SlowPath[] {
  const has = { 'address space': !isAddressSpaceLimited() }
  if (fileAccess() === 'native') return missingIn({ ...has, ...tryHints(join(directory, 'hints')) })
  const effect = `Files are not mapped, because ${whyPortable()}.`
  const remedy = 'Install koffi, and leave AGENA_FILE_ACCESS unset.'
  return [{ name: 'native file access', effect, remedy }, ...missingIn(has)]
}

type Abilities = Partial<Record<keyof typeof SLOW_PATHS, boolean>>

function missingIn(has: Abilities): SlowPath[] {
  return Object.entries(SLOW_PATHS)
    .filter(([name]) => has[name as keyof Abilities] === false)
    .map(([name, texts]) => ({ name, ...texts }))
}

/** The first page of the file is written, and the last is a hole that nobody has read. */
function tryHints(path: string): Abilities {
  const files = nodeFileSystem()
  const page = Buffer.alloc(PAGE_BYTES)
  const sizeBytes = 16 * MIB
  const fd = files.open(path, 'create')
  try {
    files.setLength(fd, sizeBytes)
    files.write(fd, page, 0, PAGE_BYTES, 0)
    const region = files.map(fd, sizeBytes)
    using _mapping = { [Symbol.dispose]: () => region.close() }
    return {
      mincore: region.isResident(0, 1) && !region.isResident(sizeBytes - 1, 1),
      RWF_NOWAIT: readCachedBytes(fd, page, 0, PAGE_BYTES, 0) !== CachedRead.CANNOT_TELL,
      MADV_POPULATE_READ: tryPopulate(addressOf(region.bytes), PAGE_BYTES),
      process_madvise: MappedRanges.create() !== undefined,
    }
  } finally {
    files.close(fd)
    rmSync(path)
  }
}
