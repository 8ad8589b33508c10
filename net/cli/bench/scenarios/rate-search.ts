/**
 * The rates of a sweep lie on a fixed geometric grid, 7 % apart. Repeated steps therefore have
 * equal rates, as do the curves of two runs.
 */
import type { LatencySummary } from '../../load/latency-log.ts'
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
/** The steps that draw the curve, as shares of the closed-loop throughput. */
const CURVE_SHARES = [0.05, 0.15, 0.3, 0.45, 0.6, 0.75]
/** The bounds of the search. They are wide, since one stall can spoil that measurement. */
const SHARE_MIN = 1 / 64
const SHARE_MAX = 64
/** With a smaller part of the offered rate, the backlog is growing. */
const DELIVERED_SHARE_MIN = 0.95

/** Whether a load delivered the rate that it was offered. */
export function keptUp(step: Pick<Step, 'offeredPerSecond' | 'ratePerSecond'>): boolean {
  return step.ratePerSecond >= DELIVERED_SHARE_MIN * step.offeredPerSecond
}

export function isSustained(step: Step, p99LimitUs: number): boolean {
  return keptUp(step) && step.rejectedCount === 0 && step.latency.p99Us <= p99LimitUs
}

/**
 * Draws the latency curve with a few steps, then searches the highest sustained rate once in each
 * round. Yields these rates; 0 where even the lowest was not sustained.
 * @param ceiling the throughput of a closed loop
 */
export async function* searchRates(
  measure: (ratePerSecond: number) => Promise<Step>,
  { ceiling, p99LimitUs, rounds }: { ceiling: number; p99LimitUs: number; rounds: number },
): AsyncGenerator<number> {
  const levelAt = (share: number): number => levelOf(Math.max(1, share * ceiling))
  const bounds = { lowest: levelAt(SHARE_MIN), highest: levelAt(SHARE_MAX) }
  let start = levelAt(CURVE_SHARES[0]!)
  for (const level of CURVE_SHARES.map(levelAt)) {
    const step = await measure(rateOf(level))
    if (isSustained(step, p99LimitUs)) start = level
    else if (!keptUp(step)) break
  }
  const holds = async (level: number) => isSustained(await measure(rateOf(level)), p99LimitUs)
  for (let round = 0; round < rounds; round++) {
    const found = await highestLevel(holds, start, bounds)
    yield found < bounds.lowest ? 0 : rateOf(found)
    start = Math.max(found, bounds.lowest)
  }
}

/** Gallops from `start` until the outcome changes, then bisects. Below `lowest` if none holds. */
async function highestLevel(
  holds: (level: number) => Promise<boolean>,
  start: number,
  { lowest, highest }: { readonly lowest: number; readonly highest: number },
): Promise<number> {
  let held = lowest - 1
  let failed = highest + 1
  for (let level = start, stride = 2; failed - held > 1; stride *= 2) {
    if (await holds(level)) held = level
    else failed = level
    if (failed > highest) level = Math.min(held + stride, highest)
    else if (held < lowest) level = Math.max(failed - stride, lowest)
    else level = Math.floor((held + failed) / 2)
  }
  return held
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

/** The sustained steps at the highest rates of the rounds. */
export function bestSteps({ steps, ratesPerSecond, p99LimitUs }: Sweep): SweepStep[] {
  return steps.filter((step) => {
    return ratesPerSecond.includes(step.offeredPerSecond) && isSustained(step, p99LimitUs)
  })
}

function levelOf(ratePerSecond: number): number {
  return Math.round(LEVELS_PER_DOUBLING * Math.log2(ratePerSecond / RATE_AT_LEVEL_0))
}

function rateOf(level: number): number {
  return Number((RATE_AT_LEVEL_0 * 2 ** (level / LEVELS_PER_DOUBLING)).toPrecision(3))
}
