import { MessageChannel } from 'node:worker_threads'
import type { StoreError } from '../../engine/base/errors.ts'
import { processBudgets } from '../../engine/file/budgets.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { ToHousekeeping, ToReput, WorkerSetup } from '../threads/messages.ts'
import { type SharedState, StopStage } from '../threads/shared-state.ts'
import { StartGate } from '../threads/start-gate.ts'
import { WorkerHandle, type WorkerLaunch } from '../threads/worker-handle.ts'

/** Descriptors that an open store keeps: locks, marks, its newest files, and 4 for each thread. */
export const FIXED_DESCRIPTORS = { shared: 7, own: 19 } as const

/** Whatever flushes, builds and keeps house for a store. */
export type StoreJobs = Omit<StoreThreads, 'flushFailure'> & {
  /** For jobs that have no threads yet: these queues were written. */
  onWritten?(writtenOffset: number, queues: readonly object[]): void
  /** For the same: the program has got its store. */
  onOpened?(): void
  /** For the same: a caller waits for queues or index. */
  need?(): void
  /** For the same: only threads can create a segment, and the first write starts them. */
  readonly awaitsWrite?: boolean
}

/** The threads of a store, which start together and stop in order. */
export class StoreThreads {
  readonly #state: SharedState
  readonly #isShared: boolean
  #fixedCount: number
  readonly #launch: WorkerLaunch
  #setup: Omit<WorkerSetup, 'state'>
  #isUnreferenced = false
  #flush!: WorkerHandle
  #reput!: WorkerHandle
  #housekeeping!: WorkerHandle

  constructor(state: SharedState, setup: Omit<WorkerSetup, 'state'>, launch: WorkerLaunch) {
    this.#state = state
    this.#isShared = launch.threads === 'shared'
    this.#fixedCount = FIXED_DESCRIPTORS[launch.threads]
    this.#launch = launch
    this.#setup = setup
    this.#start()
    processBudgets.addFixed(this.#fixedCount)
  }

  #start(): void {
    const launch = this.#launch
    const base = { ...this.#setup, state: this.#state.buffer }
    const { port1: housekeeping, port2: fromReput } = new MessageChannel()
    this.#flush = new WorkerHandle({ name: 'flush-worker', setup: base, transferList: [] }, launch)
    this.#reput = new WorkerHandle(
      { name: 'reput-worker', setup: { ...base, housekeeping }, transferList: [housekeeping] },
      launch,
    )
    this.#housekeeping = new WorkerHandle(
      { name: 'housekeeping-worker', setup: { ...base, fromReput }, transferList: [fromReput] },
      launch,
    )
  }

  /** Resolves when all are running. If one fails to start, terminates the others and rejects. */
  async ready(): Promise<void> {
    try {
      await Promise.all([this.#flush.ready, this.#reput.ready, this.#housekeeping.ready])
    } catch (error) {
      await this.terminate()
      throw error
    }
  }

  /** Starts the threads again after {@link stop}, for a log that was cut. @throws as `ready` */
  async restart(log: Pick<WorkerSetup, 'endOffset' | 'redoFromOffset'>): Promise<void> {
    const built = { cutOffset: log.redoFromOffset, restartOffsets: new Map(), wasAborted: false }
    this.#setup = { ...this.#setup, ...log, ...built }
    this.#start()
    if (this.#isUnreferenced) this.unref()
    await this.ready()
  }

  /** Lets the process end while the threads are running. */
  unref(): void {
    this.#isUnreferenced = true
    for (const thread of [this.#flush, this.#reput, this.#housekeeping]) thread.unref()
  }

  /** Whether queues and index are still being built. */
  get isReputAlive(): boolean {
    return this.#reput.isAlive
  }

  /** Whether the log is still being flushed. */
  get isFlushAlive(): boolean {
    return this.#flush.isAlive
  }

  /** Why the flush thread has failed, if that was after its start. */
  get flushFailure(): StoreError | undefined {
    return this.#flush.failureAtWork
  }

  askHousekeeping(message: ToHousekeeping): void {
    this.#housekeeping.post(message)
  }

  askReput(message: ToReput): void {
    this.#reput.post(message)
    this.#state.wake('REPUT')
  }

  /** Sends new settings to all threads. */
  configure(config: StoreConfig): void {
    const message = { kind: 'settings', config } as const
    this.#setup = { ...this.#setup, config }
    this.askHousekeeping(message)
    this.askReput(message)
    this.#flush.post(message)
    this.#state.noteSettings()
  }

  /**
   * Stops in this order: queues and index are built to the end of the log, the log is flushed, and
   * then the files of queues and index are flushed and the checkpoint is written.
   */
  async stop(): Promise<void> {
    this.#reput.expectEnd()
    this.#state.stop(StopStage.REPUT)
    await this.#reput.ended
    this.#flush.expectEnd()
    this.#state.stop(StopStage.FLUSH)
    await this.#flush.ended
    this.#housekeeping.expectEnd()
    this.askHousekeeping({ kind: 'stop' })
    await this.#housekeeping.ended
  }

  async terminate(): Promise<void> {
    processBudgets.addFixed(-this.#fixedCount)
    this.#fixedCount = 0
    if (this.#isShared) {
      const { gate } = this.#setup
      // While they are held back, the event loop runs loops on the same words.
      if (gate === undefined || !new StartGate(gate).cancel()) this.#state.stop(StopStage.ABORT)
      this.askHousekeeping({ kind: 'stop' })
    }
    await Promise.all([
      this.#reput.terminate(),
      this.#flush.terminate(),
      this.#housekeeping.terminate(),
    ])
  }
}
