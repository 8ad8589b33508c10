/**
 * The one decision whether the oldest segment may go, on the local disk or in a tier. Retention
 * says that it is due; everybody who may still need it is registered here. The hold that decides is
 * also the one that errors and health checks name.
 */
import type { DeletionReason, RetentionDecision } from '../../engine/store/retention.ts'

interface OwnerRow {
  /** The deletions that it is asked about. */
  readonly needs: readonly SegmentCopy[]
  /** For a hold that should have ended by itself. @default the log tells */
  readonly wayOut?: string
}

const ANY_COPY = ['spare', 'local', 'tier', 'only'] as const
const LAST_COPY = ['tier', 'only'] as const
const MOVED_BY_MASTER = "if that lasts on a slave, check the replication and the master's disk"

/**
 * The owners of holds. They are asked in this order, until one holds. Those that move their records
 * out of the segment come last, so that they do it only when the segment would go then.
 */
const OWNERS = {
  assembly: { needs: ANY_COPY },
  truncation: { needs: ANY_COPY },
  backup: { needs: ANY_COPY },
  uploads: { needs: ANY_COPY },
  streams: { needs: ['spare'] },
  'unsupported topics': { needs: LAST_COPY },
  groups: { needs: LAST_COPY },
  'groups of light queues': { needs: ['local', 'only'] },
  'waiting messages': { needs: LAST_COPY },
  listeners: { needs: ANY_COPY },
  timers: { needs: ANY_COPY, wayOut: MOVED_BY_MASTER },
  positions: { needs: ANY_COPY, wayOut: MOVED_BY_MASTER },
  transactions: { needs: LAST_COPY },
} satisfies Record<string, OwnerRow>

export type HoldOwner = keyof typeof OWNERS

/**
 * The copy that is due: the `only` one, the `tier`'s, or the `local` one beside that. A local copy
 * is `spare` if it would stay without the tier.
 */
export type SegmentCopy = (typeof ANY_COPY)[number]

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
  /** The copy that it was asked about goes right after this call. */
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
const rowOf = (owner: HoldOwner): OwnerRow => OWNERS[owner]

/** The reason of a hold, with the way out. */
export function describeHold({ owner, reason }: Hold): string {
  const { wayOut = 'if that lasts, see the log' } = rowOf(owner)
  return reason ?? `the oldest segment waits for ${owner}: ${wayOut}`
}

export class Holds {
  /** Keeps the oldest local segment, although that is due for deletion. */
  local: Hold | undefined
  /** The same for the oldest segment of the tier. */
  inTier: Hold | undefined
  #entries: readonly { readonly owner: HoldOwner; readonly holder: Holder }[] = []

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
    const place = copy === 'tier' ? 'inTier' : 'local'
    // A lasting reason stays known while its owner looks again.
    const isLooking = hold?.reason === undefined && hold?.owner === this[place]?.owner
    if (!isLooking) this[place] = hold
    return hold
  }

  noteChecked(decision: RetentionDecision): void {
    if (decision.deletion === undefined) this.local = undefined
    for (const { holder } of this.#entries) holder.onChecked?.(decision)
  }

  noteDeleting(cause: DeletionCause, copy: SegmentCopy): void {
    for (const { owner, holder } of this.#entries) {
      if (rowOf(owner).needs.includes(copy)) holder.onDeleting?.(cause)
    }
  }

  #ask(segment: SegmentRange, copy: SegmentCopy): Hold | undefined {
    for (const { owner, holder } of this.#entries) {
      if (!rowOf(owner).needs.includes(copy)) continue
      const answer = holder.holds(segment)
      if (answer === false) continue
      return { owner, endOffset: segment.endOffset, reason: answer === true ? undefined : answer }
    }
    return undefined
  }
}
