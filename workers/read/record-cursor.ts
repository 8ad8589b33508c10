/**
 * Reads for work that must miss nothing, such as the delivery of scheduled messages. Its owner runs
 * on the event loop and awaits nothing: it is told when to read again.
 *
 * The {@link StoreReader} loads, repeats and reports. When it gives up, the owner asks again, for
 * as long as it takes. Only a record that has expired, or was read and is corrupt, is given up.
 */
import { StoreError } from '../../engine/base/errors.ts'
import { MIB } from '../../engine/base/units.ts'
import { createRecordView, RecordVerdict, readRecord } from '../../engine/format/record-decoder.ts'
import { copyOf, Missing } from '../../engine/read/log-span.ts'
import { isTransient } from './read-retry-policy.ts'
import type { StoreReader } from './store-reader.ts'
import type { ReadStep } from './waiting-reads.ts'

/** Pause after a read that has failed. */
export const READ_RETRY_MS = 500
/** Limits for the later records that are loaded together with one. */
const FOLLOWING_COUNT_MAX = 255
const FOLLOWING_BYTES_MAX = MIB

export const RecordStep = {
  /** {@link RecordCursor.view} and {@link RecordCursor.bytes} have the record. */
  READY: 0,
  /** Read again after `onResume`. */
  WAITING: 1,
  /** Retention has deleted it. */
  EXPIRED: 2,
  /** See {@link RecordCursor.flaw}. */
  CORRUPT: 3,
} as const
export type RecordStep = (typeof RecordStep)[keyof typeof RecordStep]

export interface RecordPlace {
  readonly physicalOffset: number
  readonly recordBytes: number
}

export interface CursorOwner {
  /** A wait has ended: read again after `delayMs`, which is 0 unless the read failed. */
  readonly onResume: (delayMs: number) => void
  /** The records that are wanted next. They are loaded together. @default none */
  readonly following?: () => Iterable<RecordPlace>
}

type CursorReader = Pick<
  StoreReader,
  'corruptCount' | 'retryPolicy' | 'run' | 'spanIn' | 'spanInMemory' | 'startOffset'
>

/** Whether the files or the system caused an error, and not a mistake of the program. */
export function isFailedRead(error: unknown): boolean {
  return error instanceof StoreError || isTransient(error)
}

export class RecordCursor {
  readonly view = createRecordView()
  /** Memory with the last record. Use it before the next tick. */
  bytes: Buffer = Buffer.alloc(0)
  /** What is wrong with the last record that was corrupt. */
  flaw = ''
  readonly #reader: CursorReader
  readonly #owner: CursorOwner
  /**
   * Copies of the records that were waited for, by physical offset. The owner resumes in a later
   * tick, when the source need not have them any more.
   */
  readonly #loaded = new Map<number, Buffer>()
  #isWaiting = false

  constructor(reader: CursorReader, owner: CursorOwner) {
    this.#reader = reader
    this.#owner = owner
  }

  /** Whether `onResume` is still to come. */
  get isWaiting(): boolean {
    return this.#isWaiting
  }

  /** Reads a record and verifies its checksum: after hours of waiting it comes from the disk. */
  read(place: RecordPlace): RecordStep {
    if (this.#isWaiting) return RecordStep.WAITING
    const { physicalOffset, recordBytes } = place
    if (!this.#loaded.has(physicalOffset)) {
      const span = this.#reader.spanInMemory(physicalOffset, recordBytes)
      if (span !== undefined) return this.#check(span.memory.bytes, span.start, place)
      if (physicalOffset < this.#reader.startOffset) return RecordStep.EXPIRED
      if (this.attempt(this.#loading(place)) === undefined) return RecordStep.WAITING
    }
    const copy = this.#loaded.get(physicalOffset)
    this.#loaded.delete(physicalOffset)
    return copy === undefined ? this.reject('no record fits there') : this.#check(copy, 0, place)
  }

  /**
   * Reads other files of the store, such as the units of a queue.
   * @param step is repeated during the wait, and keeps what it has read
   * @returns undefined when the owner has to wait for `onResume`
   */
  attempt<Result>(step: ReadStep<Result>): Result | undefined {
    if (this.#isWaiting) return undefined
    try {
      const result = this.#reader.run(step)
      if (!(result instanceof Promise)) return result
      void this.#waitFor(result)
    } catch (error) {
      if (!(error instanceof StoreError)) throw error
      void this.#waitFor(Promise.reject(error))
    }
    return undefined
  }

  /** Gives up the last record, which is not the expected one. */
  reject(flaw: string): RecordStep {
    this.flaw = flaw
    this.#reader.corruptCount += 1
    return RecordStep.CORRUPT
  }

  #check(bytes: Buffer, start: number, { physicalOffset, recordBytes }: RecordPlace): RecordStep {
    const { view } = this
    this.bytes = bytes
    const verdict = readRecord(bytes, start, start + recordBytes, view, { checkCrc: true })
    if (verdict !== RecordVerdict.WHOLE) return this.reject(verdict)
    const isWanted = view.totalBytes === recordBytes && view.physicalOffset === physicalOffset
    return isWanted ? RecordStep.READY : this.reject('the record belongs to another message')
  }

  /** A step that copies a record, and those of the following ones that arrive with it. */
  #loading({ physicalOffset, recordBytes }: RecordPlace): ReadStep<true> {
    const following = this.#following()
    let isFirst = true
    this.#loaded.clear()
    return (missing) => {
      this.#copy({ physicalOffset, recordBytes }, missing)
      // They are asked for once: one that cannot be read must not hold up this one.
      const later = isFirst && !missing.isEmpty ? missing : new Missing()
      isFirst = false
      for (const place of following) this.#copy(place, later)
      return true
    }
  }

  #copy({ physicalOffset, recordBytes }: RecordPlace, missing: Missing): void {
    if (this.#loaded.has(physicalOffset)) return
    const span = this.#reader.spanIn(missing, physicalOffset, recordBytes)
    if (span !== undefined) this.#loaded.set(physicalOffset, copyOf([span]))
  }

  #following(): RecordPlace[] {
    const places: RecordPlace[] = []
    let totalBytes = 0
    for (const { physicalOffset, recordBytes } of this.#owner.following?.() ?? []) {
      totalBytes += recordBytes
      if (places.length === FOLLOWING_COUNT_MAX || totalBytes > FOLLOWING_BYTES_MAX) break
      places.push({ physicalOffset, recordBytes })
    }
    return places
  }

  async #waitFor(read: Promise<unknown>): Promise<void> {
    let delayMs = 0
    this.#isWaiting = true
    try {
      await read
    } catch (error) {
      // The reader has reported those that it repeats.
      if (!isTransient(error)) this.#reader.retryPolicy.report(error)
      delayMs = READ_RETRY_MS
    }
    this.#isWaiting = false
    this.#owner.onResume(delayMs)
  }
}
