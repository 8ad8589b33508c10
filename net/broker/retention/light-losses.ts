/**
 * Counts the losses in light queues, also across kills and failovers.
 *
 *     deletion of a segment ─▶ count ─▶ save and replicate the counts ─▶ release of emptied names
 *
 * The counts are stored with the physical offset up to which they are complete. A master whose log
 * begins after that offset has deleted segments as a slave, or has lost the last counts. It counts
 * what the groups have not consumed before the start of each queue. That may repeat an earlier loss
 * of a group that has not moved since. A release removes this evidence, so it comes last.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Durability } from '../base/durability.ts'
import type { LightBacklog, LightBacklogs, LightBacklogsParts } from './light-backlogs.ts'
import type { GroupQueue, LossReason, LostMessages } from './lost-messages.ts'

export interface LightLossesParts extends LightBacklogsParts {
  readonly durability: Pick<Durability, 'whenProgressCopied'>
}

/** Exists only on a master. */
export class LightLosses {
  readonly #parts: LightLossesParts
  readonly #losses: LostMessages
  readonly #backlogs: LightBacklogs
  readonly #log: LimitedLogger
  /** The counts up to this physical offset are saved and replicated. */
  #securedOffset = 0
  #securing: Promise<void> | undefined
  #isClosed = false

  constructor(parts: LightLossesParts, losses: LostMessages, backlogs: LightBacklogs) {
    const { log } = parts.store
    this.#parts = parts
    this.#losses = losses
    this.#backlogs = backlogs
    this.#log = new LimitedLogger(parts.logger)
    // The store has had no light queues yet, or its log was cut or replaced.
    if ((losses.lightOffset ?? Number.POSITIVE_INFINITY) > log.writtenOffset) {
      losses.lightOffset = log.segments.startOffset
    }
  }

  /** Whether the counts of all deleted segments are saved and replicated. */
  get areSecured(): boolean {
    return this.#parts.store.useStreams().startOffset <= this.#securedOffset
  }

  /** The offsets of light queues are not those of the queue under which they count. */
  add(queue: GroupQueue, count: number, reason: LossReason): void {
    this.#losses.add(queue, count, reason, this.#losses.of(queue)?.countedOffset ?? 0)
  }

  /** Counts the backlogs of the oldest segment, which is about to be deleted. */
  addSegment(endOffset: number, backlogs: readonly LightBacklog[], reason: LossReason): void {
    const countedOffset = this.#countedOffset
    // An earlier master has counted this segment, or `secure` will count it with those before it.
    if (endOffset <= countedOffset) return
    if (countedOffset < this.#parts.store.useStreams().startOffset) return
    for (const one of backlogs) this.add(one, one.count, one.isExpired ? 'topic' : reason)
    this.#losses.lightOffset = endOffset
  }

  /** Completes the counts, saves them and waits for the replicas. */
  secure(): void {
    if (this.areSecured || this.#isClosed || this.#securing !== undefined) return
    this.#securing = this.#secure()
      .catch((error: unknown) => {
        if (this.#isClosed) return
        this.#log.error('count', `cannot count the losses in light queues: ${describeError(error)}`)
      })
      .finally(() => {
        this.#securing = undefined
      })
  }

  close(): void {
    this.#isClosed = true
  }

  get #countedOffset(): number {
    return this.#losses.lightOffset ?? 0
  }

  async #secure(): Promise<void> {
    const { durability, store } = this.#parts
    const { startOffset } = store.log.segments
    if (this.#countedOffset < startOffset) {
      const backlogs = await this.#backlogs.deleted()
      if (this.#isClosed) return
      for (const one of backlogs) this.add(one, one.count, 'unknown')
      this.#losses.lightOffset = startOffset
    }
    const countedOffset = this.#countedOffset
    if (countedOffset === this.#securedOffset) return
    // Releases go on without a copy: the quota of names must not depend on a slave.
    const [isSaved] = await Promise.all([this.#losses.save(), durability.whenProgressCopied()])
    if (isSaved) this.#securedOffset = countedOffset
  }
}
