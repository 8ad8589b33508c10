/** Entry of a store's flush thread. */
import { parentPort, workerData } from 'node:worker_threads'
import { flushJob } from './flush-job.ts'
import { runAlone } from './job-steps.ts'

runAlone(flushJob(workerData, parentPort!), workerData.state)
