/**
 * A member of an elected group reopens its store at each demotion. The store then gets its threads
 * back: koffi never frees its stack and heap when a thread ends, which leaks three mappings.
 */
import { EventEmitter } from 'node:events'
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads'
import type { JobLaunch } from './messages.ts'
import { startJobThread } from './shared-job.ts'

/** A thread without a job ends after this time. */
const IDLE_MS = 60_000

/** Threads without a job, with the kind of their last one. */
const idleThreads = new Map<Worker, { readonly name: string; readonly timer: NodeJS.Timeout }>()

/**
 * A store's job that has a thread to itself, which outlives it. It has the events of a `Worker`.
 */
export class ReusedJob extends EventEmitter {
  readonly #port: MessagePort
  /** Undefined once the job has ended or is terminated. */
  #worker: Worker | undefined

  constructor({ name, setup, transferList }: JobLaunch) {
    super()
    const { port1, port2 } = new MessageChannel()
    const worker = takeThread(name)
    const onError = (error: Error) => this.emit('error', error)
    this.#port = port1
    this.#worker = worker
    worker.on('error', onError)
    worker.postMessage({ name, setup, port: port2, isAlone: true }, [port2, ...transferList])
    port1.on('message', (message) => this.emit('message', message))
    port1.once('close', () => {
      if (this.#worker !== undefined) keepThread(name, worker.off('error', onError))
      this.#worker = undefined
      this.emit('exit', 0)
    })
  }

  postMessage(message: object): void {
    this.#port.postMessage(message)
  }

  unref(): void {
    this.#port.unref()
  }

  /** Ends the thread, unless the job has ended by itself. */
  async terminate(): Promise<void> {
    const worker = this.#worker
    this.#worker = undefined
    await worker?.terminate()
  }
}

function takeThread(name: string): Worker {
  const [idle] = [...idleThreads].find(([, last]) => last.name === name) ?? []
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
  idleThreads.set(worker, { name, timer: setTimeout(end, IDLE_MS).unref() })
}

function forgetThread(worker: Worker): void {
  clearTimeout(idleThreads.get(worker)?.timer)
  idleThreads.delete(worker)
}
