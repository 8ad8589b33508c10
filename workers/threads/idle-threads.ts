/**
 * The threads of a closed store wait for the next one. Starting them is most of the cost of opening
 * a store, and a member of an elected group reopens its store at each demotion. Also, koffi never
 * frees its stack and heap when a thread ends, which leaks three mappings.
 */
import type { Worker } from 'node:worker_threads'
import { clearTimeout, setTimeout } from '../../engine/base/real-timers.ts'
import { isOfOtherRealm } from '../../engine/base/realms.ts'

/** A thread without a job ends after this time. */
const IDLE_MS = 60_000

/** Threads without a job, with the kind of job that they do. */
const idleThreads = new Map<Worker, { readonly name: string; readonly timer: NodeJS.Timeout }>()

/** An idle thread for this kind of job, or else a new one. */
export function takeThread(name: string, start: (name: string) => Worker): Worker {
  const [idle] = [...idleThreads].find(([, thread]) => thread.name === name) ?? []
  if (idle !== undefined) {
    forgetThread(idle)
    return idle
  }
  const worker = start(name)
  for (const event of ['error', 'exit']) worker.on(event, () => forgetThread(worker))
  return worker
}

/** Keeps a thread whose job has ended in order. It does not keep the process alive. */
export async function keepThread(name: string, worker: Worker): Promise<void> {
  // A thread that has ended has no id.
  if (worker.threadId < 0) return
  // Jest loads this module in a new realm for each test file, so no later file could take it.
  if (isOfOtherRealm(worker)) {
    await worker.terminate()
    return
  }
  const end = (): void => {
    forgetThread(worker)
    void worker.terminate()
  }
  worker.unref()
  idleThreads.set(worker, { name, timer: setTimeout(end, IDLE_MS).unref() })
}

function forgetThread(worker: Worker): void {
  clearTimeout(idleThreads.get(worker)?.timer)
  idleThreads.delete(worker)
}
