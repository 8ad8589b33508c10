/**
 * The loops of flush and reput are generators that yield instead of sleeping. So a loop can have a
 * thread of its own, or share one with the loops of other stores.
 */
import { setImmediate } from 'node:timers/promises'
import { SharedState, StopStage, type TickWord } from './shared-state.ts'

/** The arguments of {@link SharedState.sleep}. */
export type Sleep = readonly [worker: TickWord, tick: number, timeoutMs: number]

/** Yields after each round: a sleep, or undefined when there is more to do. */
export type JobSteps = Generator<Sleep | undefined, void, undefined>

/** Runs a loop that has this thread to itself. */
export function runAlone(steps: JobSteps, buffer: SharedArrayBuffer): void {
  const state = new SharedState(buffer)
  for (const sleep of steps) if (sleep !== undefined) state.sleep(...sleep)
}

/** Runs a loop in turn with others. The thread cannot be terminated for it, so it ends itself. */
export async function runShared(steps: JobSteps, buffer: SharedArrayBuffer): Promise<void> {
  const state = new SharedState(buffer)
  const isAborted = (): boolean => state.stopStage === StopStage.ABORT
  for (const sleep of steps) {
    const mayWait = sleep !== undefined && !isAborted()
    await ((mayWait ? state.sleepAsync(...sleep) : undefined) ?? setImmediate())
    if (isAborted()) return
  }
}
