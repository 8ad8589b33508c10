/**
 * The share of each turn of the event loop in which all consumers of the process decode and deliver
 * messages, and producers send one-way. Promises alone never yield: a backlog would hold up timers,
 * sockets and signals.
 */
import { performance, setImmediate } from '../../../engine/base/real-timers.ts'

const SLICE_MS = 5

/** Undefined until the slice of this turn begins. */
let endMs: number | undefined
const waiters: (() => void)[] = []
let sharedWait: Promise<void> | undefined

/** Whether more work may begin in this turn. */
export function hasTime(nowMs = performance.now()): boolean {
  if (endMs === undefined) {
    endMs = nowMs + SLICE_MS
    setImmediate(() => {
      endMs = undefined
    })
  }
  return nowMs < endMs
}

/** The same for a response that was just read. It may use a second slice, because its records are
 *  checked faster while they are in the CPU's cache. */
export function hasTimeToDecode(): boolean {
  const nowMs = performance.now()
  return hasTime(nowMs) || hasTime(nowMs - SLICE_MS)
}

/** Resolves when a slice has time left, for the caller that has waited longest first. */
export function nextSlice(): Promise<void> {
  setImmediate(wakeOne)
  return new Promise((resolve) => waiters.push(resolve))
}

/** Undefined while this slice has time. All callers together take one place among the waiters. */
export function yieldIfDue(): Promise<void> | undefined {
  if (hasTime()) return undefined
  sharedWait ??= nextSlice().finally(() => {
    sharedWait = undefined
  })
  return sharedWait
}

/** Node runs promises between two immediates, so the next waiter sees what this one has used. */
function wakeOne(): void {
  if (hasTime()) waiters.shift()?.()
  else setImmediate(wakeOne)
}
