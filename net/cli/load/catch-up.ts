import { performance, sleep } from '../../../engine/base/real-timers.ts'
import { LoadError } from './errors.ts'
import type { LoadTarget } from './load-target.ts'

const POLL_MS = 50
const STALL_MS = 120_000
/** Time for the last flush, after the queues are complete. */
export const TAIL_MS = 500

/**
 * Waits until the brokers have no more work with the messages that they acknowledged: until queues,
 * index and timer wheel are complete, and a little longer.
 * @throws {LoadError} `LOAD_STALLED`
 */
export async function waitUntilCaughtUp(
  targets: readonly Pick<LoadTarget, 'control'>[],
): Promise<void> {
  for (const { control } of targets) {
    if ((await whileFalling(() => control.backlog(), STALL_MS)) <= 0) continue
    throw new LoadError('LOAD_STALLED', `the queues of ${control.address} stay behind its log`)
  }
  await sleep(TAIL_MS)
}

/** Reads a number until it is 0 or less, or has had no new low for `stallMs`. Returns the last. */
export async function whileFalling(
  read: () => Promise<number> | number,
  stallMs: number,
  pollMs = POLL_MS,
): Promise<number> {
  for (let lowest = Number.POSITIVE_INFINITY, fellMs = 0; ; await sleep(pollMs)) {
    const rest = await read()
    if (rest < lowest) [lowest, fellMs] = [rest, performance.now()]
    if (rest <= 0 || performance.now() - fellMs >= stallMs) return rest
  }
}
