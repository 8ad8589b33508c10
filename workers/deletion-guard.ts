/** Lets the owner of a store learn of each deletion of a segment beforehand, and prevent it. */
import { StoreError } from '../engine/base/errors.ts'
import type { CommitLog } from '../engine/log/commit-log.ts'
import type { DeletionReason, RetentionDecision } from '../engine/store/retention.ts'
import { tierOf } from './tier/store-tier.ts'

/** After `wait`, the question soon comes again; after `keep`, with the next regular check. */
export type DeletionVerdict = 'delete' | 'wait' | 'keep'

/**
 * `command`: the segment has expired, and an administrator has asked for its deletion. `tier`: it
 * has expired in the tier. A store with a tier loses nothing when it deletes a local segment.
 */
export type DeletionCause = DeletionReason | 'command' | 'tier'

export interface DeletionGuard {
  /** Why it keeps a segment that is due for deletion, if it does. */
  readonly keptReason: string | undefined
  /** Called after each check of the disk, before {@link review}. */
  onChecked(decision: RetentionDecision): void
  /** Decides about the oldest segment, which is due for deletion and ends at this offset. */
  review(endOffset: number): DeletionVerdict
  /** The segment leaves the log right after this call. */
  onDeleting(cause: DeletionCause): void
}

const guards = new WeakMap<CommitLog, DeletionGuard | undefined>()

/** It is not a member of the store, whose type is public. */
export function guardDeletions(
  { log }: { readonly log: CommitLog },
  guard: DeletionGuard | undefined,
): void {
  guards.set(log, guard)
}

export function guardOf({ log }: { readonly log: CommitLog }): DeletionGuard | undefined {
  return guards.get(log)
}

/** Adds to a shortage of space why retention does not end it. */
export function explained(store: { readonly log: CommitLog }, shortage: StoreError): StoreError {
  const reason = (tierOf(store) ?? guardOf(store))?.keptReason
  if (reason === undefined) return shortage
  return new StoreError(shortage.code, `${shortage.message}; ${reason}`, { cause: shortage.cause })
}
