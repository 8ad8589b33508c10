/**
 * The three jobs of a store on the event loop, for a store that has written little. The log is
 * synced in Node's pool. Nothing is built before the stop: reput and housekeeping create files only
 * while the store opens and closes, when the event loop does so anyway.
 */
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { assert } from '../../engine/base/assert.ts'
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { nextTurn, queueMicrotask } from '../../engine/base/real-timers.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import { type JobSteps, runInTurn } from '../threads/job-steps.ts'
import type { Chore, Report, ToReput, WorkerSetup } from '../threads/messages.ts'
import { type SharedState, StopStage } from '../threads/shared-state.ts'
import type { WorkerLaunch } from '../threads/worker-handle.ts'
import { flushJob } from './flush-job.ts'
import { Housekeeping } from './housekeeping-job.ts'
import { syncFilesInPool } from './pool-syncs.ts'
import { reputJob } from './reput-job.ts'

type Setup = Omit<WorkerSetup, 'state'>

export class LocalJobs {
  readonly #state: SharedState
  readonly #launch: WorkerLaunch
  /** The jobs report to `port2`. */
  readonly #ports = {
    flush: new MessageChannel(),
    reput: new MessageChannel(),
    housekeeping: new MessageChannel(),
  }
  /** From reput to housekeeping. */
  readonly #built = new MessageChannel()
  readonly #reput: JobSteps
  readonly #housekeeping: Housekeeping
  readonly #flushEnded: Promise<void>
  #isLeaving = false
  /** Why reput or housekeeping cannot work here. A thread may still do it, with more patience. */
  #failure: StoreError | undefined

  /** @returns undefined when a job has failed to start. Its thread then waits or reports why. */
  static start(state: SharedState, setup: Setup, launch: WorkerLaunch): LocalJobs | undefined {
    let jobs: LocalJobs
    try {
      jobs = new LocalJobs(state, setup, launch)
    } catch (error) {
      if (error instanceof StoreError || systemErrorCode(error) !== undefined) return undefined
      throw error
    }
    if (!jobs.hasFailed) return jobs
    void jobs.leave()
    return undefined
  }

  private constructor(state: SharedState, given: Setup, launch: WorkerLaunch) {
    this.#state = state
    this.#launch = launch
    const setup = { ...given, state: state.buffer, isOnEventLoop: true }
    const { flush, reput, housekeeping } = this.#ports
    const built = this.#built
    this.#housekeeping = new Housekeeping({ ...setup, fromReput: built.port2 }, housekeeping.port2)
    this.#reput = reputJob({ ...setup, housekeeping: built.port1 }, reput.port2)
    this.#reput.next()
    this.#housekeeping.fillReserve()
    this.#collect()
    const steps = this.#reporting(flushJob(setup, flush.port2))
    this.#flushEnded = runInTurn(steps, state, () => this.#isLeaving)
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  /** Does a chore at once. @returns false when that has failed */
  keepHouse(chore: Chore): boolean {
    this.#housekeeping.receive(chore)
    this.#collect()
    return !this.hasFailed
  }

  /** The steps of `StoreThreads.stop`. @param forReput what it was asked so far */
  async stop(forReput: readonly ToReput[]): Promise<void> {
    for (const message of forReput) this.#ports.reput.port1.postMessage(message)
    this.#state.stop(StopStage.REPUT)
    await runInTurn(this.#reporting(this.#reput), this.#state, () => this.#isLeaving)
    this.#state.stop(StopStage.FLUSH)
    await this.#flushEnded
    for (const chore of messagesOf<Chore>(this.#built.port2)) await this.#sync(chore)
    await nextTurn()
    if (!this.keepHouse({ kind: 'stop' })) this.#launch.onDeath(this.#failure!)
    await nextTurn()
  }

  /** Ends the jobs where they are. Resolves when no flush is in progress. */
  async leave(): Promise<void> {
    this.#isLeaving = true
    this.#reput.return()
    this.#housekeeping.end()
    this.#state.wake('FLUSH')
    await this.#flushEnded
  }

  async #sync(chore: Chore): Promise<void> {
    assert(chore.kind === 'sync-queues', 'reput hands over nothing but files')
    // A later sync would succeed, and move the checkpoint over what the failed one has lost.
    if (this.hasFailed) return
    try {
      await syncFilesInPool(nodeFileSystem(), chore.built.unsynced)
      this.#housekeeping.noteSynced(chore.built)
    } catch (error) {
      this.#failure ??= storeErrorOf(error, 'flush the queues of', 'the store')
    }
  }

  *#reporting(steps: JobSteps): JobSteps {
    for (const wait of steps) {
      this.#collect()
      yield wait
    }
    this.#collect()
  }

  /** Takes the jobs' reports. As those of a thread, they arrive after the call that caused them. */
  #collect(): void {
    const { onMessage, onDeath } = this.#launch
    for (const [job, { port1 }] of Object.entries(this.#ports)) {
      for (const report of messagesOf<Report>(port1)) {
        if (report.kind === 'failed') {
          const error = new StoreError(report.code, report.message)
          if (job === 'flush') onDeath(error)
          else this.#failure ??= error
        } else if (report.kind !== 'ready') queueMicrotask(() => onMessage(report))
      }
    }
  }
}

function* messagesOf<Message>(port: MessagePort): Generator<Message, void, undefined> {
  for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) {
    yield next.message
  }
}
