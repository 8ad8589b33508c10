/**
 * The messages that an earlier master delivered after its last progress. They are found in the
 * commit log, so that none comes twice after a kill or a failover.
 */
import { nextTurn, sleep } from '../../../engine/base/real-timers.ts'
import { KIB, SECOND_MS } from '../../../engine/base/units.ts'
import type { RecordView } from '../../../engine/format/record-decoder.ts'
import { type LogScanner, ScanStep } from '../../../engine/log/log-scanner.ts'
import { secondOf } from '../../../engine/timer/timer-wheel.ts'
import { isTransient, READ_RETRY_MS, type Store } from '../../../workers/store/store.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import type { DeliveredElsewhere } from './delivered-elsewhere.ts'
import { firstDeliveryOffset, localScanner, type SavedDeliveries } from './open-timer.ts'
import { TimedRecord } from './timed-record.ts'

/** Bytes of the log that are read before other work gets its turn. */
const BYTES_PER_TICK = 512 * KIB

export class FinishedMessages {
  /** With the place of the newest copy in the commit log. */
  readonly #keys = new Map<string, number>()
  /**
   * The last slot with one of them. It can lie after the start of this process, when the clock was
   * set back in between.
   */
  #lastSecond = 0
  #scannedFrom = Number.POSITIVE_INFINITY
  /** Waiting messages before this offset were stored again, see `MovedMessages`. */
  movedOffset = 0
  #elsewhere: DeliveredElsewhere | undefined
  #isStopped = false

  /** @param elsewhere messages that another broker delivered. @default none */
  begin(startMs: number, elsewhere?: DeliveredElsewhere): void {
    this.#lastSecond = secondOf(startMs)
    this.#elsewhere = elsewhere
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Ends the {@link scan}. */
  stop(): void {
    this.#isStopped = true
  }

  /** A place in the commit log before every copy of such a message; infinite without any. */
  get firstCopyOffset(): number {
    return this.#keys.size === 0 ? Number.POSITIVE_INFINITY : this.#scannedFrom
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0 && this.#elsewhere === undefined
  }

  /**
   * Whether the message of this record was delivered, or stored again instead. An application may
   * send a message that it received once more, with the same key: that one has no copy after it.
   */
  has(record: TimedRecord, { physicalOffset, queueOffset }: RecordView): boolean {
    const copyOffset = this.#keys.get(nameOf(record, record.rollTimes)) ?? 0
    return copyOffset > physicalOffset || this.#isElsewhere(record.slotMs, queueOffset)
  }

  /** Forgets them when all their slots are done. */
  forgetBefore(second: number): void {
    if (second <= this.#lastSecond) return
    this.#keys.clear()
    if (second * SECOND_MS > (this.#elsewhere?.untilMs ?? 0)) this.#elsewhere = undefined
  }

  #isElsewhere(slotMs: number, queueOffset: number): boolean {
    const range = this.#elsewhere
    if (range === undefined || queueOffset >= range.queueOffset) return false
    return slotMs >= range.fromMs && slotMs < range.untilMs
  }

  /** Looks through the commit log after a save. A failure that may pass starts it over. */
  async scan(store: Store, saved: SavedDeliveries | undefined): Promise<void> {
    while (!this.#isStopped) {
      const scanner = localScanner(store)
      try {
        return await this.#scanFrom(store, scanner, firstDeliveryOffset(store, scanner, saved))
      } catch (error) {
        if (!isTransient(error)) throw error
        store.reads.retryPolicy.report(error)
      } finally {
        scanner.close()
      }
      await sleep(READ_RETRY_MS)
    }
  }

  async #scanFrom({ log }: Store, scanner: LogScanner, fromOffset: number): Promise<void> {
    const timerTopic = Buffer.from(TIMER_TOPIC)
    const record = new TimedRecord()
    const end = log.writtenOffset
    this.#scannedFrom = fromOffset
    let offset = Math.max(fromOffset, log.segments.startOffset)
    let pauseOffset = offset + BYTES_PER_TICK
    while (offset < end && !this.#isStopped) {
      if (offset >= pauseOffset) {
        await nextTurn()
        pauseOffset = offset + BYTES_PER_TICK
      }
      const step = scanner.at(offset, end)
      if (step === ScanStep.SEGMENT_END) offset = scanner.segmentEnd(offset)
      else if (step !== ScanStep.RECORD) return
      else {
        const { view, buffer } = scanner
        offset += view.totalBytes
        record.read(buffer, view)
        if (!record.isTimed) continue
        const { movedFrom, rollTimes } = record
        const isWaiting = timerTopic.compare(buffer, view.topicStart, view.topicEnd) === 0
        // Delivered messages keep the property, and may be sent on to another broker.
        if (isWaiting && movedFrom !== undefined) {
          this.movedOffset = Math.max(this.movedOffset, movedFrom + 1)
        }
        // A message that was stored again has replaced the one before.
        const times = isWaiting ? rollTimes - 1 : rollTimes
        if (times >= 0) {
          this.#keys.set(nameOf(record, times), view.physicalOffset)
          this.#lastSecond = Math.max(this.#lastSecond, secondOf(record.slotMs) || 0)
        }
      }
    }
  }
}

/** A tombstone has the key of the message that it cancels. */
function nameOf({ key, isTombstone }: TimedRecord, rollTimes: number): string {
  return `${isTombstone ? 'cancel ' : ''}${rollTimes} ${key}`
}
