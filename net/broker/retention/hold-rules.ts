/**
 * Which messages outlive the deletion of their segment. docs/retention.md has the same table.
 *
 * A reader is forgotten in a queue or lite topic if its offset has not moved for the retention
 * time. Dead letters are moved instead of holding their segment.
 */
import type { Occasion } from '../../../workers/store/store.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

const KEPT = {
  reader: ['expired', 'crowded', 'early', 'tier'],
  'forgotten reader': ['expired', 'early'],
  'delayed message': ['expired', 'crowded', 'early', 'tier'],
  'open transaction': ['early'],
  'unread topic': ['early'],
  'dead letter': ['expired', 'crowded', 'early', 'tier'],
} satisfies Record<string, readonly Occasion[]>

/** Somebody who may still need a message. */
export type Claim = keyof typeof KEPT

export type HoldSettings = Pick<BrokerConfig, 'keepUnconsumedMessages' | 'store'>

export class HoldRules {
  /** This slave's master cannot answer for it, and deletes by force: see `replica-room.ts`. */
  hasSilentMaster = false
  readonly #config: HoldSettings

  constructor(config: HoldSettings) {
    this.#config = config
  }

  /** The table, unless one of the two settings has an explicit value. */
  keeps(claim: Claim, occasion: Occasion): boolean {
    const { keepUnconsumedMessages: keep, store } = this.#config
    if (keep === false) return false
    if (keep === true && claim !== 'unread topic') return true
    const isForced = store.cleanFileForcibly === true || this.hasSilentMaster
    if (isForced && (occasion === 'crowded' || occasion === 'early')) return false
    const occasions: readonly Occasion[] = KEPT[claim]
    return occasions.includes(occasion)
  }
}
