import { EventEmitter } from 'node:events'
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads'
import { keepThread, takeThread } from './idle-threads.ts'
import type { FromThread, FromWorker, JobLaunch, JobStart } from './messages.ts'
import { startJobThread } from './start-job-thread.ts'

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
    const worker = takeThread(name, startJobThread)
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
    if (this.#mayKeepThread) await keepThread(name, worker)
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
