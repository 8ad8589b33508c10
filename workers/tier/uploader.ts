/**
 * The steps by which a store changes its tier, one at a time. Each uploads its objects first, and
 * replaces the manifest last. So a kill at any point leaves at most objects that nothing names.
 */
import { createHash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { assert } from '../../engine/base/assert.ts'
import { StoreError } from '../../engine/base/errors.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import type { LocalRange } from '../../engine/tier/log-marks.ts'
import {
  emptyHistory,
  endOf,
  type History,
  MANIFEST_KEY,
  type Manifest,
  queueKeyOf,
  type SavedTables,
  tablesKey,
} from '../../engine/tier/manifest.ts'
import {
  DECISION_FILES,
  OFFSET_FILES,
  PROGRESS_FILES,
  packTables,
} from '../../engine/tier/saved-tables.ts'
import { startingAt, withDeletions, withoutSpent } from './history-changes.ts'
import { HistoryIndex } from './history-index.ts'
import { LogUploads } from './log-uploads.ts'
import { Membership } from './membership.ts'
import type { ObjectStore } from './object-store.ts'
import type { Snapshot, TierSetup, TierView } from './tier-setup.ts'

interface Taken {
  readonly snapshot: Snapshot
  readonly progress: Buffer
  readonly decisions: Buffer
}

export class Uploader {
  readonly #objects: ObjectStore
  readonly #files: FileSystem
  readonly #setup: TierSetup
  readonly #membership: Membership
  readonly #log: LogUploads
  readonly #index: HistoryIndex
  #serial = 0
  #progress: Buffer | undefined
  #newest: Taken | undefined
  /** An older snapshot whose progress still waits for its part of the log. */
  #waiting: Taken | undefined

  constructor(objects: ObjectStore, files: FileSystem, setup: TierSetup) {
    const { layout, segmentBytes } = setup
    const local = { files, log: { directory: layout.logFolders, segmentBytes } }
    this.#objects = objects
    this.#files = files
    this.#setup = setup
    this.#membership = new Membership(objects, local, setup)
    this.#log = new LogUploads(objects, local, setup)
    this.#index = new HistoryIndex(objects, emptyHistory(0, segmentBytes))
  }

  view(): TierView {
    return this.#membership.view()
  }

  resume(range: LocalRange): void {
    this.#membership.resume(range)
  }

  async ping(): Promise<void> {
    await this.#objects.versionOf(MANIFEST_KEY)
  }

  follow(range: LocalRange): Promise<void> {
    return this.#membership.follow(range)
  }

  claim(epoch: number, range: LocalRange): Promise<void> {
    return this.#membership.claim(epoch, range, () => this.#log.firstHistory(range.startOffset))
  }

  release(): Promise<void> {
    return this.#membership.release()
  }

  sweep(): Promise<void> {
    return this.#membership.shared.sweep()
  }

  /** The first half of a snapshot. Call it before the end of the log is noted. */
  takeProgress(): void {
    this.#progress = packTables(this.#files, this.#setup.layout.root, PROGRESS_FILES)
  }

  /** The second half. The log is then uploaded up to the snapshot's end, and no further. */
  takeDecisions(snapshot: Snapshot): void {
    const progress = this.#progress
    if (progress === undefined) throw restarted()
    const savedOffset = this.#membership.shared.value?.progress?.endOffset
    // Old offsets would skip the first messages of the next topic of that name.
    const isOutdated =
      savedOffset === undefined || this.#deletions().some(([, offset]) => offset >= savedOffset)
    const names = isOutdated ? [...DECISION_FILES, ...OFFSET_FILES] : DECISION_FILES
    const decisions = packTables(this.#files, this.#setup.layout.root, names)
    this.#newest = { snapshot, progress, decisions }
    this.#waiting ??= this.#newest
  }

  putSegment(): Promise<void> {
    return this.#publish(async (manifest) => {
      const before = withDeletions(manifest.history, this.#deletions(endOf(manifest)))
      const history = await this.#log.segment(before, this.#nextId(manifest))
      return { ...manifest, history, tail: [] }
    })
  }

  putTail(): Promise<void> {
    return this.#publish(async (manifest, { snapshot }) => {
      const tail = await this.#log.tail(manifest, snapshot, this.#nextId(manifest))
      return tail === manifest.tail ? manifest : { ...manifest, tail }
    })
  }

  /** The topics with messages in the oldest segment, without deleted ones. */
  async oldestTopics(): Promise<string[]> {
    const history = this.#membership.shared.value?.history
    const segment = history?.segments[0]
    if (history === undefined || segment === undefined) throw restarted()
    const table = await this.#index.intactTableOf(segment)
    return history.queues
      .filter((queue) => queue.sinceOffset <= segment.startOffset)
      .filter(
        (queue) => table === undefined || table.get(queueKeyOf(queue))?.pages[0] !== undefined,
      )
      .map(({ topic }) => topic)
  }

  /** The segments leave the manifest now, and the tier with the next {@link sweep}. */
  dropBefore(startOffset: number): Promise<void> {
    return this.#membership.commit(async (manifest) => {
      return {
        ...manifest,
        history: await startingAt(this.#indexOf(manifest.history), startOffset),
      }
    })
  }

  /** Commits more of the log, together with the tables that fit it. */
  async #publish(put: (manifest: Manifest, newest: Taken) => Promise<Manifest>): Promise<void> {
    const newest = this.#newest
    if (newest === undefined) throw restarted()
    let covered: Taken | undefined
    await this.#membership.commit(async (before) => {
      const manifest = await put(before, newest)
      const endOffset = endOf(manifest)
      assert(
        endOffset <= Math.max(endOf(before), newest.snapshot.endOffset),
        'the decisions are no older than the log',
      )
      covered = [newest, this.#waiting].find((one) => one && one.snapshot.endOffset <= endOffset)
      const decisions = await this.#putTables(manifest, 'decisions', newest.decisions)
      const progress = covered ? await this.#putProgress(manifest, covered) : manifest.progress
      const index = this.#indexOf(withDeletions(manifest.history, this.#deletions(endOffset)))
      const history = await withoutSpent(index, covered?.snapshot.spentOffsets ?? new Map())
      const isSame =
        decisions === before.decisions && progress === before.progress && history === before.history
      return isSame ? manifest : { ...manifest, history, decisions, progress }
    })
    if (covered !== undefined) this.#waiting = covered === newest ? undefined : newest
  }

  async #putProgress(manifest: Manifest, taken: Taken): Promise<Manifest['progress']> {
    const { takenMs, localOffset, endOffset, neededOffset, isReplicated } = taken.snapshot
    const { id, digest } = await this.#putTables(manifest, 'progress', taken.progress)
    const facts = { id, digest, localOffset, endOffset, neededOffset, isReplicated }
    const known = manifest.progress
    const isSame = Object.entries(facts).every(
      ([name, one]) => Reflect.get(known ?? {}, name) === one,
    )
    return isSame ? known : { ...facts, takenMs }
  }

  async #putTables(
    manifest: Manifest,
    kind: 'decisions' | 'progress',
    content: Buffer,
  ): Promise<SavedTables> {
    const digest = createHash('sha256').update(content).digest('base64url')
    const known = manifest[kind]
    if (known?.digest === digest) return known
    const saved = { id: this.#nextId(manifest), digest }
    await this.#objects.put(tablesKey(kind, saved), gzipSync(content, { level: 1 }))
    return saved
  }

  /** @param endOffset a restored log continues there, so no deletion may reach beyond it */
  #deletions(endOffset = Number.POSITIVE_INFINITY): History['deletions'] {
    const deleted = new DeletedTopics(this.#files, this.#setup.layout.work)
    return deleted.behind(0).map((one) => [one, Math.min(deleted.untilOffsetOf(one), endOffset)])
  }

  #indexOf(history: History): HistoryIndex {
    this.#index.adopt(history)
    return this.#index
  }

  #nextId({ writer }: Manifest): string {
    this.#serial += 1
    return `${writer.term}-${this.#serial}`
  }
}

function restarted(): StoreError {
  return new StoreError('STORE_WORKER_FAILED', "the tier's thread was restarted during an upload")
}
