/**
 * Decides when the oldest segment leaves the tier. Only then are its messages lost, so this is
 * where all holds count.
 */
import { type History, type TierSegment, timesOf } from '../../engine/tier/manifest.ts'
import type { DeletionCause } from '../retention/holds.ts'
import type { TieredStore } from './store-tier.ts'
import type { TierView } from './tier-setup.ts'

export interface TierExpiryParts {
  readonly store: TieredStore
  readonly view: () => Pick<TierView, 'times' | 'clockLeadMs'>
  /** The topics with messages in the oldest segment. */
  readonly oldestTopics: () => Promise<readonly string[]>
}

export class TierExpiry {
  /** The program has trimmed the log before this offset. */
  trimOffset = 0
  readonly #parts: TierExpiryParts
  /** The retention of the oldest segment, as of its last review. */
  #heldMs = 0

  constructor(parts: TierExpiryParts) {
    this.#parts = parts
  }

  /** See `StoreTier.endangeredOffset`. */
  endangeredOffset({ segments }: History, share: number): number {
    const { config, log } = this.#parts.store
    if (!config.expire) return 0
    const untilMs = this.#nowMs - (1 - share) * this.#reservedMs
    const { startOffset } = log.segments
    const at = segments.findIndex((one) => one.maxMs > untilMs || one.endOffset > startOffset)
    return segments[(at < 0 ? segments.length : at) - 1]?.endOffset ?? 0
  }

  /** @returns why the oldest segment goes now; after `wait`, ask again soon */
  async review(oldest: TierSegment): Promise<DeletionCause | 'wait' | 'keep'> {
    const { store } = this.#parts
    const isTrimmed = oldest.endOffset <= this.trimOffset
    const isDue = isTrimmed || (await this.#hasExpired(oldest))
    if (!isDue) store.holds.inTier = undefined
    if (!isDue || store.status !== 'open') return 'keep'
    const hold = store.holds.find(oldest, 'tier', isTrimmed ? 'order' : 'tier')
    if (hold !== undefined) return hold.reason === undefined ? 'wait' : 'keep'
    return isTrimmed ? 'trim' : 'tier'
  }

  async #hasExpired({ maxMs }: TierSegment): Promise<boolean> {
    const { store, oldestTopics } = this.#parts
    if (!store.config.expire) return false
    const { expiry } = store.reads
    const topics = expiry === undefined ? [] : await oldestTopics()
    this.#heldMs = topics.reduce((most, one) => Math.max(most, expiry!.lifetimeOf(one)), 0)
    return this.#nowMs >= maxMs + this.#reservedMs
  }

  /** A host whose clock is ahead must not empty the tier. */
  get #nowMs(): number {
    return this.#parts.store.log.clock() - this.#parts.view().clockLeadMs
  }

  get #reservedMs(): number {
    const { store, view } = this.#parts
    return Math.max(timesOf(store.config, view().times).tierReservedMs, this.#heldMs)
  }
}
