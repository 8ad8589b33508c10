/** Entry of a housekeeping thread. */

import type { HousekeepingSetup } from '../threads/messages.ts'
import { serveJobs } from '../threads/serve-jobs.ts'
import { startHousekeeping } from './housekeeping-job.ts'

serveJobs<HousekeepingSetup>((job) => startHousekeeping(job.setup, job.port))
