import { StoreError } from '../../engine/base/errors.ts'
import { toError } from '../../engine/base/realms.ts'
import type { JobLaunch, Report } from './messages.ts'
import { ReusedJob } from './reused-job.ts'
import { SharedJob } from './shared-job.ts'

export type ThreadUse = 'own' | 'shared'

export interface WorkerLaunch {
  /** Other stores use a `shared` thread at the same time, and an `own` one only afterwards. */
  readonly threads: ThreadUse
  readonly onMessage: (message: Report) => void
  /** The thread ended unexpectedly. */
  readonly onDeath: (cause: StoreError) => void
}

/** A worker thread. It reports when it is ready, and an unexpected end is noticed. */
export class WorkerHandle {
  /** Undefined if it had no room to start. */
  readonly #worker: ReusedJob | SharedJob | undefined
  readonly #name: string
  readonly #ready: PromiseWithResolvers<void> = Promise.withResolvers()
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers()
  #isExpectedToEnd = false
  #hasFailed = false
  #isStarted = false
  #failureAtWork: StoreError | undefined

  constructor(job: JobLaunch, launch: WorkerLaunch) {
    this.#name = job.name
    // When the thread is terminated early, there may be no other handler for this promise.
    this.#ready.promise.catch(() => undefined)
    try {
      this.#worker = launch.threads === 'shared' ? new SharedJob(job) : new ReusedJob(job)
    } catch (error) {
      // Like any failed start, so that the owner ends the threads that it has started before.
      this.#hasFailed = true
      this.#ready.reject(toError(error))
      this.#ended.resolve()
      return
    }
    this.#worker.on('message', (message: Report) => this.#receive(message, launch))
    this.#worker.on('error', (error: unknown) => this.#die(launch, 'by an error', error))
    this.#worker.on('exit', (exitCode: number) => {
      if (!this.#isExpectedToEnd) this.#die(launch, `with code ${exitCode}`)
      this.#ended.resolve()
    })
  }

  /** Resolves when the thread is running; rejects when it ends before that. */
  get ready(): Promise<void> {
    return this.#ready.promise
  }

  /** Resolves when the thread has ended. */
  get ended(): Promise<void> {
    return this.#ended.promise
  }

  /** False once it has failed. */
  get isAlive(): boolean {
    return !this.#hasFailed
  }

  /** Why it has failed, if that was after its start. */
  get failureAtWork(): StoreError | undefined {
    return this.#failureAtWork
  }

  post(message: object): void {
    this.#worker?.postMessage(message)
  }

  /** Lets the process end while the thread is running. */
  unref(): void {
    this.#worker?.unref()
  }

  /** Call this before the thread ends by itself. */
  expectEnd(): void {
    this.#isExpectedToEnd = true
  }

  /** Lets the job finish its setup first. */
  async terminate(): Promise<void> {
    this.#isExpectedToEnd = true
    await Promise.race([Promise.allSettled([this.#ready.promise]), this.#ended.promise])
    await this.#worker?.terminate()
  }

  #receive(message: Report, launch: WorkerLaunch): void {
    if (message.kind === 'ready') {
      this.#isStarted = true
      this.#ready.resolve()
    } else if (message.kind === 'failed') {
      this.#fail(launch, new StoreError(message.code, message.message))
    } else launch.onMessage(message)
  }

  #die(launch: WorkerLaunch, how: string, cause?: unknown): void {
    const message = `the ${this.#name} thread ended unexpectedly, ${how}`
    this.#fail(launch, new StoreError('STORE_WORKER_FAILED', message, { cause }))
  }

  /** Only the first failure counts: a thread that reports one then ends. */
  #fail(launch: WorkerLaunch, error: StoreError): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    if (this.#isStarted) this.#failureAtWork = error
    this.#ready.reject(error)
    launch.onDeath(error)
  }
}
