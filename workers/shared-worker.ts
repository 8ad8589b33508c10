/** Entry of a thread that does one kind of job for several stores: shared-job.ts, reused-job.ts. */
import { parentPort } from 'node:worker_threads'
import { handArenasTo } from '../engine/file/shared-region.ts'
import { flushJob } from './flush-job.ts'
import { startHousekeeping } from './housekeeping-job.ts'
import { runAlone, runShared } from './job-steps.ts'
import type { JobStart } from './messages.ts'
import { reputJob } from './reput-job.ts'

handArenasTo((buffer) => parentPort?.postMessage(buffer))
parentPort?.on('message', ({ name, setup, port, isAlone }: JobStart) => {
  if (name === 'housekeeping-worker') startHousekeeping(setup, port)
  else {
    const steps = name === 'flush-worker' ? flushJob(setup, port) : reputJob(setup, port)
    // A loop reports its own failures. Any other error ends the thread, which all stores notice.
    if (isAlone === true) runAlone(steps, setup.state)
    else void runShared(steps, setup.state)
  }
})
