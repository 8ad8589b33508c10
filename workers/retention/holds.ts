/**
 * The one decision whether the oldest segment may go, on the local disk or in a tier. Retention
 * says that it is due; everybody who may still need it is registered here. The hold that decides is
 * also the one that errors and health checks name.
 */
import type { DeletionReason, RetentionDecision } from '../../engine/store/retention.ts'

/**
 * The owners of holds, and the copy of a segment that each needs: the `local` one, or the `last`
 * one, wherever that is. They are asked in this order, until one holds. Those that move their
 * records out of the segment come last, so that they do it only when the segment would go then.
 */
const OWNERS = {
  assembly: 'local',
  truncation: 'local',
  backup: 'local',
  uploads: 'local',
  groups: 'last',
  'waiting messages': 'last',
  listeners: 'local',
  timers: 'local',
  positions: 'local',
  transactions: 'last',
} as const

export type HoldOwner = keyof typeof OWNERS

/** The copy that is due: the `local` one beside that of a tier, the `tier`'s, or the `only` one. */
export type SegmentCopy = 'local' | 'tier' | 'only'

/** `command`: it has expired, and an administrator has asked. `tier`: it has expired there. */
export type DeletionCause = DeletionReason | 'command' | 'tier'

export interface SegmentRange {
  readonly startOffset: number
  readonly endOffset: number
}

export interface Holder {
  /**
   * @returns false to let the segment go; true to be asked again in a moment; for a hold that
   * lasts, its reason and the way out
   */
  holds(segment: SegmentRange): boolean | string
  /** Called after each check of the disk, before any question. */
  onChecked?(decision: RetentionDecision): void
  /** The last copy of the segment goes right after this call. */
  onDeleting?(cause: DeletionCause): void
}

export interface Hold {
  readonly owner: HoldOwner
  /** Of the segment. */
  readonly endOffset: number
  /** Undefined for a hold that ends by itself in a moment. */
  readonly reason: string | undefined
}

const ORDER = Object.keys(OWNERS)

export class Holds {
  /** Keeps the oldest local segment, although that is due for deletion. */
  local: Hold | undefined
  #entries: readonly { readonly owner: HoldOwner; readonly holder: Holder }[] = []

  get localReason(): string | undefined {
    return this.local && (this.local.reason ?? `the oldest segment waits for ${this.local.owner}`)
  }

  /** Without a holder, every segment is kept. @returns a function that ends the hold */
  add(owner: HoldOwner, holder: Holder = { holds: () => true }): () => void {
    const entry = { owner, holder }
    this.#entries = [...this.#entries, entry].sort(
      (left, right) => ORDER.indexOf(left.owner) - ORDER.indexOf(right.owner),
    )
    return () => {
      this.#entries = this.#entries.filter((other) => other !== entry)
    }
  }

  /** @returns undefined when the copy may be deleted in this tick */
  find(segment: SegmentRange, copy: SegmentCopy): Hold | undefined {
    const hold = this.#ask(segment, copy)
    // A lasting reason stays known while its owner looks again.
    const isLooking = hold?.reason === undefined && hold?.owner === this.local?.owner
    if (copy !== 'tier' && !isLooking) this.local = hold
    return hold
  }

  noteChecked(decision: RetentionDecision): void {
    if (decision.deletion === undefined) this.local = undefined
    for (const { holder } of this.#entries) holder.onChecked?.(decision)
  }

  noteDeleting(cause: DeletionCause): void {
    for (const { holder } of this.#entries) holder.onDeleting?.(cause)
  }

  #ask(segment: SegmentRange, copy: SegmentCopy): Hold | undefined {
    for (const { owner, holder } of this.#entries) {
      if (copy === 'local' && OWNERS[owner] === 'last') continue
      const answer = holder.holds(segment)
      if (answer === false) continue
      return { owner, endOffset: segment.endOffset, reason: answer === true ? undefined : answer }
    }
    return undefined
  }
}
