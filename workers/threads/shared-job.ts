/**
 * A thread takes about 9 MB of memory, so small stores share theirs: the process has one for each
 * kind of job, as long as such a store is open.
 */
import { EventEmitter } from 'node:events'
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads'
import { keepThread, takeThread } from './idle-threads.ts'
import type { FromWorker, JobLaunch, JobStart } from './messages.ts'
import { startJobThread } from './start-job-thread.ts'

interface SharedThread {
  readonly worker: Worker
  readonly jobs: Set<SharedJob>
  /** False once a job has failed in it. */
  mayBeKept: boolean
  readonly onError: (error: Error) => void
}

const threads = new Map<string, SharedThread>()

/** Whether a small store of this process uses the threads. */
export function hasSharedThreads(): boolean {
  return threads.size > 0
}

/** A store's job in a shared thread. It has the events of a `Worker`. */
export class SharedJob extends EventEmitter {
  readonly #port: MessagePort
  readonly #ended: Promise<void>

  constructor({ name, setup, transferList }: JobLaunch) {
    super()
    const { port1, port2 } = new MessageChannel()
    const thread = threads.get(name) ?? joinThread(name)
    this.#port = port1
    this.#ended = new Promise((resolve) => port1.once('close', resolve))
    thread.jobs.add(this)
    const start: JobStart = { setup, port: port2, isAlone: false }
    thread.worker.postMessage(start, [port2, ...transferList])
    port1.on('message', (message: FromWorker) => {
      if (message.kind === 'failed') thread.mayBeKept = false
      this.emit('message', message)
    })
    port1.once('close', () => {
      thread.jobs.delete(this)
      if (thread.jobs.size === 0) leaveThread(name, thread)
      this.emit('exit', 0)
    })
  }

  postMessage(message: object): void {
    this.#port.postMessage(message)
  }

  unref(): void {
    this.#port.unref()
  }

  /** Waits for the end of a job that was told to abort. */
  terminate(): Promise<void> {
    return this.#ended
  }
}

function joinThread(name: string): SharedThread {
  const worker = takeThread(name, startJobThread)
  const onError = (error: Error): void => {
    thread.mayBeKept = false
    leaveThread(name, thread)
    for (const job of thread.jobs) job.emit('error', error)
  }
  const thread = { worker, jobs: new Set<SharedJob>(), mayBeKept: true, onError }
  worker.on('error', onError)
  threads.set(name, thread)
  return thread
}

function leaveThread(name: string, thread: SharedThread): void {
  if (threads.get(name) !== thread) return
  threads.delete(name)
  thread.worker.off('error', thread.onError)
  if (thread.mayBeKept) void keepThread(name, thread.worker)
  else void thread.worker.terminate()
}
