/** Entry of a store's housekeeping thread. */
import { parentPort, workerData } from 'node:worker_threads'
import { startHousekeeping } from './housekeeping-job.ts'

startHousekeeping(workerData, parentPort!)
