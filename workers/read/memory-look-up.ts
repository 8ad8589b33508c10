/**
 * Runs a look-up on the event loop if it needs few reads and all its data is in memory. That is
 * quicker than a thread, which takes a tenth of a second to start.
 */
import { assert } from '../../engine/base/assert.ts'
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { PAGE_BYTES } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'

/**
 * Largest number of reads of one look-up; they take about a millisecond. A binary search of the
 * longest queue takes a hundred.
 */
const READS_MAX = 500
/** A look-up that needs more ranges than this from the disk counts as long. */
const COLD_RANGES_MAX = 64

/**
 * The end of a look-up: it found the answer, needs a range from the disk, or takes too many reads.
 */
export type LookUpEnd<Found> =
  | { readonly kind: 'found'; readonly found: Found }
  | { readonly kind: 'cold'; readonly range: ColdRange }
  | { readonly kind: 'long' }

/** Thrown by a read to end the look-up around it. */
class LookUpStop extends Error {
  readonly end: LookUpEnd<never>

  constructor(end: LookUpEnd<never>) {
    super(`a look-up in memory is ${end.kind}`)
    this.end = end
  }
}

/** @param lookUp must read files only through its argument, and change none */
export function lookUpInMemory<Found>(
  files: FileSystem,
  lookUp: (files: FileSystem) => Found,
): LookUpEnd<Found> {
  try {
    return { kind: 'found', found: lookUp(memoryOnly(files)) }
  } catch (error) {
    if (error instanceof LookUpStop) return error.end
    throw error
  }
}

/**
 * Repeats a look-up in memory, and loads what it misses.
 * @returns undefined for a long one
 */
export async function lookUpWithLoads<Found>(
  attempt: () => LookUpEnd<Found> | Promise<LookUpEnd<Found>>,
  load: (ranges: readonly ColdRange[]) => Promise<unknown>,
): Promise<{ readonly found: Found } | undefined> {
  for (let count = 0; count <= COLD_RANGES_MAX; count += 1) {
    const end = await attempt()
    if (end.kind !== 'cold') return end.kind === 'found' ? end : undefined
    await load([end.range]).catch(unlessExpired)
  }
  return undefined
}

/** A file that is gone has expired, and the next look-up does without it. */
export function unlessExpired(error: unknown): void {
  if (!(error instanceof StoreError && systemErrorCode(error.cause) === 'ENOENT')) throw error
}

/**
 * Reads go through this buffer, because V8 may move the memory of a small buffer while the kernel
 * writes to it.
 */
const scratch = Buffer.allocUnsafeSlow(PAGE_BYTES)

/** A file system whose reads end the look-up instead of waiting for the disk. */
function memoryOnly(files: FileSystem): FileSystem {
  const paths = new Map<number, string>()
  let readCount = 0
  const own: Pick<FileSystem, 'open' | 'read'> = {
    open: (path, intent) => {
      const fd = files.open(path, intent)
      paths.set(fd, path)
      return fd
    },
    read: (fd, target, start, lengthBytes, position) => {
      readCount += 1
      if (readCount > READS_MAX) throw new LookUpStop({ kind: 'long' })
      const bytes = Math.min(lengthBytes, scratch.length)
      const count = files.readCached(fd, scratch, 0, bytes, position)
      if (count < 0) {
        const path = paths.get(fd)
        assert(path !== undefined, 'a look-up only reads files that it has opened')
        const range = { path, position, lengthBytes: bytes }
        throw new LookUpStop({ kind: 'cold', range })
      }
      scratch.copy(target, start, 0, count)
      return count
    },
  }
  // A copy would lack the methods of a class.
  return new Proxy(files, {
    get(_, name) {
      const member: unknown = Reflect.get(name in own ? own : files, name)
      return typeof member === 'function' ? member.bind(files) : member
    },
  })
}
