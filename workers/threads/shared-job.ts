/**
 * A thread takes about 9 MB of memory, so small stores share theirs: the process has one for each
 * kind of job, as long as such a store is open.
 */
import { EventEmitter } from 'node:events'
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads'
import type { JobLaunch, JobStart } from './messages.ts'
import { startJobThread } from './start-job-thread.ts'

interface SharedThread {
  readonly worker: Worker
  readonly jobs: Set<SharedJob>
}

const threads = new Map<string, SharedThread>()

/** Whether a small store of this process has started the threads. */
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
    const thread = threads.get(name) ?? startThread(name)
    this.#port = port1
    this.#ended = new Promise((resolve) => port1.once('close', resolve))
    thread.jobs.add(this)
    const start: JobStart = { setup, port: port2, isAlone: false }
    thread.worker.postMessage(start, [port2, ...transferList])
    port1.on('message', (message) => this.emit('message', message))
    port1.once('close', () => {
      thread.jobs.delete(this)
      endIdleThreads()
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

let keeperCount = 0

/** Keeps the threads while a store stops its jobs and starts them again. */
export async function keepingSharedThreads(restart: () => Promise<void>): Promise<void> {
  keeperCount += 1
  try {
    await restart()
  } finally {
    keeperCount -= 1
    endIdleThreads()
  }
}

function endIdleThreads(): void {
  if (keeperCount > 0) return
  for (const [name, thread] of threads) if (thread.jobs.size === 0) endThread(name, thread)
}

function startThread(name: string): SharedThread {
  const thread = { worker: startJobThread(name), jobs: new Set<SharedJob>() }
  thread.worker.on('error', (error) => {
    endThread(name, thread)
    for (const job of thread.jobs) job.emit('error', error)
  })
  threads.set(name, thread)
  return thread
}

function endThread(name: string, thread: SharedThread): void {
  if (threads.get(name) !== thread) return
  threads.delete(name)
  void thread.worker.terminate()
}
