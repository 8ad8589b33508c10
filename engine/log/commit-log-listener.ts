import type { StoreError } from '../base/errors.ts'
import type { QueueTail } from './queue-tail.ts'

/** Receives the results of writes. */
export interface CommitLogListener {
  /** Everything before `writtenOffset` is in the files, with new records of these queues. */
  onWritten(writtenOffset: number, storeTimestampMs: number, queues: readonly QueueTail[]): void
  /** Everything appended at or after `fromOffset` was taken back. */
  onRolledBack(fromOffset: number, error: StoreError): void
  /** Request for a segment that starts at `startOffset`. */
  onSegmentWanted(startOffset: number): void
  /**
   * The first message of a tick is staged: call `CommitLog.commitStaged` at the end of the tick.
   */
  onFirstStaged(): void
}

export interface WriteTimer {
  /** A write has returned. */
  onWriteTimed(durationMs: number): void
}

/** Further calls that the listener of a log may have, see `CommitLog.appendDespiteShortage`. */
export interface UrgencyListener {
  /** A record needs the next segment, which the log does not have yet. */
  onSegmentMissing(): void
  /**
   * A record that frees space needs the next segment, which could not be created.
   * @returns whether to wait for another attempt, which ignores the minimum of free space
   */
  onSegmentUrgent(): boolean
  /**
   * The disk is too full for a write with a record that frees space.
   * @returns whether to repeat it
   */
  onRoomUrgent(): boolean
}
