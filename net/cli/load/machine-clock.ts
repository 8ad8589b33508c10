/**
 * The common clock of all processes on a machine (CLOCK_MONOTONIC), in milliseconds since the
 * machine started. `performance.now()` is the same clock, but counts from the start of its process.
 */
import { hrtime, performance } from '../../../engine/base/real-timers.ts'
import { NS_PER_MS } from '../../../engine/base/units.ts'

const TRY_COUNT = 100
const OFFSET_MS = offsetMs()

/** Converts a time of `performance.now()` to the machine's clock. */
export function toMachineMs(performanceMs: number): number {
  return performanceMs + OFFSET_MS
}

/** Converts a time of the machine's clock to one of `performance.now()`. */
export function fromMachineMs(machineMs: number): number {
  return machineMs - OFFSET_MS
}

/** The difference of the clocks: the least of many tries, since that one was not interrupted. */
function offsetMs(): number {
  let least = Number.POSITIVE_INFINITY
  for (let index = 0; index < TRY_COUNT; index++) {
    const ownMs = performance.now()
    const machineMs = Number(hrtime.bigint()) / NS_PER_MS
    least = Math.min(least, machineMs - ownMs)
  }
  return least
}
