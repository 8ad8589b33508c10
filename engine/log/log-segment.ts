import { assert } from '../base/assert.ts'
import { StoreError } from '../base/errors.ts'
import { performance, setImmediate } from '../base/real-timers.ts'
import { budgetsOf } from '../file/budgets.ts'
import type { FileSystem } from '../file/file-system.ts'
import type { MappedRegion } from '../file/mapped-region.ts'
import { storeErrorOf } from '../file/system-failure.ts'
import { MappedSegments } from './mapped-segments.ts'

/** Trying to map can itself take a second when address space is short. */
const MAP_AGAIN_MS = 10_000

let closeDescriptorOf: (segment: LogSegment) => void

/**
 * Call this when a segment is full and flushed. It stays readable. This is not a member, because
 * the type is public.
 */
export function closeDescriptor(segment: LogSegment): void {
  closeDescriptorOf(segment)
}

/**
 * One file of the commit log. Its descriptor stays open from before the first write until after the
 * last sync, because the kernel reports a failed write-back once for each open file. An old
 * segment holds none, and only the recently read ones are mapped, so a log can have any number.
 */
export class LogSegment {
  /** Physical offset of the first byte. */
  readonly startOffset: number
  readonly sizeBytes: number
  readonly path: string
  readonly #files: FileSystem
  readonly #mapped: MappedSegments
  #fd: number | undefined
  #region: MappedRegion | undefined
  #mapFailure: { readonly error: StoreError; readonly untilMs: number } | undefined
  #isClosed = false

  static {
    closeDescriptorOf = (segment) => segment.#closeDescriptor()
  }

  constructor(
    files: FileSystem,
    file: { readonly startOffset: number; readonly sizeBytes: number; readonly path: string },
  ) {
    this.startOffset = file.startOffset
    this.sizeBytes = file.sizeBytes
    this.path = file.path
    this.#files = files
    this.#mapped = MappedSegments.of(budgetsOf(files))
    this.#fd = files.open(file.path, 'write')
  }

  /** Opens an old segment again, until the next {@link closeDescriptor}. */
  get fd(): number {
    assert(!this.#isClosed, 'a segment is open while its descriptor is used')
    this.#fd ??= this.#files.open(this.path, 'write')
    return this.#fd
  }

  get endOffset(): number {
    return this.startOffset + this.sizeBytes
  }

  /**
   * The mapping for readers, created on demand. Retain it to use it beyond this tick.
   * @throws {StoreError} `STORE_MAPPING_FAILED`, `STORE_IO_FAILED`; a later read tries again
   */
  get region(): MappedRegion {
    assert(!this.#isClosed, 'a segment is open while it is read')
    if (this.#region === undefined) return this.map()
    this.#mapped.touch(this)
    return this.#region
  }

  /** Number of views of the mapping that are still in use. */
  get references(): number {
    return this.#region?.references ?? 0
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#unmap()
    this.#closeDescriptor()
  }

  #closeDescriptor(): void {
    const fd = this.#fd
    this.#fd = undefined
    if (fd !== undefined) this.#files.close(fd)
  }

  /** Makes the mapping. @throws {StoreError} as {@link region} */
  map(): MappedRegion {
    if (this.#region !== undefined) return this.#region
    const nowMs = performance.now()
    if (this.#mapFailure !== undefined && nowMs < this.#mapFailure.untilMs) {
      throw this.#mapFailure.error
    }
    const fd = this.#fd ?? this.#openForMapping()
    try {
      this.#region = this.#files.map(fd, this.sizeBytes)
      this.#mapped.add(this, () => this.#unmapSoon())
      return this.#region
    } catch (cause) {
      const error = new StoreError('STORE_MAPPING_FAILED', `cannot map ${this.path}`, { cause })
      this.#mapFailure = { error, untilMs: performance.now() + MAP_AGAIN_MS }
      throw error
    } finally {
      if (fd !== this.#fd) this.#files.close(fd)
    }
  }

  #openForMapping(): number {
    try {
      return this.#files.open(this.path, 'write')
    } catch (error) {
      throw storeErrorOf(error, 'open', this.path)
    }
  }

  /** A read in progress may still use the bytes. */
  #unmapSoon(): void {
    const region = this.#region!
    region.retain()
    setImmediate(() => region.release())
    this.#unmap()
  }

  #unmap(): void {
    this.#mapped.remove(this)
    this.#region?.close()
    this.#region = undefined
  }
}
