/** Calls the methods of an object in `tier-worker.ts`. A call starts the thread if need be. */
import type { Worker } from 'node:worker_threads'
import { StoreError } from '../../engine/base/errors.ts'
import { type CallMessage, RemoteCalls } from '../../engine/base/remote-calls.ts'
import { startThread } from '../../engine/base/supervised-thread.ts'
import { within } from '../../engine/base/within.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { History } from '../../engine/tier/manifest.ts'
import { keepThread, takeThread } from '../threads/idle-threads.ts'
import { storeThreadOptions, threadScript } from '../threads/thread-script.ts'
import type { TierSetup } from './tier-setup.ts'

/** Calls that have lost their objects end at once, unless they wait for something else. */
const SETTLE_MS = 100

export type TierJob =
  | ({ readonly kind: 'upload' } & TierSetup)
  | { readonly kind: 'read'; readonly config: StoreConfig; readonly history: History }

export interface TierCall {
  /** For the thread to begin with, unless it has one. */
  readonly job?: TierJob | undefined
  /** The store's settings, if they have changed since the last call. */
  readonly config?: StoreConfig | undefined
  /** A method of the service. */
  readonly name: string
  readonly values: readonly unknown[]
}

/** What `tier-worker.ts` offers. */
export interface TierCalls {
  invoke(call: TierCall): Promise<unknown>
  close(): Promise<void>
}

export type ValuesOf<Method> = Method extends (...values: infer Values) => unknown ? Values : never
export type ResultOf<Method> = Method extends (...values: never) => infer One ? Awaited<One> : never

interface Running {
  readonly worker: Worker
  readonly name: string
  readonly calls: RemoteCalls<TierCalls>
  /** Ends this store's use of the thread. */
  readonly detach: () => void
  /** Whether the service is known to exist there. */
  isOpen: boolean
  config: StoreConfig
}

export class TierThread<Service> {
  readonly #job: () => TierJob
  #running: Running | undefined
  #closing: Promise<void> | undefined

  constructor(job: () => TierJob) {
    this.#job = job
  }

  /** The process keeps running during a call. @throws {StoreError} */
  async call<Name extends keyof Service & string>(
    name: Name,
    ...values: ValuesOf<Service[Name]>
  ): Promise<ResultOf<Service[Name]>> {
    if (this.#closing !== undefined) throw closed()
    const running = this.#running ?? this.#start()
    const current = this.#job()
    const job = running.isOpen ? undefined : current
    const { config } = current
    const isChanged = running.config !== config
    running.config = config
    const call = { job, config: isChanged ? config : undefined, name, values }
    try {
      return (await running.calls.remote.invoke(call)) as ResultOf<Service[Name]>
    } catch (error) {
      throw this.#closing === undefined ? error : closed()
    }
  }

  /** Rejects the calls in progress. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    const running = this.#running
    if (running === undefined) return
    await Promise.allSettled([running.calls.remote.close()])
    if ((await within(SETTLE_MS, running.calls.settled())) === undefined) {
      await running.worker.terminate()
    } else {
      running.detach()
      await keepThread(running.name, running.worker)
    }
  }

  #start(): Running {
    const { kind, config } = this.#job()
    const name = `tier-${kind}`
    const worker = takeThread(name, startTierThread)
    const send = (message: CallMessage): void => {
      worker.postMessage(message)
      worker.ref()
    }
    const calls = new RemoteCalls<TierCalls>({
      send,
      errorClass: StoreError,
      otherCode: 'STORE_IO_FAILED',
    })
    let cause: unknown
    const onError = (error: Error): void => {
      cause = error
    }
    const onMessage = (message: CallMessage): void => {
      calls.receive(message)
      if (calls.isIdle) worker.unref()
      running.isOpen ||= message.kind === 'result'
    }
    const onExit = (): void => {
      running.detach()
      calls.end(new StoreError('STORE_IO_FAILED', 'a thread of the tier has ended', { cause }))
    }
    const detach = (): void => {
      worker.off('message', onMessage).off('error', onError).off('exit', onExit)
      this.#running = undefined
    }
    const running: Running = { worker, name, calls, detach, isOpen: false, config }
    worker.on('message', onMessage).on('error', onError).on('exit', onExit)
    this.#running = running
    return running
  }
}

function startTierThread(name: string): Worker {
  return startThread(threadScript('tier/tier-worker'), storeThreadOptions(name))
}

function closed(): StoreError {
  return new StoreError('STORE_CLOSED', 'the store is closed')
}
