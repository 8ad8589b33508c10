import { performance } from '../../engine/base/real-timers.ts'
import { KIB } from '../../engine/base/units.ts'

/** The log's progress and the number of flush requests, as the event loop publishes them. */
export interface WaitingSenders {
  readonly writtenOffset: number
  /** Number of flush requests so far. */
  readonly flushRequests: number
}

/** A single sender cannot ask again until this flush completes. */
const REQUESTS_MIN = 2
/**
 * A smaller flush than the first serves few senders; one of the second size gains nothing from
 * more.
 */
const BYTES_MIN = 32 * KIB
const BYTES_MAX = 256 * KIB
/**
 * Longest time that a flush waits for its group, and the time between two looks at whether the
 * group still grows.
 */
const WAIT_MS = 0.6
const LOOK_MS = 0.1
/** After this time, the senders of the last flush are no longer expected to send together. */
const FORGOTTEN_MS = 10

/**
 * Group commit. Senders that waited for the same flush send again at about the same time, but in
 * several ticks of the event loop. A flush for the first of them would make the others wait for a
 * second one. So if the last flush served more than one request and this one has fewer bytes, it
 * waits for more as long as more arrive.
 */
export class FlushGroup {
  readonly #senders: WaitingSenders
  readonly #pause: (milliseconds: number) => void
  readonly #now: () => number
  #bytes = 0
  #requests = 0
  #requestsSeen = 0
  #takenMs = 0

  /** @param pause sleeps without waking or being woken by the senders */
  constructor(senders: WaitingSenders, pause = sleepFor, now = () => performance.now()) {
    this.#senders = senders
    this.#pause = pause
    this.#now = now
  }

  /**
   * Waits until about as many bytes are there as in the last flush. @returns the written offset at
   * that time
   */
  await(flushedOffset: number): number {
    const senders = this.#senders
    let { writtenOffset } = senders
    if (this.#requests < REQUESTS_MIN || this.#bytes < BYTES_MIN) return writtenOffset
    const startMs = this.#now()
    if (startMs - this.#takenMs > FORGOTTEN_MS) return writtenOffset
    const groupOffset = flushedOffset + Math.min(this.#bytes, BYTES_MAX)
    while (writtenOffset < groupOffset && this.#now() - startMs < WAIT_MS) {
      this.#pause(LOOK_MS)
      if (senders.writtenOffset === writtenOffset) break
      writtenOffset = senders.writtenOffset
    }
    return writtenOffset
  }

  /** Notes that a flush of this many bytes starts. */
  take(bytes: number): void {
    const requests = this.#senders.flushRequests
    this.#bytes = bytes
    this.#requests = requests - this.#requestsSeen
    this.#requestsSeen = requests
    this.#takenMs = this.#now()
  }
}

/** A word to sleep on; no thread ever changes it. */
const sleepWord = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))

function sleepFor(milliseconds: number): void {
  Atomics.wait(sleepWord, 0, 0, milliseconds)
}
