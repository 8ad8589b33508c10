/** The inside of a thread that does one kind of job for stores: reused-job.ts, shared-job.ts. */
import { parentPort } from 'node:worker_threads'
import { processBudgets } from '../../engine/file/budgets.ts'
import { handArenasTo } from '../../engine/file/shared-region.ts'
import type { FromThread, JobStart, WorkerSetup } from './messages.ts'

/** @param start begins a job, which closes its port when it ends */
export function serveJobs<Setup extends WorkerSetup>(start: (job: JobStart<Setup>) => void): void {
  const post = (message: FromThread): void => parentPort?.postMessage(message)
  post({ kind: 'holdings', holdings: processBudgets.holdings })
  handArenasTo((buffer) => post({ kind: 'arena', buffer }))
  parentPort?.on('message', (job: JobStart<Setup>) => {
    if (job.isAlone) job.port.once('close', () => post({ kind: 'idle' }))
    start(job)
  })
}
