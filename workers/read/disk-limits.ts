/**
 * Learns what a disk charges from the loader's waits. Cloud volumes limit both requests and bytes
 * per second, in ratios from 30 to 1,000 KiB. Small requests meet the first limit, and large ones
 * the second. A wrong sample costs only for a while: it expires, or a probe corrects it.
 */
import { KIB, MIB } from '../../engine/base/units.ts'
import { USUAL_WINDOW_BYTES } from '../../engine/file/hints.ts'
import { RequestProbe } from './request-probe.ts'

/** Also the most that a flush finds ahead of it in the queue of a usual disk. */
export const IN_FLIGHT_COUNT_MAX = 64
export const IN_FLIGHT_BYTES_MAX = 2 * MIB
/** A slow disk gets only as many requests as it completes in this time, and at least a few. */
const IN_FLIGHT_MS = 50
/** How long requests may also queue behind those of other shards, and behind writes. */
const SHARED_MS = 100
const IN_FLIGHT_COUNT_MIN = 8
const IN_FLIGHT_BYTES_MIN = MIB
/** With sync flush, a disk gets only the bytes of this time. */
const FLUSH_WAIT_MS = 2
/** A disk that reads more in this time gets up to that many bytes, or it would be idle. */
const DEEP_MS = 8
const DEEP_BYTES_MAX = 4 * MIB
/** With ample bandwidth, sweeps also begin that far ahead of the requests, up to this. */
const LEAD_BYTES_MAX = 8 * MIB
/** How far from a wanted range the loader may read: lead, sweep, and two windows of the kernel. */
export const REACH_BYTES = LEAD_BYTES_MAX + DEEP_BYTES_MAX / 2 + 2 * DEEP_BYTES_MAX
/** The CPU time of a request is worth the first number, and volumes split larger ones. */
export const REQUEST_BYTES_MIN = 32 * KIB
const REQUEST_BYTES_MAX = 256 * KIB
/** On a slow disk, bytes count for more than CPU time. */
const SLOW_REQUEST_BYTES_MIN = 16 * KIB
/** The bandwidth of a small volume, until a sample tells. Shards that share one see even less. */
const GUESSED_BYTES_PER_MS = 30_000
/** Below this, a disk takes long to replace the page cache. */
const FAST_BYTES_PER_MS = 200_000
/** With this much, unwanted blocks cost less time than a sweep saves. */
const AMPLE_BYTES_PER_MS = 500_000
/** A volume with fewer requests is taken for slow, until a sample tells its bandwidth. */
const FAST_COUNT_PER_MS = 4
/** A sample has so much waiting, and either so many requests or so many bytes. */
const SAMPLE_MS = 100
const SAMPLE_COUNT = 16
const SAMPLE_BYTES = 4 * MIB
/** Requests with a mean size between these tell neither limit. */
const SMALL_BYTES = 48 * KIB
const LARGE_BYTES = 224 * KIB
/** Large requests that have taken less of a sample's time do not tell the bandwidth. */
const LARGE_SHARE_MIN = 1 / 4
/** With less than this they give only an estimate, since a volume may serve both kinds at once. */
const MEASURED_SHARE_MIN = 0.9
/** A sample of small requests may have one block. With more, a fallen bandwidth looks the same. */
const STRAY_BYTES_MAX = 512 * KIB
export const SAMPLE_VALID_MS = 10_000
/** After such a pause, the earlier requests no longer hold up new ones. */
const PAUSE_MS = 500
/** Results that differ by at most this factor confirm each other. */
const SAMPLE_ERROR = 2
/** So many low samples in a row show another volume, or one whose burst has ended. */
const LOW_COUNT_MAX = 3

/**
 * How often somebody waits for a flush, which queues behind the reads. Both kinds end the sweeps
 * and the deep queue. If each send waits, the catch-up also gives up a part of its speed.
 */
export type Flushes = 'occasional' | 'each send'

export interface EndedRequest {
  /** 0 when another request has covered it. */
  readonly askedBytes: number
  /** Pieces of it that were read before. Each splits it, and so costs a further request. */
  readonly holeCount: number
}

class Sum {
  smallCount = 0
  smallBytes = 0
  largeBytes = 0
  waitedMs = 0
}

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
  /** What {@link requestBytes} would be with plenty of IOPS. */
  leastRequestBytes = REQUEST_BYTES_MIN
  inFlightCountMax = SAMPLE_COUNT
  inFlightBytesMax = IN_FLIGHT_BYTES_MAX
  /** True unless a sample shows otherwise. */
  isFast = true
  /** The same, for {@link AMPLE_BYTES_PER_MS}. */
  isAmple = true
  /** The size of a sweep, see `dense-blocks.ts`; 0 for none. */
  sweepBytes = 0
  /** How far ahead of the requests a sweep may begin. */
  leadBytes = 0
  /** The largest read-ahead of the kernel that a sweep may use. */
  windowBytesMax = USUAL_WINDOW_BYTES
  /** Set by its owner. */
  flushes: Flushes | undefined
  /** How often a sample or a probe has shown that {@link requestBytes} was too high. */
  correctionCount = 0
  readonly probe = new RequestProbe()
  readonly #requests = new Rate()
  readonly #bytes = new Rate()
  #endedCount = 0
  #notedMs = 0
  #hasFailed = false
  #isRateConfirmed = false
  #isBandwidthEstimated = false
  #followsLarge = false
  #lowCount = 0
  #sum = new Sum()

  /** Like {@link isFast}, but an expired sample still counts. */
  get hasBandwidthToSpare(): boolean {
    return this.isFast && this.#bytes.last >= FAST_BYTES_PER_MS
  }

  /** Whether so much in flight tells the disk's limits, and not only its latency. */
  isBusy(inFlightCount: number, inFlightBytes: number): boolean {
    return inFlightCount >= IN_FLIGHT_COUNT_MIN || inFlightBytes >= IN_FLIGHT_BYTES_MIN / 2
  }

  /** Notes requests that have ended while the disk was busy. */
  note(requests: readonly EndedRequest[], waitedMs: number, nowMs: number): void {
    if (nowMs - waitedMs - this.#notedMs >= PAUSE_MS) this.#forgetBlocks(nowMs)
    this.#notedMs = nowMs
    const sum = this.#sum
    for (const { askedBytes, holeCount } of requests) {
      if (askedBytes === 0) continue
      const isLarge = askedBytes >= LARGE_BYTES
      sum.smallCount += isLarge ? holeCount : 1
      if (isLarge) sum.largeBytes += askedBytes
      else sum.smallBytes += askedBytes
      this.#endedCount += 1
    }
    sum.waitedMs += waitedMs
    const hasEnough = sum.smallCount >= SAMPLE_COUNT || sum.largeBytes >= SAMPLE_BYTES
    if (sum.waitedMs >= SAMPLE_MS && hasEnough) {
      const { requestBytes } = this
      const isLarge = sum.largeBytes > 0 && !this.#isMostlySmall(sum, nowMs)
      if (isLarge) this.#noteBandwidth(sum, nowMs)
      else if (sum.smallBytes < sum.smallCount * SMALL_BYTES) this.#noteRequests(sum, nowMs)
      this.#followsLarge = isLarge
      this.#sum = new Sum()
      this.update(nowMs)
      if (SAMPLE_ERROR * this.requestBytes < requestBytes) this.correctionCount += 1
    }
    this.update(nowMs)
  }

  /** Notes a round of the {@link probe}, from its start to the end of its last request. */
  noteRound(count: number, elapsedMs: number, nowMs: number): void {
    const countPerMs = this.probe.noteRound(count, elapsedMs, this.#requests.last, nowMs)
    if (countPerMs === undefined) return
    this.#requests.note(countPerMs, nowMs)
    this.correctionCount += 1
    this.update(nowMs)
  }

  /**
   * After a pause, the sample of the next small requests starts without the blocks of the last
   * catch-up. It keeps them only while the bandwidth is unknown, since they may tell that.
   */
  #forgetBlocks(nowMs: number): void {
    this.#followsLarge = false
    if (this.#sum.largeBytes > 0 && this.#bytes.at(nowMs) !== undefined) this.#sum = new Sum()
  }

  /** On a slow disk, a dense block now and then must not hide what the small requests cost. */
  #isMostlySmall({ largeBytes, smallCount, waitedMs }: Sum, nowMs: number): boolean {
    const bytesPerMs = this.#bytes.at(nowMs) ?? Number.POSITIVE_INFINITY
    if (bytesPerMs >= FAST_BYTES_PER_MS || smallCount < SAMPLE_COUNT) return false
    if (largeBytes > STRAY_BYTES_MAX) return false
    return largeBytes / bytesPerMs < LARGE_SHARE_MIN * waitedMs
  }

  #noteRequests({ largeBytes, smallCount, waitedMs }: Sum, nowMs: number): void {
    const countPerMs = smallCount / (waitedMs - largeBytes / this.#bytes.last)
    const isConfirmed = this.#requests.last <= SAMPLE_ERROR * countPerMs
    // They may have waited for the bytes of the sample before.
    if (this.#followsLarge && !isConfirmed) return
    this.#isRateConfirmed = isConfirmed
    this.#requests.note(countPerMs, nowMs)
    if (!isConfirmed) this.probe.noteFall(nowMs)
  }

  /** The large requests have taken the time that the small ones do not explain. */
  #noteBandwidth({ largeBytes, smallCount, waitedMs }: Sum, nowMs: number): void {
    // A fast disk is seldom short of requests. It may only have paused.
    const isFast = largeBytes / waitedMs >= FAST_BYTES_PER_MS
    if (isFast && !this.#isRateConfirmed) this.#requests.expire()
    const largeMs = isFast ? waitedMs : waitedMs - smallCount / this.#requests.last
    if (largeMs < LARGE_SHARE_MIN * waitedMs) return
    const bytesPerMs = largeBytes / largeMs
    const isMeasured = largeMs >= MEASURED_SHARE_MIN * waitedMs
    const known = this.#bytes.at(nowMs) ?? 0
    const isLow = SAMPLE_ERROR * bytesPerMs < known
    this.#lowCount = isLow ? this.#lowCount + 1 : 0
    // A single low sample would end the large requests that could correct it.
    const mayFall = (isMeasured && this.#isBandwidthEstimated) || this.#lowCount >= LOW_COUNT_MAX
    if (bytesPerMs >= known || mayFall) {
      this.#bytes.note(bytesPerMs, nowMs)
      this.#isBandwidthEstimated = !isMeasured
    }
  }

  /** A sweep reads bytes that nobody may want, in large units. So none follows a failure. */
  noteFailure(): void {
    this.#hasFailed = true
    this.sweepBytes = this.leadBytes = 0
  }

  /**
   * Without room for the wait behind others, each sample would lower the number in flight, and so
   * the next sample. The least number already has that room on a disk with very few IOPS.
   */
  get #wantedCount(): number {
    const countPerMs = this.#requests.last
    const sharedCount = Math.max(countPerMs * SHARED_MS - IN_FLIGHT_COUNT_MIN, 0)
    return countPerMs * IN_FLIGHT_MS + (this.flushes === undefined ? sharedCount : 0)
  }

  /**
   * The request rate of a slow disk does not expire, since a probe tests it more cheaply than new
   * samples would: their holes split the blocks of the other queues.
   */
  #worthBytesAt(nowMs: number): number {
    const bytesPerMs = this.#bytes.at(nowMs) ?? GUESSED_BYTES_PER_MS
    const isKept = bytesPerMs < FAST_BYTES_PER_MS
    return isKept || this.#requests.at(nowMs) !== undefined ? bytesPerMs / this.#requests.last : 0
  }

  /** Computes the fields from the samples that are still valid. */
  update(nowMs: number): void {
    const requests = this.#requests.at(nowMs) ?? Number.POSITIVE_INFINITY
    const bytes = this.#bytes.at(nowMs)
    const isSlow = bytes !== undefined && bytes < FAST_BYTES_PER_MS
    this.isAmple = bytes === undefined || bytes >= AMPLE_BYTES_PER_MS
    this.leastRequestBytes = isSlow ? SLOW_REQUEST_BYTES_MIN : REQUEST_BYTES_MIN
    this.requestBytes = clamp(this.#worthBytesAt(nowMs), this.leastRequestBytes, REQUEST_BYTES_MAX)
    // An unknown disk begins with the requests of one sample.
    const count = Math.min(this.#wantedCount, SAMPLE_COUNT + this.#endedCount)
    this.inFlightCountMax = clamp(count, IN_FLIGHT_COUNT_MIN, IN_FLIGHT_COUNT_MAX)
    const inFlightBytes =
      this.#bytes.last * (this.flushes === 'each send' ? FLUSH_WAIT_MS : IN_FLIGHT_MS)
    const deepBytes = this.flushes === undefined ? (bytes ?? 0) * DEEP_MS : 0
    this.windowBytesMax = clamp(deepBytes, USUAL_WINDOW_BYTES, DEEP_BYTES_MAX)
    const bytesMax = Math.max(this.windowBytesMax, IN_FLIGHT_BYTES_MAX)
    this.inFlightBytesMax = clamp(inFlightBytes, IN_FLIGHT_BYTES_MIN, bytesMax)
    this.isFast = bytes === undefined ? requests >= FAST_COUNT_PER_MS : !isSlow
    const maySweep = this.hasBandwidthToSpare && !this.#hasFailed && this.flushes === undefined
    this.sweepBytes = maySweep ? this.inFlightBytesMax / 2 : 0
    this.leadBytes = maySweep && this.isAmple ? Math.min(deepBytes, LEAD_BYTES_MAX) : 0
  }
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most)
}
