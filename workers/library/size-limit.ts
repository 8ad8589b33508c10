import { alignUp } from '../../engine/base/units.ts'
import { BLANK_RECORD_BYTES } from '../../engine/format/record-format.ts'
import { fullError } from '../../engine/store/retention.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'

/** Keeps the log within `logBytesMax` at every append. Retention alone would notice it later. */
export class SizeLimit {
  readonly isSet: boolean
  readonly #store: ThreadedStore
  readonly #onRoom: () => void
  #isDeleting = false
  /** Why the last deletion failed, until an append is told. */
  #failure: Error | undefined

  /** @param onRoom a deletion has ended, so appends that wait can be tried again */
  constructor(store: ThreadedStore, onRoom: () => void) {
    this.isSet = store.config.logBytesMax > 0
    this.#store = store
    this.#onRoom = onRoom
  }

  /** Whether one more write may reach the limit. */
  get isNear(): boolean {
    return this.isSet && this.#startNeededFor(this.#store.log.writeBytesMax) !== undefined
  }

  /**
   * @returns false when the bytes have to wait for the deletion of old segments
   * @throws {StoreError} `STORE_FULL`, or why a deletion has failed
   */
  admits(bytes: number): boolean {
    const startOffset = this.isSet ? this.#startNeededFor(bytes) : undefined
    if (startOffset === undefined) return true
    const { config } = this.#store
    if (config.whenFull === 'refuse') throw fullError(config)
    const failure = this.#failure
    this.#failure = undefined
    if (failure !== undefined) throw failure
    if (!this.#isDeleting) void this.#deleteBefore(startOffset)
    return false
  }

  /** Where the log has to start so that the bytes fit; undefined when they fit already. */
  #startNeededFor(bytes: number): number | undefined {
    const { config, log } = this.#store
    const { segmentBytes, startOffset } = log.segments
    const segmentEnd = alignUp(log.appendedOffset + 1, segmentBytes)
    const fits = log.appendedOffset + bytes + BLANK_RECORD_BYTES <= segmentEnd
    const needed = (fits ? log.appendedOffset : segmentEnd) + bytes - config.logBytesMax
    return needed > startOffset ? alignUp(needed, segmentBytes) : undefined
  }

  async #deleteBefore(offset: number): Promise<void> {
    this.#isDeleting = true
    try {
      await this.#store.retention.deleteBefore(offset)
    } catch (error) {
      this.#failure = error as Error
    }
    this.#isDeleting = false
    this.#onRoom()
  }
}
