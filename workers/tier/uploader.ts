/**
 * The steps by which a store changes its tier, one at a time. Each uploads its objects first, and
 * adds a manifest last. So a kill at any point leaves at most objects that nothing names. Only the
 * objects of a sealed segment, which may take minutes, are uploaded beside other steps.
 */
import { createHash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { assert } from '../../engine/base/assert.ts'
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { LocalRange } from '../../engine/tier/log-marks.ts'
import {
  emptyHistory,
  endOf,
  FORMAT_KEY,
  FORMAT_MARK,
  type History,
  lostKeysOf,
  type Manifest,
  manifestKey,
  objectsOf,
  pieceKey,
  queueKeyOf,
  type SavedTables,
  sealedEndOf,
  type TierSegment,
  tablesKey,
} from '../../engine/tier/manifest.ts'
import {
  DECISION_FILES,
  OFFSET_FILES,
  PROGRESS_FILES,
  packTables,
} from '../../engine/tier/saved-tables.ts'
import {
  endingAt,
  startingAt,
  withDeletions,
  withLastSegment,
  withoutSpent,
} from './history-changes.ts'
import { HistoryIndex } from './history-index.ts'
import { LogUploads } from './log-uploads.ts'
import { Membership } from './membership.ts'
import { findMissing } from './missing-objects.ts'
import type { ObjectStore } from './object-store.ts'
import type { ReservedId } from './shared-manifest.ts'
import { sweep } from './sweep.ts'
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
  /** The keys of objects that the last audit has missed. */
  #missing: ReadonlySet<string> = new Set()
  #horizon: number | undefined
  #progress: Buffer | undefined
  #newest: Taken | undefined
  /** An older snapshot whose progress still waits for its part of the log. */
  #waiting: Taken | undefined
  /** Ends with a segment that is uploaded, and in no manifest yet. */
  #prepared: { readonly reserved: ReservedId; readonly history: History } | undefined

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
    const view = this.#membership.view()
    const own = this.#membership.own
    const named = this.#missing.size > 0 && own !== undefined ? objectsOf(own) : undefined
    const missingKeys = [...this.#missing].filter((key) => named?.has(key)).sort()
    return { ...view, missingKeys }
  }

  configure(config: StoreConfig): void {
    this.#setup.config = config
  }

  resume(range: LocalRange): void {
    this.#membership.resume(range)
  }

  async ping(): Promise<void> {
    await this.#objects.versionOf(FORMAT_KEY)
  }

  follow(range: LocalRange): Promise<void> {
    return this.#membership.follow(range)
  }

  /** For a trial, whose log soon differs from the tier's. It keeps its first history. */
  async watch(range: LocalRange): Promise<void> {
    const own = this.#membership.own
    const isKnown = own !== undefined && sealedEndOf(own.history) >= range.startOffset
    await (isKnown ? this.ping() : this.follow(range))
  }

  async claim(epoch: number, range: LocalRange): Promise<void> {
    const { shared } = this.#membership
    for (;;) {
      const known = shared.value?.number
      try {
        return await this.#membership.claim(epoch, range, () =>
          this.#log.firstHistory(range.startOffset),
        )
      } catch (error) {
        if (epoch === 0 || systemErrorCode(error) !== 'STORE_TIER_FENCED') throw error
        // The last upload of a retiring master may have come between.
        const found = await shared.load()
        const isFormer = found !== undefined && found.writer.epoch > 0 && found.writer.epoch < epoch
        if (!isFormer || found.number === known) throw error
      }
    }
  }

  isContested(): boolean {
    return this.#membership.isContested
  }

  /** Whether the master of a later epoch is the writer. */
  async hasSuccessor(epoch: number): Promise<boolean> {
    return ((await this.#membership.shared.load())?.writer.epoch ?? 0) > epoch
  }

  release(): Promise<void> {
    return this.#membership.release()
  }

  /** Leaves nothing running. */
  stop(): void {
    this.#membership.stop()
  }

  /** Call it between two steps. It may go on beside later ones, like {@link audit}. */
  async sweep(): Promise<void> {
    const { value, serial } = this.#membership.shared
    if (value?.times === undefined) throw restarted()
    const { tierGraceMs } = value.times
    const sinceMs = async () => (await this.#membership.readClock()) - tierGraceMs
    const job = { objects: this.#objects, manifest: value, serial, sinceMs }
    this.#horizon = await sweep({ ...job, lastHorizon: this.#horizon })
  }

  /** Notes what the tier has lost. {@link repair} and the next tables replace it. */
  async audit(): Promise<void> {
    const objects = this.#objects
    const manifest = this.#membership.shared.value
    if (manifest === undefined) throw restarted()
    const mark = await objects.get(FORMAT_KEY)
    const missing = await findMissing(objects, manifest)
    // The manifest may be outdated, or its folder unmounted.
    if ((await objects.versionOf(manifestKey(manifest.number))) === undefined) return
    for (const key of lostKeysOf(manifest.history)) missing.delete(key)
    this.#missing = missing
    if (mark?.bytes.equals(FORMAT_MARK) !== true) await objects.put(FORMAT_KEY, FORMAT_MARK)
  }

  /** Uploads the missing parts of the log again that are flushed and built, from an offset on. */
  async repair(localOffset: number): Promise<void> {
    const isMissing = (...keys: string[]) => keys.some((key) => this.#missing.has(key))
    const note = (from: number, to: number): void => {
      const part = `its log between the offsets ${from} and ${to}`
      this.#membership.warnings.push(`the tier had lost ${part}, which is uploaded again now`)
    }
    for (const one of this.#membership.shared.value?.history.segments ?? []) {
      if (one.startOffset < localOffset) continue
      if (!isMissing(pieceKey('log', one), pieceKey('queues', one))) continue
      await this.#membership.commit((manifest) => this.#withNewCopy(manifest, one))
      note(one.startOffset, one.endOffset)
    }
    const { tail = [] } = this.#membership.shared.value ?? {}
    const at = tail.findIndex((piece) => isMissing(pieceKey('tail', piece)))
    if (at < 0) return
    const { endOffset, last } = tail.at(-1)!
    await this.#membership.commit(async (manifest) => {
      const intact = { ...manifest, tail: tail.slice(0, at) }
      const end = { endOffset, lastRecordOffset: last[0] }
      return { ...manifest, tail: await this.#log.tail(intact, end, () => this.#nextId()) }
    })
    note(tail[at]!.startOffset, endOffset)
  }

  /** Whether the last known manifest has the log up to an offset, and the tables as they are. */
  isUploaded(endOffset: number): boolean {
    const { progress, decisions } = this.#membership.own ?? {}
    const has = (saved: SavedTables | undefined, names: readonly string[]): boolean =>
      saved?.digest === digestOf(packTables(this.#files, this.#setup.layout.root, names))
    return (
      progress?.endOffset === endOffset &&
      has(progress, PROGRESS_FILES) &&
      (has(decisions, DECISION_FILES) || has(decisions, [...DECISION_FILES, ...OFFSET_FILES]))
    )
  }

  /** The first half of a snapshot. Call it before the end of the log is noted. */
  takeProgress(): void {
    this.#progress = packTables(this.#files, this.#setup.layout.root, PROGRESS_FILES)
  }

  /** The second half. The log is then uploaded up to the snapshot's end, and no further. */
  takeDecisions(snapshot: Snapshot): void {
    const progress = this.#progress
    if (progress === undefined) throw restarted()
    const savedOffset = this.#membership.own?.progress?.endOffset
    // Old offsets would skip the first messages of the next topic of that name.
    const isOutdated =
      savedOffset === undefined || this.#deletions().some(([, offset]) => offset >= savedOffset)
    const names = isOutdated ? [...DECISION_FILES, ...OFFSET_FILES] : DECISION_FILES
    const decisions = packTables(this.#files, this.#setup.layout.root, names)
    this.#newest = { snapshot, progress, decisions }
    this.#waiting ??= this.#newest
  }

  /**
   * Uploads the objects of the next segment, which is flushed and built. Call it between two steps.
   * It may go on beside later ones, except for {@link putSegment}.
   */
  async prepareSegment(): Promise<void> {
    const { shared } = this.#membership
    const manifest = shared.value
    if (manifest === undefined) throw restarted()
    const known = this.#prepared
    const isNext = known?.history.segments.at(-1)?.startOffset === sealedEndOf(manifest.history)
    if (isNext && shared.isReserved(known.reserved)) return
    const reserved = shared.reserveId()
    const before = withDeletions(manifest.history, this.#deletions(endOf(manifest)))
    try {
      this.#prepared = { reserved, history: await this.#log.segment(before, reserved.id) }
    } catch (error) {
      shared.pass(reserved)
      throw error
    }
  }

  /** The next segment replaces its pieces in the tail. */
  putSegment(): Promise<void> {
    return this.#publish(
      (manifest) =>
        Math.max(endOf(manifest), sealedEndOf(manifest.history) + manifest.history.segmentBytes),
      async (manifest) => {
        await this.prepareSegment()
        const { reserved, history: grown } = this.#prepared!
        this.#membership.shared.pass(reserved)
        const history = withLastSegment(manifest.history, grown)
        const tail = manifest.tail.filter(({ startOffset }) => startOffset >= sealedEndOf(history))
        return { ...manifest, history, tail }
      },
    )
  }

  putTail(): Promise<void> {
    return this.#publish(
      (manifest, snapshot) => Math.max(endOf(manifest), snapshot.endOffset),
      async (manifest, snapshot) => {
        const tail = await this.#log.tail(manifest, snapshot, () => this.#nextId())
        return tail === manifest.tail ? manifest : { ...manifest, tail }
      },
    )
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

  /** The segments leave the manifest now, and the tier after the grace period. */
  dropBefore(startOffset: number): Promise<void> {
    return this.#membership.commit(async (manifest) => {
      return {
        ...manifest,
        history: await startingAt(this.#indexOf(manifest.history), startOffset),
      }
    })
  }

  /** Commits more of the log, together with the tables that fit it. */
  async #publish(
    endAfter: (manifest: Manifest, snapshot: Snapshot) => number,
    put: (manifest: Manifest, snapshot: Snapshot) => Promise<Manifest>,
  ): Promise<void> {
    const newest = this.#newest
    if (newest === undefined) throw restarted()
    let covered: Taken | undefined
    await this.#membership.commit(async (before) => {
      const endOffset = endAfter(before, newest.snapshot)
      assert(
        endOffset <= Math.max(endOf(before), newest.snapshot.endOffset),
        'the decisions are no older than the log',
      )
      covered = [newest, this.#waiting].find((one) => one && one.snapshot.endOffset <= endOffset)
      // The log comes last, so that no failure of a small object wastes its upload.
      const decisions = await this.#putTables(before, 'decisions', newest.decisions)
      const progress = covered ? await this.#putProgress(before, covered) : before.progress
      const manifest = await put(before, newest.snapshot)
      const index = this.#indexOf(withDeletions(manifest.history, this.#deletions(endOffset)))
      const history = await withoutSpent(index, covered?.snapshot.spentOffsets ?? new Map())
      const isSame =
        decisions === before.decisions && progress === before.progress && history === before.history
      return isSame ? manifest : { ...manifest, history, decisions, progress }
    })
    if (covered !== undefined) this.#waiting = covered === newest ? undefined : newest
  }

  async #withNewCopy(manifest: Manifest, lost: TierSegment): Promise<Manifest> {
    const { history } = manifest
    const before = await endingAt(this.#indexOf(history), lost.startOffset)
    const copy = (await this.#log.segment(before, this.#nextId())).segments.at(-1)!
    const segments = history.segments.map((one) => (one.id === lost.id ? copy : one))
    return { ...manifest, history: { ...history, segments } }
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
    const digest = digestOf(content)
    const known = manifest[kind]
    if (known?.digest === digest && !this.#missing.has(tablesKey(kind, known))) return known
    const saved = { id: this.#nextId(), digest }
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

  #nextId(): string {
    return this.#membership.shared.nextId()
  }
}

function digestOf(content: Buffer): string {
  return createHash('sha256').update(content).digest('base64url')
}

function restarted(): StoreError {
  return new StoreError('STORE_WORKER_FAILED', "the tier's thread was restarted during an upload")
}
