/**
 * Decides when the oldest segment leaves the tier. Only then are its messages lost, so this is
 * where all holds count.
 */
import type { History, TierSegment } from '../../engine/tier/manifest.ts'
import type { DeletionCause } from '../retention/holds.ts'
import type { TieredStore } from './store-tier.ts'

export interface TierExpiryParts {
  readonly store: TieredStore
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
    const untilMs = log.clock() - (1 - share) * Math.max(config.tierReservedMs, this.#heldMs)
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
    const hold = store.holds.find(oldest, 'tier')
    if (hold !== undefined) return hold.reason === undefined ? 'wait' : 'keep'
    return isTrimmed ? 'trim' : 'tier'
  }

  async #hasExpired({ maxMs }: TierSegment): Promise<boolean> {
    const { store, oldestTopics } = this.#parts
    const { expire, tierReservedMs } = store.config
    if (!expire) return false
    const { expiry } = store.reads
    const topics = expiry === undefined ? [] : await oldestTopics()
    this.#heldMs = topics.reduce((most, one) => Math.max(most, expiry!.lifetimeOf(one)), 0)
    return store.log.clock() >= maxMs + Math.max(tierReservedMs, this.#heldMs)
  }
}
