/** A store's place in a tier: whether the tier is its own, and whether it is the writer. */
import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { isAbsolute } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { performance, systemClock } from '../../engine/base/real-timers.ts'
import { alignDown, HOUR_MS } from '../../engine/base/units.ts'
import { unlessFull } from '../../engine/file/disk-reserve.ts'
import { readWholeFile } from '../../engine/file/file-system.ts'
import { realPath } from '../../engine/file/real-path.ts'
import { replaceSmallFile } from '../../engine/file/replace-small-file.ts'
import { loadIdentity } from '../../engine/store/store-identity.ts'
import { STORE_BOUNDS, type StoreConfig } from '../../engine/store/store-options.ts'
import { manifestCopyPath } from '../../engine/store/tier-mark.ts'
import { CLAIMS, type Claimant, claimFacts } from '../../engine/tier/claim-rules.ts'
import { findCommonEnd, type LocalRange } from '../../engine/tier/log-marks.ts'
import {
  decodeManifest,
  emptyHistory,
  encodeManifest,
  endOf,
  type History,
  type Manifest,
  type ManifestDraft,
  sealedEndOf,
  segmentAt,
  type TierTimes,
  timesOf,
} from '../../engine/tier/manifest.ts'
import type { LocalLog } from '../../engine/tier/segment-units.ts'
import { endingAt, startingAt } from './history-changes.ts'
import { HistoryIndex } from './history-index.ts'
import { Lease, waitForLeaseExpiry } from './lease.ts'
import type { ObjectStore } from './object-store.ts'
import { SharedManifest } from './shared-manifest.ts'
import type { TierSetup, TierView } from './tier-setup.ts'

/** Clocks that differ by less count as equal. */
const CLOCK_ERROR_MS = 300_000
const EARLIER_ADVICE = 'Within the grace period, "agena store tier fetch --at" gets it back'

export class Membership {
  readonly shared: SharedManifest
  /** For the log. The next view takes them. */
  readonly warnings: string[] = []
  /** Whether a claim has asked for another writer's lease, and has not seen it end. */
  isContested = false
  readonly #objects: ObjectStore
  readonly #local: LocalLog
  readonly #setup: TierSetup
  readonly #token = randomUUID()
  /** The last manifest that was found to be this store's. */
  #own: Manifest | undefined
  #history: History
  #safeOffset = 0
  /** The tier's clock minus `performance.now()`. */
  #clockBaseMs: number | undefined
  /** The histories in the store's folder, and in the last view. */
  #saved: History | undefined
  #told: History | undefined
  #held: { readonly epoch: number; readonly term: number; readonly lease: Lease } | undefined

  constructor(objects: ObjectStore, local: LocalLog, setup: TierSetup) {
    this.shared = new SharedManifest(objects)
    this.#objects = objects
    this.#local = local
    this.#setup = setup
    const copy = readWholeFile(local.files, manifestCopyPath(setup.layout))
    this.#own = copy && decodeManifest(copy)
    this.#saved = this.#own?.history
    this.#history = this.#saved ?? emptyHistory(0, setup.segmentBytes)
  }

  get own(): Manifest | undefined {
    return this.#own
  }

  view(): Omit<TierView, 'missingKeys'> {
    const own = this.#own
    const history = isSame(this.#history, this.#told) ? undefined : this.#history
    this.#told = this.#history
    return {
      history,
      safeOffset: this.#safeOffset,
      endOffset: own === undefined ? this.#history.startOffset : endOf(own),
      progress: own?.progress,
      times: own?.times,
      clockLeadMs: this.#clockLeadMs,
      warnings: this.warnings.splice(0),
    }
  }

  /** Goes on with the store's copy of the manifest, until the tier responds. */
  resume(range: LocalRange): void {
    const own = this.#own
    if (own !== undefined) this.#adopt(own, findCommonEnd(this.#local, range, own, true) ?? 0)
  }

  /** Reads the manifest of another writer. */
  async follow(range: LocalRange): Promise<void> {
    const manifest = await this.#load()
    if (manifest === undefined) {
      this.#history = emptyHistory(range.startOffset, this.#setup.segmentBytes)
      return
    }
    const isNew = this.#own === undefined
    const isKin = isNew ? adjoins(range, manifest) : this.#own?.storeId === manifest.storeId
    const commonEnd = this.#commonEnd(range, manifest, isKin)
    if (commonEnd !== undefined) return this.#adopt(this.#orSalvaged(manifest), commonEnd)
    const { history } = manifest
    const isEmpty = range.endOffset === range.startOffset
    // A new replica reads the history on trust, until it has copied a record to compare.
    if (isNew) this.#history = isEmpty ? history : emptyHistory(0, this.#setup.segmentBytes)
    if (!isEmpty && range.endOffset > history.startOffset) throw this.#foreign(manifest, range)
  }

  /**
   * Makes this store the writer, unless it is that already.
   * @param firstHistory for a tier that has no manifest yet
   * @throws {StoreError} `STORE_TIER_FOREIGN`, `STORE_TIER_FENCED`, `STORE_TIER_CORRUPT`
   */
  async claim(
    epoch: number,
    range: LocalRange,
    firstHistory: () => Promise<History>,
  ): Promise<void> {
    const { config } = this.#setup
    await this.shared.settle()
    const found = await this.#load(this.#own)
    const isWriter = found?.writer.token === this.#token
    // It does not fight for the tier: the other writer would have the same right.
    if (found !== undefined && !isWriter && this.#held?.epoch === epoch) throw this.#fenced(found)
    if (!isWriter || found.writer.epoch !== epoch) {
      const claimant = this.#claimant(epoch)
      const writer = { ...claimant, term: (found?.writer.term ?? 0) + 1, token: this.#token }
      await this.shared.commit(async () => {
        const times = this.#timesAfter(found, claimant)
        if (found !== undefined) {
          return { ...(await this.#inherit(found, claimant, range)), writer, times }
        }
        return { storeId: claimant.storeId, writer, times, history: await firstHistory(), tail: [] }
      })
    }
    await this.#hold(this.shared.value!, range)
    await this.commit(async (manifest) => {
      const times = timesOf(config, manifest.times)
      return isDeepStrictEqual(times, manifest.times) ? manifest : { ...manifest, times }
    })
  }

  /** See {@link SharedManifest.commit}. */
  async commit(change: (manifest: Manifest) => Promise<ManifestDraft>): Promise<void> {
    const before = this.shared.value
    if (before?.writer.token !== this.#token) {
      throw new StoreError('STORE_TIER_FENCED', "this store is not the tier's writer")
    }
    await this.shared.commit(() => change(before))
    this.#adopt(this.shared.value!, Number.POSITIVE_INFINITY)
  }

  /** The time by the tier's clock, which takes a write. Only the writer can ask. */
  async readClock(): Promise<number> {
    const { lease } = this.#held!
    await lease.write()
    const nowMs = await lease.writtenMs()
    if (nowMs === undefined) {
      throw new StoreError('STORE_TIER_UNAVAILABLE', "the tier's listing lacks a new object")
    }
    const wasAhead = this.#clockLeadMs > 0
    this.#clockBaseMs = nowMs - performance.now()
    if (this.#clockLeadMs > 0 && !wasAhead) {
      const lead = `${Math.round(this.#clockLeadMs / 1_000)} s ahead of the tier's`
      this.warnings.push(`this host's clock is ${lead}, by which segments expire there`)
    }
    return nowMs
  }

  async release(): Promise<void> {
    await this.#held?.lease.release()
  }

  stop(): void {
    this.#held?.lease.stop()
  }

  get #clockLeadMs(): number {
    const leadMs =
      systemClock() - performance.now() - (this.#clockBaseMs ?? Number.POSITIVE_INFINITY)
    return leadMs > CLOCK_ERROR_MS ? leadMs : 0
  }

  /** Format 1 has no times, and a restored store may have lost them with its settings. */
  #timesAfter(found: Manifest | undefined, claimant: Claimant): TierTimes {
    const isRestored =
      claimant.storeId === found?.writer.storeId && claimant.generation > found.writer.generation
    const unknown = { tierReservedMs: STORE_BOUNDS.tierReservedMs[1], tierGraceMs: 0 }
    const stored = found?.times ?? (isRestored ? unknown : undefined)
    // What a trial has set does not count for its original.
    const isOriginal = found !== undefined && claimant.generation < found.writer.generation
    const isOwn = isOriginal && claimant.storeId === found.writer.storeId
    return timesOf(this.#setup.config, (isOwn ? this.#own?.times : undefined) ?? stored)
  }

  async #hold(manifest: Manifest, range: LocalRange): Promise<void> {
    const { epoch, term } = manifest.writer
    this.#adopt(manifest, Number.POSITIVE_INFINITY)
    if (this.#held?.term === term) return
    const lease = new Lease(this.#objects, term, this.#setup.config.tierIntervalMs)
    await lease.write()
    this.#held?.lease.stop()
    this.#held = { epoch, term, lease }
    lease.keep()
    this.warnings.push(...surprisesOf(manifest, range, this.#setup.config))
  }

  async #load(own?: Manifest): Promise<Manifest | undefined> {
    const { config, layout } = this.#setup
    try {
      const manifest = await this.shared.load(own)
      if (manifest !== undefined || this.#own === undefined) return manifest
      throw new StoreError(
        'STORE_TIER_CORRUPT',
        `${config.tier} is empty, although this store has used a tier. Is it the right place, ` +
          `and mounted? To begin a new tier, stop and move ${manifestCopyPath(layout)} away`,
      )
    } catch (error) {
      if (systemErrorCode(error) === 'STORE_TIER_CORRUPT') this.#safeOffset = 0
      throw error
    }
  }

  /** The losses that a salvage has accepted reach the tier with the next claim. */
  #orSalvaged(found: Manifest): Manifest {
    const own = this.#own
    const isSalvaged = own?.isSalvaged === true && own.number === found.number
    return isSalvaged && own.writer.token === found.writer.token ? own : found
  }

  /** The part of another writer's manifest that this store continues. */
  async #inherit(found: Manifest, claimant: Claimant, range: LocalRange): Promise<Manifest> {
    const own = this.#own
    const manifest = this.#orSalvaged(found)
    const { config, segmentBytes } = this.#setup
    const { storeId, writer, history } = manifest
    const isKin =
      own?.storeId === storeId ||
      claimant.storeId === writer.storeId ||
      (claimant.epoch > writer.epoch && writer.epoch > 0 && adjoins(range, manifest))
    const commonEnd = this.#commonEnd(range, manifest, isKin)
    const facts = claimFacts(manifest, claimant, commonEnd)
    const { decision } = CLAIMS.decide(facts)
    if (decision === 'foreign' || commonEnd === undefined) throw this.#foreign(manifest, range)
    if (decision === 'fenced' && !config.tierTakeOver) throw this.#fenced(manifest)
    if (decision === 'behind' && !config.tierTakeOver) throw this.#behind(manifest, commonEnd)
    this.isContested = decision !== 'claim'
    if (this.isContested) await waitForLeaseExpiry(this.#objects, writer, config.tier)
    this.isContested = false
    let kept = history
    if (commonEnd < endOf(manifest)) {
      const part = `between the offsets ${commonEnd} and ${endOf(manifest)}`
      this.warnings.push(`the tier differs from the local log ${part}: that part is replaced`)
      const index = new HistoryIndex(this.#objects, history)
      kept = await endingAt(index, alignDown(commonEnd, segmentBytes))
    }
    const isReturning = facts.claimant === 'original' || facts.claimant === 'copy'
    if (isReturning && own !== undefined) kept = await this.#withOwnQueues(kept, own)
    const deletions = kept.deletions.filter(([, untilOffset]) => untilOffset <= commonEnd)
    if (deletions.length < kept.deletions.length) kept = { ...kept, deletions }
    const tail = manifest.tail.filter(({ endOffset }) => endOffset <= commonEnd)
    // Offsets beyond the common end would skip the messages that come there next.
    const progress =
      (manifest.progress?.endOffset ?? 0) <= commonEnd ? manifest.progress : undefined
    return { ...manifest, history: kept, tail, progress }
  }

  /** Topics that another copy of this store has deleted still exist here, with their history. */
  async #withOwnQueues(history: History, own: Manifest): Promise<History> {
    const endOffset = sealedEndOf(history)
    const { startOffset, revision } = own.history
    if (revision === history.revision || sealedEndOf(own.history) < endOffset) return history
    const index = new HistoryIndex(this.#objects, own.history)
    index.adopt(await endingAt(index, endOffset))
    if (history.startOffset > startOffset) {
      const part = `between the offsets ${startOffset} and ${history.startOffset}`
      this.warnings.push(`another store has deleted the tier's log ${part}. ${EARLIER_ADVICE}`)
    }
    const { queues, deletions } = await startingAt(index, history.startOffset)
    return { ...history, queues, deletions }
  }

  /** See `findCommonEnd`. The manifest's copy stands for the segments that have left the disk. */
  #commonEnd(range: LocalRange, manifest: Manifest, isKin: boolean): number | undefined {
    return findCommonEnd(
      this.#local,
      range,
      manifest,
      isKin && !this.#hasOtherPast(range, manifest),
    )
  }

  #hasOtherPast({ startOffset }: LocalRange, { history }: Manifest): boolean {
    const mine = this.#own && segmentAt(this.#own.history, startOffset - 1)
    const theirs = segmentAt(history, startOffset - 1)
    return mine !== undefined && theirs !== undefined && !isDeepStrictEqual(mine.last, theirs.last)
  }

  #claimant(epoch: number): Claimant {
    const { files } = this.#local
    const { root, work } = this.#setup.layout
    const identity = loadIdentity(files, work)
    if (identity === undefined) {
      const message = `${root} has no identity yet: free some space, and start again`
      throw new StoreError('STORE_DISK_FULL', message)
    }
    const { storeId, generation } = identity
    return { storeId, generation, epoch, place: `${hostname()}:${realPath(files, root)}` }
  }

  #adopt(manifest: Manifest, commonEnd: number): void {
    const { layout } = this.#setup
    const { history } = manifest
    const before = this.#own
    const isOutdated =
      before?.isSalvaged !== manifest.isSalvaged ||
      !isDeepStrictEqual(before?.times, manifest.times)
    this.#own = manifest
    this.#history = history
    this.#safeOffset = Math.min(commonEnd, sealedEndOf(history))
    if (isSame(history, this.#saved) && !isOutdated) return
    const place = { path: manifestCopyPath(layout), workDirectory: layout.work }
    // With an old copy, a start only has to wait for the tier before it serves history.
    const save = () => replaceSmallFile(this.#local.files, place, encodeManifest(manifest))
    if (unlessFull(save)) this.#saved = history
  }

  #foreign(manifest: Manifest, range: LocalRange): StoreError {
    const { storeId, writer, history } = manifest
    const { startOffset } = range
    const sealedEnd = sealedEndOf(history)
    const advice = 'Use another prefix or broker name, or restore the tier into an empty folder'
    let why = `it belongs to the store ${storeId}, last at ${writer.place}. ${advice}`
    const isOwn = this.#own?.storeId === storeId
    const isCut = sealedEnd < startOffset && sealedEnd < sealedEndOf(this.#history)
    if (isOwn && (isCut || this.#hasOtherPast(range, manifest))) {
      why = `${writer.place} has replaced history that has left the local disk. ${EARLIER_ADVICE}`
    } else if (startOffset > sealedEnd) {
      why = `its segments end at ${sealedEnd}, the local ones begin at ${startOffset}. ${advice}`
    }
    this.#safeOffset = 0
    const message = `the local log does not continue ${this.#setup.config.tier}: ${why}`
    return new StoreError('STORE_TIER_FOREIGN', message)
  }

  #fenced({ writer: { place, epoch } }: Manifest): StoreError {
    this.#held?.lease.stop()
    const successor = epoch > 0 ? `${place}, the master of epoch ${epoch}` : place
    const fact = `${this.#setup.config.tier} was taken over by ${successor}`
    const advice =
      'For a trial, set tierReadOnly. Only if this store should have the tier instead, stop that ' +
      'one, and start once with tierTakeOver'
    // After a failover, there is nothing to do.
    const isFailover = this.#held !== undefined && epoch > this.#held.epoch
    return new StoreError('STORE_TIER_FENCED', isFailover ? fact : `${fact}. ${advice}`)
  }

  #behind(manifest: Manifest, commonEnd: number): StoreError {
    return new StoreError(
      'STORE_TIER_FOREIGN',
      `${this.#setup.config.tier} has messages between the offsets ${commonEnd} and ` +
        `${endOf(manifest)} that the local log lacks. For a trial, set tierReadOnly. To replace ` +
        'a lost store, restore the tier into an empty folder. Only to give those messages up, ' +
        'and to lock out the store that has them, start once with tierTakeOver',
    )
  }
}

/** What the operator may not expect of a tier that a store has just claimed. */
function* surprisesOf(
  manifest: Manifest,
  range: LocalRange,
  config: StoreConfig,
): Generator<string> {
  const reservedMs = manifest.times!.tierReservedMs
  if (config.expire && reservedMs > config.tierReservedMs) {
    const setting = 'tieredStoreFileReservedTime (tierReservedMs)'
    const hours = reservedMs / HOUR_MS
    yield `the tier keeps segments for ${hours} hours, since ${setting} is not set`
  }
  if (manifest.number === 1 && range.endOffset === 0 && isAbsolute(config.tier)) {
    yield `this store starts empty, with a new tier in ${config.tier}. If it should have been ` +
      'restored, stop it, move both away, and mount the folder with its tier'
  }
}

/** Whether a log may continue a tier, although the two have no record in common. */
function adjoins({ startOffset }: LocalRange, manifest: Manifest): boolean {
  return endOf(manifest) === startOffset || endOf(manifest) === manifest.history.startOffset
}

function isSame(one: History, other: History | undefined): boolean {
  return one.revision === other?.revision && one.startOffset === other.startOffset
}
