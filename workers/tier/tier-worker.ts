/** Entry of the two threads of a tier: one uploads, and one reads history. */
import { parentPort, workerData } from 'node:worker_threads'
import { describeError, StoreError } from '../../engine/base/errors.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { HistoryIndex } from './history-index.ts'
import { openObjects } from './objects/open-objects.ts'
import type { TierCall, TierJob, TierResponse } from './tier-thread.ts'
import { Uploader } from './uploader.ts'

const job: TierJob = workerData
const files = job.kind === 'upload' ? nodeFileSystem() : undefined
let service: Uploader | HistoryIndex | undefined

function openService(): Uploader | HistoryIndex {
  const objects = openObjects(job.config)
  if (job.kind === 'read') return new HistoryIndex(objects, job.history)
  return new Uploader(objects, files!, job)
}

async function respond({ id, name, values }: TierCall): Promise<TierResponse> {
  try {
    service ??= openService()
    return { id, result: await Reflect.apply(Reflect.get(service, name), service, values) }
  } catch (error) {
    const code = error instanceof StoreError ? error.code : 'STORE_IO_FAILED'
    return { id, failure: { code, message: describeError(error) } }
  }
}

parentPort?.on('message', (call: TierCall) => {
  void respond(call).then((response) => parentPort?.postMessage(response))
})
parentPort?.postMessage({ id: 0 } satisfies TierResponse)
