import { clearTimeout, setTimeout } from './real-timers.ts'

/**
 * The result of a promise, or undefined if that takes longer. The work itself goes on.
 * Rejects if the work does so in time: pass `Promise.allSettled(…)` to wait for any outcome.
 * @param waitMs may be negative, as the time left until a deadline that has passed
 */
export async function within<Result>(
  waitMs: number,
  work: Promise<Result>,
): Promise<Result | undefined> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(resolve, Math.max(0, waitMs), undefined)
  })
  try {
    return await Promise.race([work, late])
  } finally {
    clearTimeout(timer)
  }
}
