import { constants, getPriority, setPriority } from 'node:os'
import process from 'node:process'

/**
 * A tenth of the CPU time of another thread. At the lowest priority it would be a seventieth, and
 * on a busy machine the thread would take seconds just to end, for which every stop has to wait.
 */
const NICENESS_STEP = 10

/**
 * Lets other threads go first while all cores are busy. Linux applies this to the calling thread
 * only, and without privileges it cannot be undone: so load the thread's code before.
 * @throws a system error
 */
export function lowerOwnPriority(): void {
  // Other systems would slow down the whole process.
  if (process.platform !== 'linux') return
  setPriority(Math.min(getPriority() + NICENESS_STEP, constants.priority.PRIORITY_LOW))
}
