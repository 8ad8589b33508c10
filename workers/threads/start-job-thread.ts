import type { Worker } from 'node:worker_threads'
import { startThread } from '../../engine/base/supervised-thread.ts'
import { processBudgets } from '../../engine/file/budgets.ts'
import { clearArena } from '../../engine/file/shared-region.ts'
import type { FromThread } from './messages.ts'
import { storeThreadOptions, threadScript } from './thread-script.ts'

/** Starts a thread that gets its jobs as messages. It does not keep the process alive. */
export function startJobThread(name: string): Worker {
  const arenas: SharedArrayBuffer[] = []
  let holdings: Int32Array | undefined
  const worker = startThread(threadScript(`jobs/${name}`), storeThreadOptions(name), () => {
    for (const arena of arenas) clearArena(arena)
    if (holdings !== undefined) processBudgets.writeOff(holdings)
  })
  worker.on('message', (message: FromThread) => {
    if (message.kind === 'arena') arenas.push(message.buffer)
    else if (message.kind === 'holdings') holdings = message.holdings
  })
  worker.unref()
  return worker
}
