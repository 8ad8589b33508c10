import { sumOf } from '../../net/cli/bench/statistics.ts'
import type { CallsOfBurst } from './system-call-log.ts'

/** Costs of one burst, from many. */
export interface BurstCosts {
  /** Number of system calls by thread and name. */
  readonly calls: Readonly<Record<string, Readonly<Record<string, number>>>>
  /** How often a thread woke another one. */
  readonly wakeCount: number
  /** How often a thread went to sleep: voluntary context switches. */
  readonly sleepCount: number
  readonly faultCount: number
  /** Bytes that the kernel copied from and to files and sockets. */
  readonly copiedBytes: number
  /** Bytes of new objects on the heap of the event loop. */
  readonly allocatedBytes: number
}

/** Those of one burst that are read without strace, which would change them. */
export type BurstReadings = Pick<BurstCosts, 'sleepCount' | 'faultCount' | 'allocatedBytes'>

/** Locks and wake-ups. */
export const FUTEX = 'futex'
const QUARTER = 0.25
const FRACTION_DIGITS = 2

/** @param threadNames by id; the calls of other threads are left out */
export function toBurstCosts(
  threadNames: ReadonlyMap<number, string>,
  traced: readonly CallsOfBurst[],
  readings: readonly BurstReadings[],
): BurstCosts {
  return {
    calls: usualCalls(threadNames, traced),
    wakeCount: middleMean(traced.map(({ wakeCount }) => wakeCount)),
    sleepCount: middleMean(readings.map(({ sleepCount }) => sleepCount)),
    faultCount: middleMean(readings.map(({ faultCount }) => faultCount)),
    copiedBytes: middleMean(traced.map(({ copiedBytes }) => copiedBytes)),
    allocatedBytes: lowerQuartile(readings.map(({ allocatedBytes }) => allocatedBytes)),
  }
}

function usualCalls(
  threadNames: ReadonlyMap<number, string>,
  traced: readonly CallsOfBurst[],
): BurstCosts['calls'] {
  const calls: Record<string, Record<string, number>> = {}
  for (const [threadId, thread] of threadNames) {
    const counts = traced.map(({ callCounts }) => callCounts.get(threadId))
    for (const name of new Set(counts.flatMap((own) => [...(own?.keys() ?? [])]))) {
      const count = lowerQuartile(counts.map((own) => own?.get(name) ?? 0))
      if (count === 0) continue
      const own = (calls[thread] ??= {})
      own[name] = (own[name] ?? 0) + count
    }
  }
  return calls
}

/**
 * Mean of the middle half of the values. Timers of the broker, garbage collections and other
 * programs change a few bursts, which are left out.
 */
export function middleMean(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right)
  const cut = Math.floor(sorted.length * QUARTER)
  const middle = sorted.slice(cut, sorted.length - cut)
  const mean = sumOf(middle) / middle.length
  return Number(mean.toFixed(FRACTION_DIGITS))
}

/** Three of four values are not lower. Timers of the broker only add calls and objects. */
export function lowerQuartile(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right)
  return sorted[Math.floor(sorted.length * QUARTER)] ?? 0
}

/** Number of system calls of all threads: those of locks, which depend on timing, or all others. */
export function callsOf({ calls }: BurstCosts, isOfLocks = false): number {
  const all = Object.values(calls).flatMap((own) => Object.entries(own))
  return sumOf(all.map(([name, count]) => ((name === FUTEX) === isOfLocks ? count : 0)))
}
