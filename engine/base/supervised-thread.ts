/** Starts the product's threads, and tells each owner once why its thread has ended. */
import process from 'node:process'
import { Worker, type WorkerOptions } from 'node:worker_threads'
import { StoreError } from './errors.ts'
import { freeAddressSpace } from './host.ts'
import { closeGate, type LoadGate, withOwnGate } from './load-gate.ts'
import { toError } from './realms.ts'
import { MIB } from './units.ts'

/** V8's default of 512 MiB counts as data, as for `ulimit -d` and without overcommit. */
export const CODE_LIMITS = { codeRangeSizeMb: 64 } as const
/** On x64, a thread of Node 26 then reserves about 390 MiB. */
const THREAD_ADDRESS_BYTES = 448 * MIB

/** These may not have made their reservations yet. */
const starting = new Set<Worker>()

/**
 * Decides on every thread without which the process can go on: V8 aborts the process if a new
 * thread finds no address space, as under `ulimit -v`. It leaves room for a necessary one.
 */
export function hasRoomForThread(): boolean {
  return hasRoomFor(2)
}

function hasRoomFor(threadCount: number): boolean {
  return freeAddressSpace() >= (starting.size + threadCount) * THREAD_ADDRESS_BYTES
}

/** @throws {StoreError} `STORE_WORKER_FAILED` unless {@link hasRoomForThread} */
export function assertRoomForThread(): void {
  if (!hasRoomForThread()) throw noRoom()
}

function noRoom(): StoreError {
  const message = 'there is no address space for another thread: raise ulimit -v'
  return new StoreError('STORE_WORKER_FAILED', message)
}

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
 * @throws {StoreError} `STORE_WORKER_FAILED` without address space for it
 */
export function startThread(
  script: URL,
  options: WorkerOptions,
  onExit?: (failure: Error | undefined) => void,
): Worker {
  if (!hasRoomFor(1)) throw noRoom()
  const fitted = { ...options, resourceLimits: { ...options.resourceLimits, ...CODE_LIMITS } }
  const worker = withOwnGate((gate) => new GatedWorker(script, fitted, gate))
  let failure: Error | undefined
  starting.add(worker)
  worker.once('online', () => starting.delete(worker))
  worker.on('error', (error) => {
    failure = toError(error)
  })
  worker.on('exit', (code) => {
    starting.delete(worker)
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
