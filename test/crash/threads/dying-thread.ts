/**
 * Ends one thread of a broker, which loads this file with `--import` into all of its threads:
 *
 * - `AGENA_DYING_THREAD`: the thread, as flush, reput, housekeeping or pool
 * - `AGENA_DYING_TRIGGER`: path of a file. The thread ends when it exists.
 */
import { existsSync } from 'node:fs'
import process from 'node:process'
import { isMainThread, threadName } from 'node:worker_threads'

/** Exit code of the thread, which the broker logs. */
const EXIT_CODE = 7
const POLL_MS = 10

const dying = process.env['AGENA_DYING_THREAD']
const trigger = process.env['AGENA_DYING_TRIGGER'] ?? ''

function thisThread(): string {
  if (threadName?.startsWith('network')) return 'network'
  return threadName === 'WorkerThread' ? 'pool' : String(threadName).replace('-worker', '')
}

function endIfTriggered(): void {
  if (existsSync(trigger)) process.exit(EXIT_CODE)
}

if (!isMainThread && dying === thisThread()) {
  // Some threads never run timers, but they call `Atomics.wait`.
  const { wait } = Atomics
  Atomics.wait = ((...values: Parameters<typeof wait>) => {
    const result = wait(...values)
    endIfTriggered()
    return result
  }) as typeof wait
  setInterval(endIfTriggered, POLL_MS).unref()
}
