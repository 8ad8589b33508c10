/**
 * The loops of flush and reput are generators that yield instead of sleeping. So a loop can have a
 * thread of its own, or share one with the loops of other stores.
 */
import { setImmediate } from 'node:timers/promises'
import type { JobStart } from './messages.ts'
import { SharedState, StopStage, type TickWord } from './shared-state.ts'

/** The arguments of {@link SharedState.sleep}. */
export type Sleep = readonly [worker: TickWord, tick: number, timeoutMs: number]

/** Yields after each round: a sleep, or undefined when there is more to do. */
export type JobSteps = Generator<Sleep | undefined, void, undefined>

/** A loop reports its own failures. Any other error ends the thread, which its stores notice. */
export function runSteps(steps: JobSteps, { setup, isAlone }: JobStart): void {
  if (isAlone) runAlone(steps, setup.state)
  else void runShared(steps, setup.state)
}

/** Runs a loop that has this thread to itself. */
function runAlone(steps: JobSteps, buffer: SharedArrayBuffer): void {
  const state = new SharedState(buffer)
  for (const sleep of steps) if (sleep !== undefined) state.sleep(...sleep)
}

/** Runs a loop in turn with others. The thread cannot be terminated for it, so it ends itself. */
async function runShared(steps: JobSteps, buffer: SharedArrayBuffer): Promise<void> {
  const state = new SharedState(buffer)
  const isAborted = (): boolean => state.stopStage === StopStage.ABORT
  for (const sleep of steps) {
    const mayWait = sleep !== undefined && !isAborted()
    await ((mayWait ? state.sleepAsync(...sleep) : undefined) ?? setImmediate())
    if (isAborted()) return
  }
}
