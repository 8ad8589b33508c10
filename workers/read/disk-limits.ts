/**
 * Learns what a disk charges from the loader's waits. Cloud volumes limit both requests and bytes
 * per second, in ratios from 30 to 1,000 KiB. Small requests meet the first limit, and large ones
 * the second. A sample expires, so a wrong one costs a few seconds.
 */
import { KIB, MIB } from '../../engine/base/units.ts'

/** Also the most that a flush finds ahead of it in the queue of a usual disk. */
export const IN_FLIGHT_COUNT_MAX = 64
export const IN_FLIGHT_BYTES_MAX = 2 * MIB
/** A slow disk gets only as many requests as it completes in this time, and at least a few. */
const IN_FLIGHT_MS = 50
const IN_FLIGHT_COUNT_MIN = 8
const IN_FLIGHT_BYTES_MIN = MIB
/** A disk that reads more in this time gets up to that many bytes, or it would be idle. */
const DEEP_MS = 8
const DEEP_BYTES_MAX = 4 * MIB
export const SWEEP_BYTES_MAX = DEEP_BYTES_MAX / 2
/** The CPU time of a request is worth the first number, and volumes split larger ones. */
export const REQUEST_BYTES_MIN = 32 * KIB
const REQUEST_BYTES_MAX = 256 * KIB
/** The bandwidth of a usual volume, until a sample tells. */
const USUAL_BYTES_PER_MS = 125_000
/** Below this, a disk takes long to replace the page cache. */
const FAST_BYTES_PER_MS = 200_000
/** A sample has so much waiting, and either so many requests or so many bytes. */
const SAMPLE_MS = 100
const SAMPLE_COUNT = 16
const SAMPLE_BYTES = 4 * MIB
/** A sample with a mean size between these tells neither limit. */
const SMALL_BYTES = 48 * KIB
const LARGE_BYTES = 224 * KIB
export const SAMPLE_VALID_MS = 10_000
/** A request rate is confirmed if the sample before it was at most so many times as high. */
const CONFIRMING_RATIO = 2

/** The last sample, per millisecond. */
class Rate {
  /** It stays when it expires. */
  last = Number.POSITIVE_INFINITY
  #untilMs = 0

  note(rate: number, nowMs: number): void {
    this.last = rate
    this.#untilMs = nowMs + SAMPLE_VALID_MS
  }

  expire(): void {
    this.#untilMs = 0
  }

  at(nowMs: number): number | undefined {
    return nowMs < this.#untilMs ? this.last : undefined
  }
}

export class DiskLimits {
  /** The number of bytes that cost as much as one request. */
  requestBytes = REQUEST_BYTES_MIN
  inFlightCountMax = SAMPLE_COUNT
  inFlightBytesMax = IN_FLIGHT_BYTES_MAX
  /** True unless a sample shows otherwise. */
  isFast = true
  /** The size of a sweep, see `dense-blocks.ts`; 0 for none. */
  sweepBytes = 0
  /** How often a sample of the bandwidth has lowered {@link requestBytes}. */
  correctionCount = 0
  readonly #requests = new Rate()
  readonly #bytes = new Rate()
  #endedCount = 0
  #hasFailed = false
  #isRateConfirmed = false
  #sum = { count: 0, bytes: 0, largestBytes: 0, waitedMs: 0 }

  /** Whether so much in flight tells the disk's limits, and not only its latency. */
  isBusy(inFlightCount: number, inFlightBytes: number): boolean {
    return inFlightCount >= IN_FLIGHT_COUNT_MIN || inFlightBytes >= IN_FLIGHT_BYTES_MIN / 2
  }

  /** Notes requests that have ended while the disk was busy. */
  note(count: number, bytes: number, waitedMs: number, nowMs: number, largestBytes = 0): void {
    const sum = this.#sum
    sum.count += count
    sum.bytes += bytes
    sum.largestBytes = Math.max(sum.largestBytes, largestBytes)
    sum.waitedMs += waitedMs
    this.#endedCount += count
    if (sum.waitedMs >= SAMPLE_MS && (sum.count >= SAMPLE_COUNT || sum.bytes >= SAMPLE_BYTES)) {
      const meanBytes = sum.bytes / sum.count
      const bytesPerMs = sum.bytes / sum.waitedMs
      // With little bandwidth, one large request takes as long as many small ones.
      const areSmall = meanBytes < SMALL_BYTES && sum.largestBytes < LARGE_BYTES
      if (areSmall) this.#noteRequests(sum.count / sum.waitedMs, nowMs)
      // A low sample would end the large requests that could correct it.
      const isPeak = bytesPerMs >= (this.#bytes.at(nowMs) ?? 0)
      if (meanBytes >= LARGE_BYTES && isPeak) this.#noteBandwidth(bytesPerMs, nowMs)
      this.#sum = { count: 0, bytes: 0, largestBytes: 0, waitedMs: 0 }
    }
    this.update(nowMs)
  }

  #noteRequests(countPerMs: number, nowMs: number): void {
    this.#isRateConfirmed = this.#requests.last <= CONFIRMING_RATIO * countPerMs
    this.#requests.note(countPerMs, nowMs)
  }

  #noteBandwidth(bytesPerMs: number, nowMs: number): void {
    const { requestBytes } = this
    this.#bytes.note(bytesPerMs, nowMs)
    // A fast disk is seldom short of requests. It may only have paused.
    if (bytesPerMs >= FAST_BYTES_PER_MS && !this.#isRateConfirmed) this.#requests.expire()
    this.update(nowMs)
    if (this.requestBytes < requestBytes) this.correctionCount += 1
  }

  /** A sweep reads bytes that nobody may want, in large units. So none follows a failure. */
  noteFailure(): void {
    this.#hasFailed = true
    this.sweepBytes = 0
  }

  /** Computes the fields from the samples that are still valid. */
  update(nowMs: number): void {
    const requests = this.#requests.at(nowMs) ?? Number.POSITIVE_INFINITY
    const bytes = this.#bytes.at(nowMs)
    const worthBytes = (bytes ?? USUAL_BYTES_PER_MS) / requests
    this.requestBytes = clamp(worthBytes, REQUEST_BYTES_MIN, REQUEST_BYTES_MAX)
    // An unknown disk begins with the requests of one sample.
    const count = Math.min(this.#requests.last * IN_FLIGHT_MS, SAMPLE_COUNT + this.#endedCount)
    this.inFlightCountMax = clamp(count, IN_FLIGHT_COUNT_MIN, IN_FLIGHT_COUNT_MAX)
    const inFlightBytes = this.#bytes.last * IN_FLIGHT_MS
    const bytesMax = clamp((bytes ?? 0) * DEEP_MS, IN_FLIGHT_BYTES_MAX, DEEP_BYTES_MAX)
    this.inFlightBytesMax = clamp(inFlightBytes, IN_FLIGHT_BYTES_MIN, bytesMax)
    this.isFast =
      bytes === undefined ? this.requestBytes === REQUEST_BYTES_MIN : bytes >= FAST_BYTES_PER_MS
    const maySweep = this.isFast && this.#bytes.last >= FAST_BYTES_PER_MS && !this.#hasFailed
    this.sweepBytes = maySweep ? this.inFlightBytesMax / 2 : 0
  }
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most)
}
