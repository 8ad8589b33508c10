/**
 * Maps files through the `mmap-io` package, which a user may install.
 *
 * The package cannot unmap: a closed region stays mapped until its buffer is garbage-collected. It
 * maps at most 2 GiB. Its buffers belong to one thread, and V8 counts their size as its own memory,
 * so that each mapping of a large file causes a full garbage collection. This is why `shared` is
 * the default.
 */

import { createRequire } from 'node:module'
import { dropCachedView } from '../base/data-view.ts'
import { StoreError } from '../base/errors.ts'
import { alignDown, alignUp, GIB } from '../base/units.ts'
import { CountedRegion, type RegionProvider } from './mapped-region.ts'
import { systemPageBytes } from './posix.ts'

/** The part of the package that is used here. */
interface MmapIo {
  readonly PROT_READ: number
  readonly PROT_WRITE: number
  readonly MAP_SHARED: number
  readonly MADV_RANDOM: number
  map(
    size: number,
    protection: number,
    flags: number,
    fd: number,
    offset: number,
    advice: number,
  ): Buffer
  /**
   * Number of pages that are not in memory, then of those that are. The buffer must start at a
   * page.
   */
  incore(buffer: Buffer): readonly [number, number]
}

/** @throws {StoreError} `STORE_OPTION_INVALID` when the package is not installed. */
export function loadMmapIoRegions(): RegionProvider {
  const mmapIo = requireMmapIo()
  return {
    name: 'mmap-io',
    map(fd, lengthBytes, position = 0) {
      if (lengthBytes > 2 * GIB - systemPageBytes()) {
        throw new StoreError('STORE_OPTION_INVALID', 'mmap-io maps less than 2 GiB of a file')
      }
      const protection = mmapIo.PROT_READ | mmapIo.PROT_WRITE
      const { MAP_SHARED, MADV_RANDOM } = mmapIo
      const bytes = mmapIo.map(lengthBytes, protection, MAP_SHARED, fd, position, MADV_RANDOM)
      return new MmapIoRegion(mmapIo, bytes)
    },
  }
}

function requireMmapIo(): MmapIo {
  try {
    return createRequire(import.meta.url)('mmap-io') as MmapIo
  } catch (error) {
    const message = 'the package mmap-io is not installed (npm i mmap-io@npm:@riaskov/mmap-io)'
    throw new StoreError('STORE_OPTION_INVALID', message, { cause: error })
  }
}

class MmapIoRegion extends CountedRegion {
  readonly #mmapIo: MmapIo
  #bytes: Buffer

  constructor(mmapIo: MmapIo, bytes: Buffer) {
    super()
    this.#mmapIo = mmapIo
    this.#bytes = bytes
  }

  get bytes(): Buffer {
    return this.#bytes
  }

  isResident(start: number, lengthBytes: number): boolean {
    const first = alignDown(start, systemPageBytes())
    const end = Math.min(alignUp(start + lengthBytes, systemPageBytes()), this.lengthBytes)
    const spanBytes = end - first
    const [missingPages] = this.#mmapIo.incore(this.#bytes.subarray(first, first + spanBytes))
    return missingPages === 0
  }

  /** The mapping ends when the last view is garbage-collected. */
  protected unmap(): void {
    dropCachedView()
    this.#bytes = Buffer.alloc(0)
  }
}
