/**
 * All timers and clocks of the product; a lint rule keeps others out. The fake timers of an
 * application's tests do not replace them. Sockets, disks and threads keep real time, so a clock
 * that stands still or jumps would stall requests or time them out. Fake timers also drop their
 * pending callbacks after a test, and state that outlives it would wait for these forever.
 */
import * as hooks from 'node:perf_hooks'
import * as timers from 'node:timers'

/** Returns the time in milliseconds since 1970. Tests inject one that they can set. */
export type Clock = () => number

/** Fakes of Jest and vitest may be installed before this module loads. They keep the original. */
function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const { clock } = owner[name] as { clock?: Record<string, Owner[Name]> }
  return clock?.[`_${name}`] ?? owner[name]
}

const REAL = {
  setTimeout: original(timers, 'setTimeout'),
  clearTimeout: original(timers, 'clearTimeout'),
  setInterval: original(timers, 'setInterval'),
  clearInterval: original(timers, 'clearInterval'),
  performance: hooks.performance,
  Date: original(globalThis, 'Date'),
}
let calendar = REAL.Date

export let { setTimeout, clearTimeout, setInterval, clearInterval, performance } = REAL
export const setImmediate = original(timers, 'setImmediate')
export const clearImmediate = original(timers, 'clearImmediate')
export const queueMicrotask = original(globalThis, 'queueMicrotask')
export const nextTick = original(process, 'nextTick')
export const hrtime = original(process, 'hrtime')
export const timeoutSignal = AbortSignal.timeout.bind(AbortSignal)
export const systemClock: Clock = () => calendar.now()

/** Lets the project's own tests control time. Without an argument, restores real time. */
export function replaceTimers(source = REAL): void {
  ;({ setTimeout, clearTimeout, setInterval, clearInterval, performance, Date: calendar } = source)
}

/** Resolves after the event loop has polled for I/O. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

/** The `setTimeout` of `node:timers/promises`, on these timers. */
export function sleep<T = void>(
  ms: number,
  value?: T,
  { signal, ref = true }: timers.TimerOptions = {},
): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      clearTimeout(timer)
      const error = new Error('The operation was aborted', { cause: signal?.reason })
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', abort)
      resolve(value as T)
    }, ms)
    if (!ref) timer.unref()
    if (signal?.aborted === true) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}
