import { StoreError } from '../../engine/base/errors.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import { loadDurableMark } from '../../engine/store/durable-mark.ts'
import { isTruncating } from '../../engine/store/log-truncation.ts'
import { loadIdentity, type StoreIdentity } from '../../engine/store/store-identity.ts'

/** The flushed part of a log that another process writes, for as long as it only grows. */
export class FollowedHistory {
  readonly #files: FileSystem
  readonly #layout: StoreLayout
  #identity: StoreIdentity | undefined
  #durableOffset = 0
  #hasChanged = false

  constructor(files: FileSystem, layout: StoreLayout) {
    this.#files = files
    this.#layout = layout
    this.#identity = loadIdentity(files, layout.work)
  }

  /** @throws {StoreError} `STORE_GENERATION_CHANGED`, and then at every later call */
  durableOffset(): number {
    const [files, layout] = [this.#files, this.#layout]
    // A mark that is just being written is invalid, and the last one still holds.
    const mark = loadDurableMark(files, layout) ?? loadDurableMark(files, layout)
    const offset = mark?.durableOffset ?? this.#durableOffset
    // In this order: a truncation changes the identity last, and all other changes first.
    const isBeingCut = isTruncating(files, layout)
    const identity = loadIdentity(files, layout.work) ?? this.#identity
    this.#identity ??= identity
    this.#hasChanged ||=
      isBeingCut ||
      identity?.storeId !== this.#identity?.storeId ||
      identity?.generation !== this.#identity?.generation ||
      // A restored snapshot has the same generation.
      offset < this.#durableOffset
    if (this.#hasChanged) {
      const message =
        `the store in ${layout.root} was truncated, restored, repaired or replaced, so its ` +
        'offsets may mean other records now: open a new reader, and decide where it continues'
      throw new StoreError('STORE_GENERATION_CHANGED', message)
    }
    this.#durableOffset = offset
    return offset
  }
}
