import { isDate } from 'node:util/types'
import {
  checkCount,
  checkFlag,
  checkOptions,
  checkQueue,
  checkSignal,
  checkStream,
  invalid,
  isRecord,
  isWhole,
  type StreamName,
} from './arguments.ts'
import type { ScanTarget } from './log-source.ts'

/** Which part of a queue, of a stream or of the log a scan reads, and how. */
export interface ScanRange {
  /**
   * The first record: an offset, the oldest record, the newest one, or the first one stored at or
   * after a time (with `reverse`: at or before).
   * @default `'first'`; with `reverse`, `'last'`
   */
  readonly from?: number | 'first' | 'last' | Date | undefined
  /**
   * The scan ends before this offset, or with the last record stored before this time (with
   * `reverse`: after it). @default at the end
   */
  readonly to?: number | Date | undefined
  /** The scan ends after this many records, also one that follows. @default no limit */
  readonly limit?: number | undefined
  /** Reads from newer to older records. @default false */
  readonly reverse?: boolean | undefined
  /** Waits for new records at the end, until the store closes. @default false */
  readonly follow?: boolean | undefined
  /**
   * Returns only flushed records, which survive a loss of power. A store flushes for such a scan.
   * @default true with `flush: 'sync'`, and for a reader
   */
  readonly durable?: boolean | undefined
  /** Makes the scan throw the signal's reason. @default none */
  readonly signal?: AbortSignal | undefined
}

/** Options of a scan. */
export interface ScanOptions extends ScanRange {
  /** @default the whole log, where offsets are physical offsets */
  readonly topic?: string | undefined
  /** @default 0 */
  readonly queueId?: number | undefined
  /** Reads this stream of the topic instead of a queue, by its own offsets. @default none */
  readonly stream?: string | undefined
}

/** Checked options, with their defaults. */
export interface ScanPlan extends ScanTarget {
  readonly from: number | 'first' | 'last' | Date
  readonly to: number | Date | undefined
  readonly limit: number
  readonly reverse: boolean
  readonly follow: boolean
  readonly signal: AbortSignal | undefined
  /** Continues after deleted records instead of throwing. */
  readonly skipsGone: boolean
}

export const RANGE_OPTIONS = [
  'from',
  'to',
  'limit',
  'reverse',
  'follow',
  'durable',
  'signal',
] as const
const SCAN_OPTIONS = ['topic', 'queueId', 'stream', ...RANGE_OPTIONS] as const

/** @throws {StoreError} `STORE_ARGUMENT_INVALID` */
export function planScan(options: ScanOptions, isDurableByDefault: boolean): ScanPlan {
  const { topic, queueId, stream, to, limit } = checkOptions(options, SCAN_OPTIONS)
  const reverse = checkFlag('reverse', options.reverse) ?? false
  const follow = checkFlag('follow', options.follow) ?? false
  const { from = reverse ? 'last' : 'first' } = options
  if (reverse && follow) throw invalid('follow', follow, 'false with reverse')
  if (from !== 'first' && from !== 'last' && !isPoint(from)) {
    throw invalid('from', from, "a whole number from 0, a Date, 'first' or 'last'")
  }
  if (to !== undefined && !isPoint(to)) throw invalid('to', to, 'a whole number from 0, or a Date')
  const isQueue = stream === undefined && (topic !== undefined || queueId !== undefined)
  return {
    queue: isQueue ? checkQueue(topic, queueId) : undefined,
    stream: stream === undefined ? undefined : checkStream(topic, stream, queueId),
    from,
    to,
    limit: limit === undefined ? Number.POSITIVE_INFINITY : checkCount('limit', limit),
    reverse,
    follow,
    durable: checkFlag('durable', options.durable) ?? isDurableByDefault,
    signal: checkSignal(options.signal),
    skipsGone: false,
  }
}

/** The arguments of `range`. @throws {StoreError} `STORE_ARGUMENT_INVALID` */
export function checkRangeTarget(
  name: string | StreamName | undefined,
  queueId: unknown,
): Omit<ScanTarget, 'durable'> {
  if (!isRecord(name)) {
    const isWholeLog = name === undefined && queueId === undefined
    return { queue: isWholeLog ? undefined : checkQueue(name, queueId) }
  }
  // A typed stream and a record have these members too.
  return { queue: undefined, stream: checkStream(name.topic, name.stream, queueId) }
}

function isPoint(value: unknown): boolean {
  return isDate(value) ? !Number.isNaN(value.getTime()) : isWhole(value, 0, Number.MAX_SAFE_INTEGER)
}
