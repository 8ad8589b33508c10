/** Calls the methods of an object in `tier-worker.ts`. A call starts the thread if need be. */
import { Worker } from 'node:worker_threads'
import { type Deferred, deferred } from '../../engine/base/deferred.ts'
import { StoreError, type StoreErrorCode } from '../../engine/base/errors.ts'
import type { History } from '../../engine/tier/manifest.ts'
import { storeThreadOptions, threadScript } from '../threads/thread-script.ts'
import type { TierAccess } from './object-store.ts'
import type { TierSetup } from './tier-setup.ts'

export type TierJob =
  | ({ readonly kind: 'upload' } & TierSetup)
  | { readonly kind: 'read'; readonly config: TierAccess; readonly history: History }

export interface TierCall {
  readonly id: number
  readonly name: string
  readonly values: readonly unknown[]
}

/** The id 0 says that the thread has loaded. */
export interface TierResponse {
  readonly id: number
  readonly result?: unknown
  readonly failure?: { readonly code: StoreErrorCode; readonly message: string }
}

export type ValuesOf<Method> = Method extends (...values: infer Values) => unknown ? Values : never
export type ResultOf<Method> = Method extends (...values: never) => infer One ? Awaited<One> : never

export class TierThread<Service> {
  readonly #job: () => TierJob
  readonly #calls = new Map<number, Deferred<unknown>>()
  #lastId = 0
  #running: { readonly worker: Worker; readonly loaded: Promise<void> } | undefined
  #isClosed = false

  constructor(job: () => TierJob) {
    this.#job = job
  }

  /** The process keeps running during a call. @throws {StoreError} */
  async call<Name extends keyof Service & string>(
    name: Name,
    ...values: ValuesOf<Service[Name]>
  ): Promise<ResultOf<Service[Name]>> {
    if (this.#isClosed) throw closed()
    const worker = this.#running?.worker ?? this.#start()
    const call = deferred<unknown>()
    this.#lastId += 1
    worker.postMessage({ id: this.#lastId, name, values } satisfies TierCall)
    worker.ref()
    this.#calls.set(this.#lastId, call)
    return call.promise as Promise<ResultOf<Service[Name]>>
  }

  /** Rejects the calls in progress. */
  async close(): Promise<void> {
    const running = this.#running
    this.#isClosed = true
    // Terminating a thread that loads a native module would abort the process.
    await running?.loaded
    await running?.worker.terminate()
  }

  #start(): Worker {
    const job = this.#job()
    const options = { ...storeThreadOptions(`tier-${job.kind}`), workerData: job }
    const worker = new Worker(threadScript('tier/tier-worker'), options)
    const loaded = deferred<void>()
    let cause: unknown
    worker.on('message', ({ id, result, failure }: TierResponse) => {
      const call = this.#calls.get(id)
      this.#calls.delete(id)
      if (this.#calls.size === 0 && !this.#isClosed) worker.unref()
      if (call === undefined) loaded.resolve()
      else if (failure === undefined) call.resolve(result)
      else call.reject(new StoreError(failure.code, failure.message))
    })
    worker.on('error', (error) => {
      cause = error
    })
    worker.on('exit', () => {
      const died = new StoreError('STORE_IO_FAILED', 'a thread of the tier has ended', { cause })
      this.#running = undefined
      loaded.resolve()
      for (const call of this.#calls.values()) call.reject(this.#isClosed ? closed() : died)
      this.#calls.clear()
    })
    this.#running = { worker, loaded: loaded.promise }
    return worker
  }
}

function closed(): StoreError {
  return new StoreError('STORE_CLOSED', 'the store is closed')
}
