/** What became of each message of one application, and the figures that follow from it. */
import type { ClientFigures } from '../../bench/reference-report.ts'

/** Messages that an application sends in the same way. */
export interface Stream {
  readonly name: string
  /** One message group, whose next send waits for the last. */
  readonly isOrdered?: boolean
  /** Sent at a fixed rate, and in need of the elected group only: a gap in it is a pause. */
  readonly showsPauses?: boolean
  /** Left unread on purpose, so its delays mean nothing. */
  readonly isReadLater?: boolean
}

/** `unwanted`: filtered out or rolled back. `failing`: the listener fails its first delivery. */
export type Fate = 'prompt' | 'deferred' | 'failing' | 'unwanted'

export interface Entry {
  readonly id: number
  readonly stream: Stream
  readonly fate: Fate
  readonly sentMs: number
  acknowledgedMs?: number
  isRejected?: boolean
  hasFailed?: boolean
  /** The listener's successes. */
  readonly consumedMs: number[]
}

export interface Period {
  readonly fromMs: number
  readonly toMs: number
}

export class Ledger {
  readonly entries: Entry[] = []

  open(stream: Stream, fate: Fate, sentMs: number): Entry {
    const entry = { id: this.entries.length, stream, fate, sentMs, consumedMs: [] }
    this.entries.push(entry)
    return entry
  }

  /** @returns whether the listener succeeds */
  deliver(entry: Entry, nowMs: number): boolean {
    const fails = entry.fate === 'failing' && !entry.hasFailed
    if (fails) entry.hasFailed = true
    else entry.consumedMs.push(nowMs)
    return !fails
  }

  /** Acknowledged messages that have yet to be consumed. */
  get missing(): Entry[] {
    return this.entries.filter(isMissing)
  }

  /** Whether a message that was sent after this time is acknowledged and consumed. */
  hasResumed(stream: Stream, sinceMs: number): boolean {
    return this.entries.some(
      (one) => one.stream === stream && one.sentMs >= sinceMs && isComplete(one),
    )
  }

  /** A message counts for the period in which it was sent. */
  figuresOf(period: Period): ClientFigures {
    const sent = this.entries.filter(({ sentMs }) => isIn(period, sentMs))
    const count = (matches: (entry: Entry) => unknown) => sent.filter(matches).length
    const overtakers = this.#overtakers()
    const delaysMs = sent
      .filter((one) => hasDelay(one) && isComplete(one))
      .map(({ sentMs, consumedMs }) => consumedMs[0]! - sentMs)
    return {
      sent: sent.length,
      lost: count(isMissing),
      unwanted: count(({ fate, consumedMs }) => fate === 'unwanted' && consumedMs.length > 0),
      reordered: count((entry) => overtakers.has(entry)),
      duplicated: count(({ consumedMs }) => consumedMs.length > 1),
      rejected: count(({ isRejected }) => isRejected),
      sendPauseMs: this.#longestPause(period, ({ acknowledgedMs }) => acknowledgedMs),
      deliveryPauseMs: this.#longestPause(period, ({ consumedMs }) => consumedMs[0]),
      delayMs: Math.round(Math.max(0, ...delaysMs)),
    }
  }

  /** Consumed before an earlier message of their group. Rejected sends have no order. */
  #overtakers(): Set<Entry> {
    const found = new Set<Entry>()
    const latestMs = new Map<Stream, number>()
    for (const entry of this.entries.filter((one) => one.stream.isOrdered && isComplete(one))) {
      const firstMs = entry.consumedMs[0]!
      if (firstMs < (latestMs.get(entry.stream) ?? 0)) found.add(entry)
      else latestMs.set(entry.stream, firstMs)
    }
    return found
  }

  #longestPause(period: Period, timeOf: (entry: Entry) => number | undefined): number | undefined {
    const streams = [...new Set(this.entries.map(({ stream }) => stream))]
    const gapsMs = streams
      .filter(({ showsPauses }) => showsPauses)
      .flatMap((stream) => {
        const timesMs = this.entries
          .flatMap((entry) => (entry.stream === stream ? (timeOf(entry) ?? []) : []))
          .filter((ms) => isIn(period, ms))
          .sort((left, right) => left - right)
        return [...timesMs, period.toMs].map((ms, at) => ms - (timesMs[at - 1] ?? period.fromMs))
      })
    return gapsMs.length === 0 ? undefined : Math.round(Math.max(...gapsMs))
  }
}

/** Whether it should reach its listener at once, so that the time until then is a delay. */
export function hasDelay({ fate, stream }: Entry): boolean {
  return fate === 'prompt' && !stream.isReadLater
}

function isIn({ fromMs, toMs }: Period, ms: number): boolean {
  return ms >= fromMs && ms < toMs
}

function isMissing({ fate, acknowledgedMs, consumedMs }: Entry): boolean {
  return fate !== 'unwanted' && acknowledgedMs !== undefined && consumedMs.length === 0
}

function isComplete({ acknowledgedMs, consumedMs }: Entry): boolean {
  return acknowledgedMs !== undefined && consumedMs.length > 0
}
