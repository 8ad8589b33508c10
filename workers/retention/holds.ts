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
  /** A question moves nothing, so it is also asked before the segment is due. @default false */
  readonly isAskedAhead?: boolean
  /** A slave goes by its master's progress, so the master can answer for it. @default false */
  readonly followsMaster?: boolean
  /** Segments of room that its release may take. Sends leave them free. @default 0 */
  readonly roomSegments?: number
}

const ANY_COPY = ['spare', 'local', 'tier', 'only'] as const
const LAST_COPY = ['tier', 'only'] as const
const MOVED_BY_MASTER = "if that lasts on a slave, check the replication and the master's disk"
/** The most that any owner needs: the copies of a whole segment are longer than it. */
export const ROOM_SEGMENTS_MAX = 2
/** Room that other deliveries leave to the messages of the held segment. */
export const KEPT_SEGMENTS = 1.5
/** Consumers need room for their retries. */
const READERS = { isAskedAhead: true, followsMaster: true, roomSegments: 1 } as const
const COPIES = { followsMaster: true, roomSegments: ROOM_SEGMENTS_MAX } as const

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
  groups: { needs: LAST_COPY, ...READERS },
  'groups of light queues': { needs: ['local', 'only'], ...READERS },
  'waiting messages': { needs: LAST_COPY, ...READERS, ...COPIES },
  'unread topics': { needs: LAST_COPY, ...READERS },
  listeners: { needs: ANY_COPY },
  timers: { needs: ANY_COPY, wayOut: MOVED_BY_MASTER, ...COPIES },
  positions: { needs: ANY_COPY, wayOut: MOVED_BY_MASTER },
  transactions: { needs: LAST_COPY },
  'dead letters': { needs: LAST_COPY, wayOut: MOVED_BY_MASTER, ...COPIES },
} satisfies Record<string, OwnerRow>

export type HoldOwner = keyof typeof OWNERS

/**
 * The copy that is due: the `only` one, the `tier`'s, or the `local` one beside that. A local copy
 * is `spare` if it would stay without the tier.
 */
export type SegmentCopy = (typeof ANY_COPY)[number]

/** `command`: it has expired, and an administrator has asked. `tier`: it has expired there. */
export type DeletionCause = DeletionReason | 'command' | 'tier'

/**
 * Why a copy is due, as far as that matters to its holders:
 * - `expired`: it is older than the retention time, and the disk has room
 * - `crowded`: it is that old, and the disk needs the space
 * - `early`: it is younger, but the disk needs the space
 * - `tier`: it has expired in the tier
 * - `order`: a trim or a size limit demands it
 */
export type Occasion = 'expired' | 'crowded' | 'early' | 'tier' | 'order'

export interface Question {
  readonly occasion: Occasion
  /** Nothing is due yet. The answer only warns, and may be some minutes old. @default false */
  readonly isAhead?: boolean
}

/** A question about the oldest segments covers all of them. */
export interface SegmentRange {
  readonly startOffset: number
  readonly endOffset: number
}

export interface Holder {
  /**
   * @returns false to let the segment go; true to be asked again in a moment; for a hold that
   * lasts, its reason and the way out
   */
  holds(segment: SegmentRange, question: Question): boolean | string
  /** Whether a small disk has to keep room for the release of holds. @default false */
  readonly wantsRoom?: boolean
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
  /** The segment is not due yet, but will be if the disk fills further. @default false */
  readonly isComing?: boolean
}

const ORDER = Object.keys(OWNERS)
const rowOf = (owner: HoldOwner): OwnerRow => OWNERS[owner]

/** The reason of a hold, with the way out. */
export function describeHold({ owner, reason, isComing }: Hold): string {
  const { wayOut = 'if that lasts, see the log' } = rowOf(owner)
  const text = reason ?? `the oldest segment waits for ${owner}: ${wayOut}`
  return isComing === true ? `if the disk fills further, ${text}` : text
}

/** See {@link OwnerRow.roomSegments}. */
export function roomSegmentsOf({ owner }: Hold): number {
  return rowOf(owner).roomSegments ?? 0
}

export function followsMaster({ owner }: Hold): boolean {
  return rowOf(owner).followsMaster === true
}

export class Holds {
  /** Keeps the oldest local segment, although that is due for deletion. */
  local: Hold | undefined
  /** The same for the oldest segment of the tier. */
  inTier: Hold | undefined
  /** On a slave whose progress lags: its master needs nothing before this physical offset. */
  releasedOffset = 0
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

  get wantsRoom(): boolean {
    return this.#entries.some(({ holder }) => holder.wantsRoom === true)
  }

  /** @returns undefined when the copy may be deleted in this tick */
  find(segment: SegmentRange, copy: SegmentCopy, occasion: Occasion): Hold | undefined {
    const isReleased = segment.endOffset <= this.releasedOffset
    const isAsked = (row: OwnerRow) => !(isReleased && row.followsMaster)
    const hold = this.#ask(segment, copy, { occasion }, isAsked)
    return this.#show(copy === 'tier' ? 'inTier' : 'local', hold)
  }

  /** Like {@link find}, on behalf of a slave. Nothing is deleted here. */
  findForSlave(range: SegmentRange, copy: SegmentCopy, occasion: Occasion): Hold | undefined {
    const hold = this.#ask(range, copy, { occasion }, (row) => row.followsMaster)
    return this.#show('local', hold)
  }

  /** Shows who will hold the local segments when they are due. */
  foresee(range: SegmentRange, occasion: Occasion): void {
    const hold = this.#ask(range, 'only', { occasion, isAhead: true }, (row) => row.isAskedAhead)
    this.#show('local', hold && { ...hold, isComing: occasion === 'early' })
  }

  noteChecked(decision: RetentionDecision): void {
    for (const { holder } of this.#entries) holder.onChecked?.(decision)
  }

  noteDeleting(cause: DeletionCause, copy: SegmentCopy): void {
    for (const { owner, holder } of this.#entries) {
      if (rowOf(owner).needs.includes(copy)) holder.onDeleting?.(cause)
    }
  }

  /** A lasting reason stays known while its owner looks again. */
  #show(place: 'local' | 'inTier', hold: Hold | undefined): Hold | undefined {
    const shown = this[place]
    const isLooking = hold?.reason === undefined && hold?.owner === shown?.owner
    if (!isLooking || shown?.reason === undefined) this[place] = hold
    return hold
  }

  #ask(
    segment: SegmentRange,
    copy: SegmentCopy,
    question: Question,
    isAsked: (row: OwnerRow) => boolean | undefined,
  ): Hold | undefined {
    for (const { owner, holder } of this.#entries) {
      const row = rowOf(owner)
      if (!row.needs.includes(copy) || isAsked(row) !== true) continue
      const answer = holder.holds(segment, question)
      if (answer === false) continue
      return { owner, endOffset: segment.endOffset, reason: answer === true ? undefined : answer }
    }
    return undefined
  }
}
