/**
 * The threads of a closed store wait for the next one. Starting them is most of the cost of opening
 * a store, and a member of an elected group reopens its store at each demotion. Also, koffi never
 * frees its stack and heap when a thread ends, which leaks three mappings.
 */
import { EventEmitter } from 'node:events'
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads'
import type { FromThread, FromWorker, JobLaunch, JobStart } from './messages.ts'
import { startJobThread } from './start-job-thread.ts'

/** A thread without a job ends after this time. */
const IDLE_MS = 60_000

/** Threads without a job, with the kind of job that they do. */
const idleThreads = new Map<Worker, { readonly name: string; readonly timer: NodeJS.Timeout }>()

/**
 * A store's job that has a thread to itself, which outlives it unless the job fails. It has the
 * events of a `Worker`.
 */
export class ReusedJob extends EventEmitter {
  readonly #port: MessagePort
  /** Undefined once it is free for another job. */
  #worker: Worker | undefined
  #mayKeepThread = true

  constructor({ name, setup, transferList }: JobLaunch) {
    super()
    const { port1, port2 } = new MessageChannel()
    const worker = takeThread(name)
    this.#port = port1
    this.#worker = worker
    worker.ref()
    const start: JobStart = { setup, port: port2, isAlone: true }
    worker.postMessage(start, [port2, ...transferList])
    port1.on('message', (message: FromWorker) => {
      if (message.kind === 'failed') this.#mayKeepThread = false
      this.emit('message', message)
    })
    void this.#follow(name, worker)
  }

  postMessage(message: object): void {
    this.#port.postMessage(message)
  }

  unref(): void {
    this.#port.unref()
    this.#worker?.unref()
  }

  /** Ends the thread, unless the job has ended by itself. */
  async terminate(): Promise<void> {
    this.#mayKeepThread = false
    await this.#worker?.terminate()
  }

  /** The port also closes when the thread dies, so only the thread can tell that it is idle. */
  async #follow(name: string, worker: Worker): Promise<void> {
    const [exitCode] = await Promise.all([
      whenIdleOrEnded(worker, (error) => this.emit('error', error)),
      new Promise((resolve) => this.#port.once('close', resolve)),
    ])
    if (this.#mayKeepThread) keepThread(name, worker)
    else await worker.terminate()
    this.#worker = undefined
    this.emit('exit', exitCode)
  }
}

/** @returns the exit code of the thread, or 0 if it is idle */
function whenIdleOrEnded(worker: Worker, onError: (error: Error) => void): Promise<number> {
  return new Promise((resolve) => {
    const end = (exitCode: number): void => {
      worker.off('message', onMessage).off('error', onError).off('exit', end)
      resolve(exitCode)
    }
    const onMessage = (message: FromThread): void => {
      if (message.kind === 'idle') end(0)
    }
    worker.on('message', onMessage).on('error', onError).on('exit', end)
  })
}

function takeThread(name: string): Worker {
  const [idle] = [...idleThreads].find(([, thread]) => thread.name === name) ?? []
  if (idle !== undefined) {
    forgetThread(idle)
    return idle
  }
  const worker = startJobThread(name)
  for (const event of ['error', 'exit']) worker.on(event, () => forgetThread(worker))
  return worker
}

function keepThread(name: string, worker: Worker): void {
  // A thread that has ended has no id.
  if (worker.threadId < 0) return
  const end = (): void => {
    forgetThread(worker)
    void worker.terminate()
  }
  worker.unref()
  idleThreads.set(worker, { name, timer: setTimeout(end, IDLE_MS).unref() })
}

function forgetThread(worker: Worker): void {
  clearTimeout(idleThreads.get(worker)?.timer)
  idleThreads.delete(worker)
}
