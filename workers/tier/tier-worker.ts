/** Entry of the two threads of a tier: one uploads, and one reads history. */
import { parentPort } from 'node:worker_threads'
import { StoreError } from '../../engine/base/errors.ts'
import { type CallMessage, RemoteCalls } from '../../engine/base/remote-calls.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { HistoryIndex } from './history-index.ts'
import type { ObjectStore } from './object-store.ts'
import { openObjects } from './objects/open-objects.ts'
import type { TierCall, TierCalls, TierJob } from './tier-thread.ts'
import { Uploader } from './uploader.ts'

/** After this time, the round fails and says so. The next one goes on where it has failed. */
const UPLOAD_RETRY_MS = 2_000

let open: { readonly objects: ObjectStore; readonly service: Uploader | HistoryIndex } | undefined

function openService(job: TierJob): NonNullable<typeof open> {
  const objects = openObjects(job.config, job.kind === 'upload' ? { retryMs: UPLOAD_RETRY_MS } : {})
  if (job.kind === 'read') return { objects, service: new HistoryIndex(objects, job.history) }
  return { objects, service: new Uploader(objects, nodeFileSystem(), job) }
}

async function close(): Promise<void> {
  open?.objects.close()
  if (open?.service instanceof Uploader) open.service.stop()
  open = undefined
}

function invoke({ job, config, name, values }: TierCall): Promise<unknown> {
  open ??= openService(job!)
  const { objects, service } = open
  if (config !== undefined) {
    if (service instanceof Uploader) service.configure(config)
    objects.renew(config)
  }
  return Reflect.apply(Reflect.get(service, name), service, values)
}

const calls = new RemoteCalls({
  send: (message) => parentPort?.postMessage(message),
  errorClass: StoreError,
  otherCode: 'STORE_IO_FAILED',
})
calls.offer({ invoke, close } satisfies TierCalls)
parentPort?.on('message', (message: CallMessage) => calls.receive(message))
