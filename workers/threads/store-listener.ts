import type { StoreError } from '../../engine/base/errors.ts'
import type { LogSegment } from '../../engine/log/log-segment.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'

/** Events of a store. All calls come on the event loop. */
export interface StoreListener {
  /** The log is written up to the offset, with new messages for these queues. */
  onWritten?(writtenOffset: number, queues: readonly QueueTail[]): void
  /** The write failed, and all messages at or after the offset were removed again. */
  onRolledBack?(fromOffset: number, error: StoreError): void
  /** The log is flushed up to the offset. With async flush, only after `wantFlush`. */
  onFlushed?(flushedOffset: number): void
  /**
   * Queues are built up to the offset. Called after `ThreadedStore.wantReput`, and when a topic was
   * deleted.
   */
  onReput?(reputOffset: number): void
  /** Appends that were refused for want of a segment or of room can be tried again. */
  onReady?(): void
  /**
   * A segment should be deleted. With true it stays for now, and the question comes again: move
   * what is still needed.
   */
  needsSegment?(segment: LogSegment): boolean
  /**
   * A segment should be deleted, but connections still hold parts of it after the grace period, and
   * should be closed. Called again until they are.
   */
  onSegmentHeld?(segment: LogSegment): void
  /** Settings of the store have changed. */
  onConfigured?(): void
  /** The store accepts no more messages. */
  onReadOnly?(error: StoreError): void
}

/** With events that are not public. */
export interface QueueListener extends StoreListener {
  /** Queues are gone, and begin again at offset 0. */
  onQueuesDeleted?(): void
  /** `building.limitOffset` has moved, so written messages may have become readable. */
  onLimitMoved?(): void
}

/** Passes events on to all listeners. */
export class StoreListeners implements Required<StoreListener> {
  #listeners: readonly QueueListener[]

  constructor(...listeners: readonly StoreListener[]) {
    this.#listeners = [...listeners]
  }

  /** @returns a function that removes the listener */
  add(listener: StoreListener): () => void {
    this.#listeners = [...this.#listeners, listener]
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener)
    }
  }

  onWritten(writtenOffset: number, queues: readonly QueueTail[]): void {
    for (const listener of this.#listeners) listener.onWritten?.(writtenOffset, queues)
  }

  onRolledBack(fromOffset: number, error: StoreError): void {
    for (const listener of this.#listeners) listener.onRolledBack?.(fromOffset, error)
  }

  onFlushed(flushedOffset: number): void {
    for (const listener of this.#listeners) listener.onFlushed?.(flushedOffset)
  }

  onReput(reputOffset: number): void {
    for (const listener of this.#listeners) listener.onReput?.(reputOffset)
  }

  onQueuesDeleted(): void {
    for (const listener of this.#listeners) listener.onQueuesDeleted?.()
  }

  onLimitMoved(): void {
    for (const listener of this.#listeners) listener.onLimitMoved?.()
  }

  onReady(): void {
    for (const listener of this.#listeners) listener.onReady?.()
  }

  needsSegment(segment: LogSegment): boolean {
    return this.#listeners.some((listener) => listener.needsSegment?.(segment) === true)
  }

  onSegmentHeld(segment: LogSegment): void {
    for (const listener of this.#listeners) listener.onSegmentHeld?.(segment)
  }

  onConfigured(): void {
    for (const listener of this.#listeners) listener.onConfigured?.()
  }

  onReadOnly(error: StoreError): void {
    for (const listener of this.#listeners) listener.onReadOnly?.(error)
  }
}
