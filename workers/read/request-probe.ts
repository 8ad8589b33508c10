/**
 * Tests whether a disk serves more requests than the loader believes. A low rate makes it read
 * whole blocks, and so ends the small requests that could correct the rate.
 *
 *     blocks ─▶ the disk finishes ─▶ a round of single requests ─┬─ as slow as believed ─▶ blocks
 *                                          ▲                     │
 *                                          └─────── faster ──────┴─ for long enough ─▶ a new rate
 *
 * The requests are those of the waiting loads, so nothing is read in vain.
 */

/** The pause between probes doubles, since each costs a slow disk about a tenth of a second. */
const PAUSE_MS_MIN = 500
const PAUSE_MS_MAX = 2000
/** A faster round exceeds the rate by this factor. The first also waits for the rest of a block. */
const RISE_MIN = 1.25
/** Volumes save unused requests for a burst. So a probe must pass the requests of this time. */
const BURST_MS = 1500
const BURST_COUNT_MAX = 1024

export class RequestProbe {
  /** Whether the next requests are a round. */
  isDue = false
  /** The size of the extent that has made it due. */
  extentBytes = 0
  #sinceMs = Number.NEGATIVE_INFINITY
  #pauseMs = PAUSE_MS_MIN
  #count = 0
  #elapsedMs = 0

  /** Notes that a share of a block is read only because of the rate. A small one waits longer. */
  noteReliance(share: number, extentBytes: number, nowMs: number): void {
    this.isDue = share * (nowMs - this.#sinceMs) >= this.#pauseMs
    this.extentBytes = extentBytes
  }

  /** Only larger extents are waiting. The next reliance continues the probe. */
  postpone(): void {
    this.isDue = false
  }

  /** Notes that the rate has fallen, maybe only for a moment. */
  noteFall(nowMs: number): void {
    this.#pauseMs = PAUSE_MS_MIN
    this.#sinceMs = nowMs
  }

  /** @returns the requests per millisecond, once they have proved to be more than `believed` */
  noteRound(count: number, elapsedMs: number, believed: number, nowMs: number): number | undefined {
    if (count <= RISE_MIN * believed * elapsedMs) {
      return this.#end(Math.min(2 * this.#pauseMs, PAUSE_MS_MAX), nowMs)
    }
    this.#count += count
    this.#elapsedMs += elapsedMs
    if (this.#count < Math.min(believed * BURST_MS, BURST_COUNT_MAX)) return undefined
    const countPerMs = this.#count / this.#elapsedMs
    this.#end(PAUSE_MS_MIN, nowMs)
    return countPerMs
  }

  #end(pauseMs: number, nowMs: number): undefined {
    this.isDue = false
    this.#pauseMs = pauseMs
    this.#sinceMs = nowMs
    this.#count = this.#elapsedMs = 0
  }
}
