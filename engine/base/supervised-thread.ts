/** Starts the product's threads, and tells each owner once why its thread has ended. */
import process from 'node:process'
import { Worker, type WorkerOptions } from 'node:worker_threads'
import { closeGate, type LoadGate, withOwnGate } from './load-gate.ts'
import { toError } from './realms.ts'

/** Threads inherit the flags of the process, but none can load a file with `--input-type`. */
export function threadFlags(): { execArgv?: string[] } {
  return process.execArgv.some((flag) => flag.startsWith('--input-type')) ? { execArgv: [] } : {}
}

class GatedWorker extends Worker {
  readonly #gate: LoadGate

  constructor(script: URL, options: WorkerOptions, gate: LoadGate) {
    super(script, { ...threadFlags(), ...options })
    this.#gate = gate
  }

  override terminate(): Promise<number> {
    closeGate(this.#gate)
    return super.terminate()
  }
}

/**
 * An error of the thread never ends the process, and `terminate` waits while it loads koffi.
 * @param onExit is called after the last message, when the thread no longer uses any memory or
 *   descriptor. The failure is undefined if it had no work left. The changing owners of a reused
 *   thread listen themselves
 */
export function startThread(
  script: URL,
  options: WorkerOptions,
  onExit?: (failure: Error | undefined) => void,
): Worker {
  const worker = withOwnGate((gate) => new GatedWorker(script, options, gate))
  let failure: Error | undefined
  worker.on('error', (error) => {
    failure = toError(error)
  })
  worker.on('exit', (code) => {
    onExit?.(failure ?? (code === 0 ? undefined : new Error(`exit code ${code}`)))
  })
  return worker
}

/** Runs a thread to its end. @throws its failure */
export function runThread(
  script: URL,
  workerData: unknown,
  onMessage: (message: never) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const onExit = (failure?: Error): void => (failure === undefined ? resolve() : reject(failure))
    startThread(script, { workerData }, onExit).on('message', (one) => onMessage(one as never))
  })
}
