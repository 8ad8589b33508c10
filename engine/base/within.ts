import { clearTimeout, setTimeout } from './real-timers.ts'

/** The result of a promise, or undefined if that takes longer. The work itself goes on. */
export function within<Result>(waitMs: number, work: Promise<Result>): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, waitMs, undefined)
    void work.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}
