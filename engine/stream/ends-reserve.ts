/**
 * Disk space for the ends of streams, which are saved before a segment is deleted. They grow with
 * the number of streams, so the store's reserve (`disk-reserve.ts`) gets one more file for them:
 *
 *     root/agena/reserve/streams
 */
import { dirname, join } from 'node:path'
import { KIB } from '../base/units.ts'
import { isDiskFull, withReserve } from '../file/disk-reserve.ts'
import type { FileSystem } from '../file/file-system.ts'
import { repeatCalls } from '../file/repeat-calls.ts'
import { endsBytesMax } from './stream-ends.ts'
import type { StreamTable } from './stream-table.ts'

/** The store's own reserve covers this much. */
const SLACK_BYTES = 16 * KIB
/** The file is larger than needed by this factor, so that it is seldom extended. */
const GROWTH = 1.125
const ESTIMATE_STEP_BYTES = 2 * KIB

export class EndsReserve {
  /** Uses both reserves when the disk is full. */
  readonly files: FileSystem
  readonly #files: FileSystem
  readonly #path: string
  #sizeBytes = 0
  /** The size of the table at the last estimate. */
  #tableBytes = 0

  constructor(files: FileSystem, work: string) {
    this.#files = files
    this.#path = join(work, 'reserve', 'streams')
    const own = repeatCalls(files, ['write'], (error) => isDiskFull(error) && this.#release())
    this.files = withReserve(own, work, 'progress')
  }

  /**
   * Extends the file when the table has outgrown it.
   * @throws errors of the system; it tries again when the table has grown, or after {@link forget}
   */
  fit(table: StreamTable): void {
    if (table.sizeBytes < this.#tableBytes + ESTIMATE_STEP_BYTES) return
    this.#tableBytes = table.sizeBytes
    const neededBytes = endsBytesMax(table)
    if (neededBytes <= Math.max(this.#sizeBytes, SLACK_BYTES)) return
    this.#sizeBytes = Math.ceil(GROWTH * neededBytes) + SLACK_BYTES
    const files = this.#files
    files.makeDirectory(dirname(this.#path))
    const fd = files.open(this.#path, 'create')
    try {
      files.allocate(fd, 0, this.#sizeBytes, false)
    } finally {
      files.close(fd)
    }
  }

  /** Makes the next {@link fit} allocate the file, which may have been used or left incomplete. */
  forget(): void {
    this.#tableBytes = 0
    this.#sizeBytes = 0
  }

  #release(): boolean {
    const isThere = this.#files.exists(this.#path)
    if (isThere) this.#files.unlink(this.#path)
    return isThere
  }
}
