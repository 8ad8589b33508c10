/** What Linux's scheduler tells of the threads of this process. The results only guide speed. */
import { readFileSync, readlinkSync } from 'node:fs'
import { basename } from 'node:path'

/** The kernel's id of the calling thread; 0 where `/proc` is missing or hidden. */
export function ownThreadId(): number {
  try {
    return Number(basename(readlinkSync('/proc/thread-self')))
  } catch {
    // No thread has this id, so it never counts as runnable.
    return 0
  }
}

/** Whether a thread is known to run, or to wait for nothing but a core. */
export function isRunnable(threadId: number): boolean {
  try {
    return /^State:\s+R/m.test(readFileSync(`/proc/self/task/${threadId}/status`, 'latin1'))
  } catch {
    // The thread has ended, or there is no such file or no descriptor for it.
    return false
  }
}
