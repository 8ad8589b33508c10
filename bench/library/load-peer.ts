/** Measures appends to an empty log, or a scan of them. */
import { MessageSource } from '../../net/cli/load/mix/message-source.ts'
import { topicsOf } from '../../net/cli/load/mix/mix-options.ts'
import type { LogMessage } from '../../workers/index.ts'
import { openLibrary } from './log-libraries.ts'
import { IN_FLIGHT, measureRate, readTask, report, STEP_COUNT, WARM_UP_SHARE } from './peer.ts'

const BODY_BYTES = 256
const QUEUE_COUNT = 8

const task = readTask()
const { batch: batchCount = 1 } = task
const mix = { name: 'realistic', seed: 1, bodyBytes: BODY_BYTES, batchCount } as const
const source = new MessageSource(mix, topicsOf({ mix: mix.name }), QUEUE_COUNT)

function drawBatch(): LogMessage[] {
  const batch = source.nextBatch()
  return task.hasKeys === true ? batch : batch.map(({ body }) => ({ topic: 'log', body }))
}

/** The messages are created before the measurement, so each key is new. */
const steps = Array.from({ length: (1 + WARM_UP_SHARE) * STEP_COUNT }, () => {
  return Array.from({ length: IN_FLIGHT / batchCount }, drawBatch)
})
const log = await openLibrary(task)
let stepCount = 0

async function append(): Promise<number> {
  // Appends end in order, and a failure of any ends the process.
  let last: Promise<unknown> | undefined
  for (const batch of steps[stepCount]!) {
    last = batchCount === 1 ? log.append(batch[0]!) : log.appendBatch(batch)
  }
  await last
  stepCount += 1
  return IN_FLIGHT
}

const appends = await measureRate(append)
const scan = () => log.scan!().then(() => stepCount * IN_FLIGHT)
report(task.reads === true ? await measureRate(scan) : appends)
await log.close()
