/** Entry of a flush thread. */

import { runSteps } from '../threads/job-steps.ts'
import type { WorkerSetup } from '../threads/messages.ts'
import { serveJobs } from '../threads/serve-jobs.ts'
import { flushJob } from './flush-job.ts'

serveJobs<WorkerSetup>((job) => runSteps('FLUSH', flushJob(job.setup, job.port), job))
