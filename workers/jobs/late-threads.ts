/**
 * Starts the threads of a library's store when it needs them. A thread takes longer to start than a
 * store to open, so until then its jobs run on the event loop (`local-jobs.ts`). That creates no
 * large files, so a store with those needs the threads from its first write on. It also starts them
 * when it stays open: later, its program may have lost the files or the rights that they need.
 *
 *   local ──need──▶ threads load, held at a gate ──ready──▶ local jobs end ──▶ gate opens
 *     ▲                         │ fails
 *     └─────────────────────────┘ building counts as paused until the next attempt
 */
import { describeError, StoreError } from '../../engine/base/errors.ts'
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../engine/base/units.ts'
import { processBudgets } from '../../engine/file/budgets.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { Chore, Reason, Report, ToReput, WorkerSetup } from '../threads/messages.ts'
import { hasSharedThreads } from '../threads/shared-job.ts'
import type { SharedState } from '../threads/shared-state.ts'
import { StartGate } from '../threads/start-gate.ts'
import type { WorkerLaunch } from '../threads/worker-handle.ts'
import { LocalJobs } from './local-jobs.ts'
import { FIXED_DESCRIPTORS, type StoreJobs, StoreThreads } from './store-threads.ts'

/** The most that a stop builds on the event loop. */
const LOCAL_BYTES_MAX = 64 * KIB
const LOCAL_QUEUES_MAX = 16
/** The largest next segment that a start creates on the event loop. */
const LOCAL_SEGMENT_BYTES_MAX = 8 * MIB
const RETRY_MS = 2000
/** A store with large files is without threads for at most this long. */
const BRIEF_MS = 100

type Setup = Omit<WorkerSetup, 'state'>

/** Starts the jobs of a store: in threads, unless it may never need any. */
export function startJobs(state: SharedState, setup: Setup, launch: WorkerLaunch): StoreJobs {
  const isShared = launch.threads === 'shared'
  const isLight =
    // A broker has no readers, and its first send must not wait for a thread.
    (hasLargeFiles(setup) ? setup.hasReaders === true : isShared) &&
    !(isShared && hasSharedThreads()) &&
    !setup.wasAborted &&
    setup.redoFromOffset === setup.endOffset
  return isLight ? new LateThreads(state, setup, launch) : new StoreThreads(state, setup, launch)
}

function hasLargeFiles({ segmentBytes }: Setup): boolean {
  return segmentBytes > LOCAL_SEGMENT_BYTES_MAX
}

class LateThreads implements StoreJobs {
  readonly #state: SharedState
  readonly #launch: WorkerLaunch
  readonly #openedMs = performance.timeOrigin + performance.now()
  #setup: Setup
  /** Exactly one of these two has the jobs. */
  #local: LocalJobs | undefined
  #threads: StoreThreads | undefined
  /** Requests that the threads get when they start. */
  #chores: Chore[] = []
  readonly #forReput: ToReput[] = []
  readonly #writtenQueues = new Set<object>()
  #attempt: Promise<void> | undefined
  /** Set while the last attempt has failed. */
  #retry: NodeJS.Timeout | undefined
  #brief: NodeJS.Timeout | undefined
  /** That of the attempt in progress. */
  #gate: StartGate | undefined
  #mayPrepare: boolean
  #hasWritten = false
  #isEnding = false
  #isUnreferenced = false
  #isFlushAlive = true

  constructor(state: SharedState, setup: Setup, launch: WorkerLaunch) {
    this.#state = state
    this.#setup = setup
    this.#launch = launch
    this.#mayPrepare = !hasLargeFiles(setup)
  }

  get awaitsWrite(): boolean {
    return this.#threads === undefined && hasLargeFiles(this.#setup)
  }

  /** If the jobs cannot start here, the threads wait for the end of the fault, or report it. */
  async ready(): Promise<void> {
    const local = LocalJobs.start(this.#state, this.#setup, {
      ...this.#launch,
      onMessage: (report) => this.#onLocalReport(report),
      onDeath: (cause) => this.#onLocalDeath(cause),
    })
    if (local === undefined) return this.#startAtOnce()
    this.#local = local
    processBudgets.addFixed(FIXED_DESCRIPTORS.shared)
  }

  async restart(log: Pick<WorkerSetup, 'endOffset' | 'redoFromOffset'>): Promise<void> {
    if (this.#threads !== undefined) return this.#threads.restart(log)
    void this.#leaveLocal()
    if (this.#retry !== undefined) this.#launch.onMessage({ kind: 'paused' })
    this.#setup = {
      ...this.#setup,
      ...log,
      cutOffset: log.redoFromOffset,
      restartOffsets: new Map(),
    }
    return this.#startAtOnce()
  }

  unref(): void {
    this.#isUnreferenced = true
    this.#threads?.unref()
  }

  get isReputAlive(): boolean {
    return this.#threads?.isReputAlive ?? true
  }

  get isFlushAlive(): boolean {
    return this.#isFlushAlive && (this.#threads?.isFlushAlive ?? true)
  }

  onOpened(): void {
    if (this.awaitsWrite) this.#brief = setTimeout(() => this.need(), BRIEF_MS).unref()
  }

  onWritten(writtenOffset: number, queues: readonly object[]): void {
    if (this.#threads !== undefined) return
    this.#mayPrepare = false
    const written = this.#writtenQueues
    const isFirst = !this.#hasWritten
    this.#hasWritten = true
    for (const queue of queues.slice(0, LOCAL_QUEUES_MAX + 1 - written.size)) written.add(queue)
    const isMuch = writtenOffset - this.#setup.endOffset > LOCAL_BYTES_MAX
    if (isMuch || this.awaitsWrite || written.size > LOCAL_QUEUES_MAX) this.need()
    if (isFirst && this.awaitsWrite && this.#launch.threads === 'own') this.#passFlushOn()
  }

  /**
   * Lets the flush thread begin without the event loop, which the program may block next. No flush
   * can be in progress here before the first write.
   */
  #passFlushOn(): void {
    if (this.#gate === undefined) return
    void this.#leaveLocal()
    this.#gate.open('FLUSH')
  }

  need(): void {
    if (this.#threads !== undefined || this.#isEnding || this.#retry !== undefined) return
    this.#try()
  }

  askHousekeeping(chore: Chore): void {
    if (this.#threads !== undefined) return this.#threads.askHousekeeping(chore)
    // A check reads only what the kernel has in memory. But once segments are deleted, the first
    // one also reads all queues, of which a large store may have very many.
    const isLocal =
      chore.kind === 'check-disk'
        ? chore.startOffset === 0 || !hasLargeFiles(this.#setup)
        : chore.kind === 'prepare' && this.#mayPrepare
    if (chore.kind === 'prepare') this.#mayPrepare = false
    if (isLocal && this.#local?.keepHouse(chore) === true) return
    this.#chores.push(chore)
    this.need()
  }

  askReput(message: ToReput): void {
    if (this.#threads !== undefined) return this.#threads.askReput(message)
    this.#forReput.push(message)
    // Nobody waits for the deletion of what an earlier process has left.
    if (message.kind !== 'trim') this.need()
  }

  configure(config: StoreConfig): void {
    this.#setup = { ...this.#setup, config }
    if (this.#threads === undefined) this.need()
    else this.#threads.configure(config)
  }

  async stop(): Promise<void> {
    // The threads do what a stop has to wait for, and what has failed here.
    if (this.#local?.hasFailed === true) this.need()
    await this.#endAttempts()
    if (!this.#isFlushAlive) return
    await (this.#threads?.stop() ?? this.#local?.stop(this.#forReput))
  }

  async terminate(): Promise<void> {
    await this.#endAttempts()
    await this.#leaveLocal()
    await this.#threads?.terminate()
  }

  async #startAtOnce(): Promise<void> {
    this.#threads = new StoreThreads(this.#state, this.#setup, this.#launch)
    if (this.#isUnreferenced) this.#threads.unref()
    await this.#threads.ready()
  }

  #try(): void {
    this.#attempt ??= this.#handOver().finally(() => {
      this.#attempt = undefined
    })
  }

  async #handOver(): Promise<void> {
    const gate = new StartGate()
    this.#gate = gate
    const { config } = this.#setup
    const deaths: StoreError[] = []
    const onDeath = (cause: StoreError): void => {
      if (this.#threads === undefined) deaths.push(cause)
      else this.#launch.onDeath(cause)
    }
    let threads: StoreThreads | undefined
    try {
      const setup = { ...this.#setup, gate: gate.buffer, openedMs: this.#openedMs }
      threads = new StoreThreads(this.#state, setup, { ...this.#launch, onDeath })
      if (this.#isUnreferenced) threads.unref()
      await threads.ready()
    } catch (error) {
      gate.cancel()
      this.#gate = undefined
      if (this.#local === undefined) await this.#takeFlushBack(threads?.flushFailure)
      return this.#threads === undefined ? this.#onNotStarted(error) : undefined
    }
    await this.#leaveLocal()
    this.#threads = threads
    if (this.#isUnreferenced) threads.unref()
    if (config !== this.#setup.config) threads.configure(this.#setup.config)
    for (const chore of this.#chores.splice(0)) threads.askHousekeeping(chore)
    for (const message of this.#forReput.splice(0)) threads.askReput(message)
    gate.open('REPUT')
    // A flush that has failed is never repeated.
    if (this.#isFlushAlive) gate.open('FLUSH')
    if (this.#retry !== undefined) this.#launch.onMessage({ kind: 'paused' })
    for (const cause of deaths) this.#launch.onDeath(cause)
  }

  /** @param failure that of the flush thread. A flush that has failed is never repeated */
  async #takeFlushBack(failure: StoreError | undefined): Promise<void> {
    if (failure !== undefined) return this.#onLocalDeath(failure)
    await this.ready().catch((error: StoreError) => this.#onLocalDeath(error))
  }

  /** Appends and flushes go on. Calls that need a thread fail, as during any pause. */
  #onNotStarted(error: unknown): void {
    const { onMessage } = this.#launch
    const message = `the store's threads cannot start yet: ${describeError(error)}`
    const code = error instanceof StoreError ? error.code : 'STORE_WORKER_FAILED'
    const reason: Reason = { code, message }
    if (this.#retry === undefined) onMessage({ kind: 'warning', message })
    this.#retry = setTimeout(() => this.#try(), RETRY_MS).unref()
    onMessage({ kind: 'paused', reason })
    const chores = this.#chores
    this.#chores = chores.filter(({ kind }) => kind === 'check-disk')
    for (const chore of chores) {
      if (chore.kind === 'delete-segment') onMessage({ kind: 'segment-not-deleted', message })
      else if (chore.kind === 'prepare') {
        onMessage({ kind: 'not-prepared', startOffset: chore.startOffset, ...reason })
      }
    }
  }

  #onLocalReport(report: Report): void {
    // Freeing space and filling the reserve is work for threads.
    if ('shortage' in report && report.shortage !== undefined) this.need()
    this.#launch.onMessage(report)
  }

  #onLocalDeath(cause: StoreError): void {
    this.#isFlushAlive = false
    this.#launch.onDeath(cause)
  }

  async #endAttempts(): Promise<void> {
    this.#isEnding = true
    clearTimeout(this.#brief)
    clearTimeout(this.#retry)
    await this.#attempt
    clearTimeout(this.#retry)
  }

  async #leaveLocal(): Promise<void> {
    const local = this.#local
    if (local === undefined) return
    this.#local = undefined
    processBudgets.addFixed(-FIXED_DESCRIPTORS.shared)
    await local.leave()
  }
}
