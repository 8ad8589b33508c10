/**
 * The rates of a sweep lie on a fixed geometric grid, 7 % apart. Repeated steps therefore have
 * equal rates, as do the curves of two runs.
 */
import type { LatencySummary } from '../../load/latency-log.ts'
import { formatValue } from '../page/chart.ts'
import type { Sweep, SweepStep } from '../results.ts'
import { medianOf } from '../statistics.ts'

/** The steps of a sweep at one rate, with the medians of their figures. */
export interface CurvePoint extends Pick<LatencySummary, 'p50Us' | 'p99Us' | 'p999Us'> {
  readonly offeredPerSecond: number
  readonly ratePerSecond: number
}

/** The figures of a step that decide the search. */
export type Step = Pick<
  SweepStep,
  'offeredPerSecond' | 'ratePerSecond' | 'latency' | 'rejectedCount'
>

const LEVELS_PER_DOUBLING = 10
const RATE_AT_LEVEL_0 = 1000
/** The first steps of a round, which draw the curve, as shares of the closed-loop throughput. */
const LADDER_SHARES = [0.05, 0.15, 0.3, 0.5, 0.75]
/** The bounds of the search. They are wide, since one stall can spoil that measurement. */
const SHARE_MIN = 1 / 64
const SHARE_MAX = 64
/** With a smaller part of the offered rate, the backlog is growing. */
const DELIVERED_SHARE_MIN = 0.95
/** Write-back and segment rolls cause stalls that a shorter step can miss. */
const SUSTAINED_MS = 30_000

/** Whether a load delivered the rate that it was offered. */
export function keptUp(step: Pick<Step, 'offeredPerSecond' | 'ratePerSecond'>): boolean {
  return step.ratePerSecond >= DELIVERED_SHARE_MIN * step.offeredPerSecond
}

export function hasHeld(step: Step, p99LimitUs: number): boolean {
  return keptUp(step) && step.rejectedCount === 0 && step.latency.p99Us <= p99LimitUs
}

/** What the highest rate of a sweep may be called. */
export function claimOf({ stepMs = 0 }: Sweep): string {
  if (stepMs === 0) return 'in short steps'
  const time = formatValue('seconds', stepMs / 1000)
  return stepMs >= SUSTAINED_MS ? `sustained for ${time}` : `in steps of ${time}`
}

/**
 * Each round climbs until a step fails, and then bisects below that step. So its result has held,
 * and so has every lower step. Yields these rates; 0 where even the lowest did not hold.
 * @param ceiling the throughput of a closed loop
 */
export async function* searchRates(
  measure: (ratePerSecond: number) => Promise<Step>,
  { ceiling, p99LimitUs, rounds }: { ceiling: number; p99LimitUs: number; rounds: number },
): AsyncGenerator<number> {
  const levelAt = (share: number): number => levelOf(Math.max(1, share * ceiling))
  const [lowest, highest] = [levelAt(SHARE_MIN), levelAt(SHARE_MAX)]
  for (let round = 0; round < rounds; round++) {
    const ladder = [...new Set(LADDER_SHARES.map(levelAt))]
    let held = lowest - 1
    let failed = highest + 1
    for (let stride = 1; failed - held > 1;) {
      if (ladder.length === 0) stride *= 2
      const climbed = ladder.shift() ?? Math.min(held + stride, highest)
      const level = failed > highest ? climbed : Math.floor((held + failed) / 2)
      if (hasHeld(await measure(rateOf(level)), p99LimitUs)) held = level
      else failed = level
    }
    yield held < lowest ? 0 : rateOf(held)
  }
}

/** One point for each rate that was offered, in ascending order. */
export function curveOf(steps: readonly Step[]): CurvePoint[] {
  const rates = [...new Set(steps.map(({ offeredPerSecond }) => offeredPerSecond))]
  return rates
    .sort((left, right) => left - right)
    .map((offeredPerSecond) => {
      const own = steps.filter((step) => step.offeredPerSecond === offeredPerSecond)
      const median = (read: (step: Step) => number): number => medianOf(own.map(read))
      return {
        offeredPerSecond,
        ratePerSecond: median((step) => step.ratePerSecond),
        p50Us: median((step) => step.latency.p50Us),
        p99Us: median((step) => step.latency.p99Us),
        p999Us: median((step) => step.latency.p999Us),
      }
    })
}

function levelOf(ratePerSecond: number): number {
  return Math.round(LEVELS_PER_DOUBLING * Math.log2(ratePerSecond / RATE_AT_LEVEL_0))
}

function rateOf(level: number): number {
  return Number((RATE_AT_LEVEL_0 * 2 ** (level / LEVELS_PER_DOUBLING)).toPrecision(3))
}
