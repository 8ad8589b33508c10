/** Entry of a reput thread. */
import { runSteps } from './job-steps.ts'
import type { ReputSetup } from './messages.ts'
import { reputJob } from './reput-job.ts'
import { serveJobs } from './serve-jobs.ts'

serveJobs<ReputSetup>((job) => runSteps('REPUT', reputJob(job.setup, job.port), job))
