/**
 * The loops of flush and reput are generators that yield instead of sleeping. So a loop can have a
 * thread of its own, share one with the loops of other stores, or run on the event loop.
 */
import { nextTurn } from '../../engine/base/real-timers.ts'
import type { JobStart } from './messages.ts'
import { SharedState, StopStage, type TickWord } from './shared-state.ts'
import { StartGate } from './start-gate.ts'

/** The arguments of {@link SharedState.sleep}. */
export type Sleep = readonly [worker: TickWord, tick: number, timeoutMs: number]

/**
 * Yields once when it is ready, and then after each round: a sleep, or undefined when there is more
 * to do. On the event loop it also yields work of Node's pool, and is resumed when that has ended.
 */
export type JobSteps = Generator<Sleep | Promise<void> | undefined, void, undefined>

/** A loop reports its own failures. Any other error ends the thread, which its stores notice. */
export function runSteps(loop: TickWord, steps: JobSteps, { setup, isAlone }: JobStart): void {
  const state = new SharedState(setup.state)
  steps.next()
  const run = async (): Promise<void> => {
    if (setup.gate !== undefined && !(await new StartGate(setup.gate).pass(loop))) steps.return()
    if (isAlone) runAlone(steps, state)
    // A shared thread cannot be terminated for one loop, so that ends itself.
    else await runInTurn(steps, state, () => state.stopStage === StopStage.ABORT)
  }
  void run()
}

/** Runs a loop that has this thread to itself. */
function runAlone(steps: JobSteps, state: SharedState): void {
  for (const sleep of steps as Iterable<Sleep | undefined>) {
    if (sleep !== undefined) state.sleep(...sleep)
  }
}

/**
 * Runs a loop without blocking the thread while it waits.
 * @param mustEnd asked before and after each wait. Wake the loop when its answer changes
 */
export async function runInTurn(
  steps: JobSteps,
  state: SharedState,
  mustEnd: () => boolean,
): Promise<void> {
  for (const wait of steps) {
    if (wait !== undefined && 'then' in wait) {
      // The loop has to see the result: the kernel reports a lost write only once.
      await wait
      continue
    }
    const mayWait = wait !== undefined && !mustEnd()
    await ((mayWait ? state.sleepAsync(...wait) : undefined) ?? nextTurn())
    if (mustEnd()) return
  }
}
