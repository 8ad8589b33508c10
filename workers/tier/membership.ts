/** A store's place in a tier: whether the tier is its own, and whether it is the writer. */
import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { alignDown } from '../../engine/base/units.ts'
import { unlessFull } from '../../engine/file/disk-reserve.ts'
import { readWholeFile } from '../../engine/file/file-system.ts'
import { realPath } from '../../engine/file/real-path.ts'
import { replaceSmallFile } from '../../engine/file/replace-small-file.ts'
import { loadIdentity } from '../../engine/store/store-identity.ts'
import { manifestCopyPath } from '../../engine/store/tier-mark.ts'
import { CLAIMS, type Claimant, claimFacts } from '../../engine/tier/claim-rules.ts'
import { findCommonEnd, type LocalRange } from '../../engine/tier/log-marks.ts'
import {
  decodeManifest,
  emptyHistory,
  encodeManifest,
  endOf,
  type History,
  MANIFEST_FORMAT,
  type Manifest,
  sealedEndOf,
} from '../../engine/tier/manifest.ts'
import type { LocalLog } from '../../engine/tier/segment-units.ts'
import { endingAt } from './history-changes.ts'
import { HistoryIndex } from './history-index.ts'
import { Lease, outwaitLease } from './lease.ts'
import type { ObjectStore } from './object-store.ts'
import { SharedManifest } from './shared-manifest.ts'
import type { TierSetup, TierView } from './tier-setup.ts'

export class Membership {
  readonly shared: SharedManifest
  readonly #objects: ObjectStore
  readonly #local: LocalLog
  readonly #setup: TierSetup
  readonly #token = randomUUID()
  /** The last manifest that was found to be this store's. */
  #own: Manifest | undefined
  #history: History
  #safeOffset = 0
  #warning: string | undefined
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

  view(): TierView {
    const own = this.#own
    const history = isSame(this.#history, this.#told) ? undefined : this.#history
    this.#told = this.#history
    const endOffset = own === undefined ? this.#history.startOffset : endOf(own)
    const warning = this.#warning
    this.#warning = undefined
    return { history, safeOffset: this.#safeOffset, endOffset, progress: own?.progress, warning }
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
    const commonEnd = findCommonEnd(this.#local, range, manifest, isKin)
    if (commonEnd !== undefined) return this.#adopt(manifest, commonEnd)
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
    const found = await this.#load()
    const isWriter = found?.writer.token === this.#token
    // It does not fight for the tier: the other writer would have the same right.
    if (found !== undefined && !isWriter && this.#held?.epoch === epoch) throw this.#fenced(found)
    if (!isWriter || found.writer.epoch !== epoch) {
      const claimant = this.#claimant(epoch)
      const writer = { ...claimant, term: (found?.writer.term ?? 0) + 1, token: this.#token }
      await this.shared.commit(async () => {
        if (found !== undefined) return { ...(await this.#inherit(found, claimant, range)), writer }
        const { storeId } = claimant
        return { format: MANIFEST_FORMAT, storeId, writer, history: await firstHistory(), tail: [] }
      })
    }
    await this.#hold(this.shared.value!)
  }

  /** See {@link SharedManifest.commit}. */
  async commit(change: (manifest: Manifest) => Promise<Manifest>): Promise<void> {
    const before = this.shared.value
    if (before?.writer.token !== this.#token) {
      throw new StoreError('STORE_TIER_FENCED', "this store is not the tier's writer")
    }
    await this.shared.commit(() => change(before))
    this.#adopt(this.shared.value!, Number.POSITIVE_INFINITY)
  }

  async release(): Promise<void> {
    await this.#held?.lease.release()
  }

  async #hold(manifest: Manifest): Promise<void> {
    const { epoch, term } = manifest.writer
    this.#adopt(manifest, Number.POSITIVE_INFINITY)
    if (this.#held?.term === term) return
    const lease = new Lease(this.#objects, term, this.#setup.config.tierIntervalMs)
    await lease.renew()
    this.#held?.lease.stop()
    this.#held = { epoch, term, lease }
    lease.keep()
  }

  async #load(): Promise<Manifest | undefined> {
    const { config, layout } = this.#setup
    try {
      const manifest = await this.shared.load()
      if (manifest !== undefined || this.#own === undefined) return manifest
      throw new StoreError(
        'STORE_TIER_CORRUPT',
        `${config.tier} is empty, although this store has used a tier. Is it the right place, ` +
          `and mounted? To begin a new tier, stop and delete ${manifestCopyPath(layout)}`,
      )
    } catch (error) {
      if (systemErrorCode(error) === 'STORE_TIER_CORRUPT') this.#safeOffset = 0
      throw error
    }
  }

  /** The part of another writer's manifest that this store continues. */
  async #inherit(manifest: Manifest, claimant: Claimant, range: LocalRange): Promise<Manifest> {
    const { config, segmentBytes } = this.#setup
    const { storeId, writer, history } = manifest
    const isKin =
      this.#own?.storeId === storeId ||
      claimant.storeId === writer.storeId ||
      (claimant.epoch > writer.epoch && writer.epoch > 0 && adjoins(range, manifest))
    const commonEnd = findCommonEnd(this.#local, range, manifest, isKin)
    const { decision } = CLAIMS.decide(claimFacts(manifest, claimant, commonEnd))
    if (decision === 'foreign' || commonEnd === undefined) throw this.#foreign(manifest, range)
    if (decision === 'fenced' && !config.tierTakeOver) throw this.#fenced(manifest)
    if (decision === 'behind' && !config.tierTakeOver) throw this.#behind(manifest, commonEnd)
    if (decision !== 'claim') await outwaitLease(this.#objects, writer, config.tier)
    if (commonEnd === endOf(manifest)) return manifest
    const part = `between the offsets ${commonEnd} and ${endOf(manifest)}`
    this.#warning = `the tier differs from the local log ${part}: that part is replaced`
    const index = new HistoryIndex(this.#objects, history)
    const kept = await endingAt(index, alignDown(commonEnd, segmentBytes))
    const deletions = kept.deletions.filter(([, untilOffset]) => untilOffset <= commonEnd)
    const tail = manifest.tail.filter(({ endOffset }) => endOffset <= commonEnd)
    return { ...manifest, history: { ...kept, deletions }, tail }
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
    this.#own = manifest
    this.#history = history
    this.#safeOffset = Math.min(commonEnd, sealedEndOf(history))
    if (isSame(history, this.#saved)) return
    const place = { path: manifestCopyPath(layout), workDirectory: layout.work }
    // With an old copy, a start only has to wait for the tier before it serves history.
    const save = () => replaceSmallFile(this.#local.files, place, encodeManifest(manifest))
    if (unlessFull(save)) this.#saved = history
  }

  #foreign({ storeId, writer, history }: Manifest, { startOffset }: LocalRange): StoreError {
    const sealedEnd = sealedEndOf(history)
    const why =
      startOffset > sealedEnd
        ? `its segments end at ${sealedEnd}, and the local ones begin at ${startOffset}`
        : `it belongs to the store ${storeId}, last at ${writer.place}`
    this.#safeOffset = 0
    return new StoreError(
      'STORE_TIER_FOREIGN',
      `the local log does not continue ${this.#setup.config.tier}: ${why}. Use another prefix ` +
        'or broker name, or restore the tier into an empty folder',
    )
  }

  #fenced({ writer: { place, epoch } }: Manifest): StoreError {
    this.#held?.lease.stop()
    const successor = epoch > 0 ? `${place}, the master of epoch ${epoch}` : place
    const fact = `${this.#setup.config.tier} was taken over by ${successor}`
    const advice = 'If this store should have it, stop that one, and start once with tierTakeOver'
    // After a failover, there is nothing to do.
    const isFailover = this.#held !== undefined && epoch > this.#held.epoch
    return new StoreError('STORE_TIER_FENCED', isFailover ? fact : `${fact}. ${advice}`)
  }

  #behind(manifest: Manifest, commonEnd: number): StoreError {
    return new StoreError(
      'STORE_TIER_FOREIGN',
      `${this.#setup.config.tier} has messages between the offsets ${commonEnd} and ` +
        `${endOf(manifest)} that the local log lacks. Restore the tier into an empty folder, or ` +
        'start once with tierTakeOver, which deletes them',
    )
  }
}

/** Whether a log may continue a tier, although the two have no record in common. */
function adjoins({ startOffset }: LocalRange, manifest: Manifest): boolean {
  return endOf(manifest) === startOffset || endOf(manifest) === manifest.history.startOffset
}

function isSame(one: History, other: History | undefined): boolean {
  return one.revision === other?.revision && one.startOffset === other.startOffset
}
