import { performance } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'

/** Bytes of the log that went over a connection in the last second. */
export class TransferRate {
  /** As of the last {@link sweep}. */
  bytesPerSecond = 0
  #bytes = 0
  #sinceMs = performance.now()

  add(bytes: number): void {
    this.#bytes += bytes
  }

  /** Call it about once a second. @param nowMs by `performance.now()` */
  sweep(nowMs: number): void {
    const elapsedMs = Math.max(1, nowMs - this.#sinceMs)
    this.bytesPerSecond = Math.round((this.#bytes * SECOND_MS) / elapsedMs)
    this.#bytes = 0
    this.#sinceMs = nowMs
  }
}
