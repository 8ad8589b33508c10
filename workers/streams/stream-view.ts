/**
 * The streams of a store that another process may be writing. It loads the saved table, keeps the
 * units of later records in memory, and changes no file.
 */

import { StoreError } from '../../engine/base/errors.ts'
import { silentLogger } from '../../engine/base/logger.ts'
import { SerialTasks } from '../../engine/base/serial-tasks.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import { withStoreCode } from '../../engine/file/system-failure.ts'
import { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import { loadIdentity } from '../../engine/store/store-identity.ts'
import { StreamIndex, type StreamPlace } from '../../engine/stream/stream-index.ts'
import { type LogBounds, StreamRecovery } from '../../engine/stream/stream-recovery.ts'
import type { Steps } from '../../engine/stream/stream-steps.ts'
import { CorruptStreamFile } from '../../engine/stream/unit-files.ts'
import { byFile } from '../read/load-plan.ts'
import { loader } from '../read/loader.ts'
import { unlessExpired } from '../read/memory-look-up.ts'
import { runSteps } from './stream-steps.ts'

/** After this many more units in memory, the writer has saved a newer table. */
const RELOAD_UNIT_COUNT = 2_000_000

/** Consecutive events of a stream. */
export interface StreamPlaces {
  readonly firstOffset: number
  readonly physicalOffsets: readonly number[]
  readonly sizes: readonly number[]
}

export class StreamView {
  readonly #place: StreamPlace
  readonly #tasks = new SerialTasks()
  #deleted: DeletedTopics | undefined
  #index: StreamIndex
  /** The number of units in memory at which to load again; 0 at once. */
  #reloadCount = 0
  /** The seed of the saved units that have failed. */
  #corruptSeed: number | undefined
  #isClosed = false

  constructor({ work, logFolders }: StoreLayout, segmentBytes: number) {
    const files = nodeFileSystem()
    this.#place = {
      files,
      work,
      log: { directory: logFolders, segmentBytes },
      logger: silentLogger,
      identity: () => loadIdentity(files, work),
      deletedOffsetOf: (topic) => this.#deleted?.untilOffsetOf(topic) ?? 0,
    }
    this.#index = new StreamIndex(this.#place)
  }

  /** Each {@link catchUp} may replace it, with other ids. */
  get index(): StreamIndex {
    return this.#index
  }

  get count(): number {
    return this.#index.count
  }

  find(topic: string, name: string): number {
    return this.#index.find(topic, name)
  }

  topicOf(id: number): string {
    return this.#index.topicOf(id)
  }

  nameOf(id: number): string {
    return this.#index.nameOf(id)
  }

  nextOffset(id: number): number {
    return this.#index.nextOffset(id)
  }

  minOffset(id: number): number {
    return this.#index.minOffset(id)
  }

  /**
   * Takes in the log between two physical offsets.
   * @throws {StoreError} `STORE_IO_FAILED`, also when a segment was deleted meanwhile
   */
  catchUp(startOffset: number, endOffset: number): Promise<void> {
    const { files } = this.#place
    const assertOpen = (): void => {
      if (this.#isClosed) throw new StoreError('STORE_CLOSED', 'the reader is closed')
    }
    const driver = { files, flushLog: () => Promise.resolve(), assertOpen }
    return this.#tasks.run(async () => {
      try {
        await runSteps(this.#catchUp({ startOffset, writtenOffset: endOffset }), driver)
      } catch (error) {
        throw withStoreCode(error, 'read the streams in', this.#place.work)
      }
    })
  }

  /**
   * The first events of a range that exist, or with `reverse` the last ones.
   * @throws {StoreError} `STORE_FILE_INVALID` when units are gone or corrupt: catch up again
   */
  async places(id: number, from: number, to: number, reverse: boolean): Promise<StreamPlaces> {
    const walk = this.#index.walk(id, from, to, reverse)
    try {
      for (const cold: ColdRange[] = []; !walk.step(cold);) {
        if (cold.length > 0) await loader.load(byFile(cold.splice(0))).catch(unlessExpired)
      }
    } catch (error) {
      this.#noteFailure(error)
      throw withStoreCode(error, 'read the streams in', this.#place.work)
    } finally {
      // The writer may want to delete the files.
      this.#index.units.files.close()
    }
    return { firstOffset: walk.from, physicalOffsets: walk.physicalOffsets, sizes: walk.sizes }
  }

  close(): void {
    this.#isClosed = true
    this.#index.units.files.close()
  }

  *#catchUp(log: LogBounds): Steps {
    this.#deleted = new DeletedTopics(this.#place.files, this.#place.work)
    const index = this.#index
    const isBehind = index.endOffset < log.startOffset
    if (isBehind || index.hasDeletedTopic || index.units.unsavedCount >= this.#reloadCount) {
      return yield* this.#load(log)
    }
    try {
      if (index.startOffset < log.startOffset) yield* index.dropBefore(log.startOffset)
      yield* new StreamRecovery(index).replay(log)
    } catch (error) {
      if (!this.#noteFailure(error)) throw error
      yield* this.#load(log)
    } finally {
      index.units.files.close()
    }
  }

  *#load(log: LogBounds): Steps {
    const index = new StreamIndex(this.#place)
    const recovery = new StreamRecovery(index)
    try {
      // The writer may have saved a table for more of the log since, but only for a flushed part.
      const mark = yield* recovery.load({ ...log, writtenOffset: Number.POSITIVE_INFINITY })
      const isCorrupt = mark !== undefined && mark.seed === this.#corruptSeed
      if (isCorrupt) yield* recovery.rewind(log.startOffset)
      yield* recovery.replay(log)
    } finally {
      index.units.files.close()
    }
    this.#index = index
    this.#reloadCount = index.units.unsavedCount + RELOAD_UNIT_COUNT
  }

  /** @returns whether the saved units are at fault */
  #noteFailure(error: unknown): boolean {
    if (!(error instanceof CorruptStreamFile)) return false
    this.#reloadCount = 0
    // The writer deletes the files of dropped units, and then has a newer table.
    if (!error.isMissing) this.#corruptSeed = this.#index.units.seed
    return true
  }
}
