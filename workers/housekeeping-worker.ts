/** Entry of a housekeeping thread. */
import { startHousekeeping } from './housekeeping-job.ts'
import type { HousekeepingSetup } from './messages.ts'
import { serveJobs } from './serve-jobs.ts'

serveJobs<HousekeepingSetup>((job) => startHousekeeping(job.setup, job.port))
