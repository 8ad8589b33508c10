/** Entry of a reput thread. */
import { runSteps } from '../threads/job-steps.ts'
import type { ReputSetup } from '../threads/messages.ts'
import { serveJobs } from '../threads/serve-jobs.ts'
import { reputJob } from './reput-job.ts'

serveJobs<ReputSetup>((job) => runSteps('REPUT', reputJob(job.setup, job.port), job))
