/** Delivery times that no stall of the machine reaches before the test skips to them. */
import type { TestClock } from './test-clock.ts'

/** Longer than any preparation, and shorter than the idle time of a connection. */
export const AHEAD_MS = 60_000
/** This much real time remains, in which a message that comes early would show. */
const REMAINING_MS = 200

/** Skips to shortly before `dueMs`. No request may be in progress. */
export function approach(clock: TestClock, dueMs: number): Promise<void> {
  return clock.skip(Math.max(0, dueMs - REMAINING_MS - Date.now()))
}
