/** Entry of a flush thread. */
import { flushJob } from './flush-job.ts'
import { runSteps } from './job-steps.ts'
import type { WorkerSetup } from './messages.ts'
import { serveJobs } from './serve-jobs.ts'

serveJobs<WorkerSetup>((job) => runSteps('FLUSH', flushJob(job.setup, job.port), job))
