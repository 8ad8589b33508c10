/** Lets the threads of a store wait for the end of a short fault of the disk or the system. */
import type { MessagePort } from 'node:worker_threads'
import { describeError, systemErrorCode } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { isError } from '../../engine/base/realms.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { realPath } from '../../engine/file/real-path.ts'
import { repeatCalls } from '../../engine/file/repeat-calls.ts'
import type { FromWorker } from '../threads/messages.ts'
import { type SharedState, StopStage } from '../threads/shared-state.ts'

const MAY_PASS = new Set(['EIO', 'ENOMEM', 'EAGAIN', 'ETIMEDOUT'])
const PAUSE_MS = 100
/** Failures that are further apart belong to different faults. */
const QUIET_MS = 2000
/** Readers wait meanwhile, so a longer fault has to become an error. */
const FAULT_MS_MAX = 10_000
const FAULT_MS_MAX_AT_STOP = 500

const ONCE_ONLY: readonly string[] = ['close', 'sync'] satisfies (keyof FileSystem)[]

/**
 * A file system that repeats calls for some seconds after an error that may pass, and warns of
 * that. A sync is never repeated: when it fails, data is already lost.
 * @param isOnEventLoop waits only at a stop. Before, a thread can repeat the work
 */
export function outlastFaults(
  files: FileSystem,
  state: SharedState,
  port: MessagePort,
  isOnEventLoop = false,
): FileSystem {
  const never = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  let [firstMs, lastMs] = [-Infinity, -Infinity]
  // Otherwise `realPath` would ask the kernel directly.
  const whole = { ...files, realPath: (path: string) => realPath(files, path) }
  const calls = Object.keys(whole).filter((call) => !ONCE_ONLY.includes(call))
  return repeatCalls(whole, calls as (keyof FileSystem)[], (error) => {
    const isStopping = state.stopStage >= StopStage.REPUT
    if (!mayPass(error) || (isOnEventLoop && !isStopping)) return false
    const nowMs = performance.now()
    if (nowMs - lastMs > QUIET_MS) {
      firstMs = nowMs
      const message = `${describeError(error)}; trying again`
      port.postMessage({ kind: 'warning', message } satisfies FromWorker)
    }
    lastMs = nowMs
    const limitMs = isStopping ? FAULT_MS_MAX_AT_STOP : FAULT_MS_MAX
    if (nowMs - firstMs > limitMs) return false
    Atomics.wait(never, 0, 0, PAUSE_MS)
    return true
  })
}

/** Whether an error reports a lost write. The kernel does that only once. */
export function isFailedSync(error: unknown): boolean {
  return isError(error) && 'syscall' in error && String(error.syscall).includes('sync')
}

function mayPass(error: unknown): boolean {
  return !isFailedSync(error) && MAY_PASS.has(systemErrorCode(error) ?? '')
}
