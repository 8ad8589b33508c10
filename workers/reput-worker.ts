/** Entry of a store's reput thread. */
import { parentPort, workerData } from 'node:worker_threads'
import { handArenasTo } from '../engine/file/shared-region.ts'
import { runAlone } from './job-steps.ts'
import { reputJob } from './reput-job.ts'

handArenasTo((buffer) => parentPort?.postMessage({ kind: 'arena', buffer }))
runAlone(reputJob(workerData, parentPort!), workerData.state)
