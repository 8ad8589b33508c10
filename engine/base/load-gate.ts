/**
 * Ending a thread while it loads koffi aborts the process. So a thread loads it within its gates:
 * that of the process, its own, and those of the threads that started it. Whoever ends threads
 * closes their gate first.
 */
import process from 'node:process'
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads'

/** A shared word: the number of loads in progress, and the bit `CLOSED`. */
export type LoadGate = Int32Array

/** Change the number with the layout: a program may load two versions of this package. */
const ENVIRONMENT_KEY = 'agena.load-gates.1'
const CLOSED = 1 << 30
/** A load takes tens of milliseconds. The limit is for a thread that has died in one. */
const WAIT_MS = 5_000

const gates = (getEnvironmentData(ENVIRONMENT_KEY) as LoadGate[] | undefined) ?? [newGate()]
setEnvironmentData(ENVIRONMENT_KEY, gates)

/** Gives the thread that `start` creates a gate of its own. */
export function withOwnGate<Thread>(start: (gate: LoadGate) => Thread): Thread {
  const gate = newGate()
  setEnvironmentData(ENVIRONMENT_KEY, [...gates, gate])
  try {
    return start(gate)
  } finally {
    setEnvironmentData(ENVIRONMENT_KEY, gates)
  }
}

/**
 * Blocks the calling thread, also an event loop, until the loads in progress have ended. The caller
 * must then end the threads: the gate holds up their later loads only for `WAIT_MS`.
 */
export function closeGate(gate: LoadGate): void {
  let word = Atomics.or(gate, 0, CLOSED) | CLOSED
  while (word !== CLOSED && Atomics.wait(gate, 0, word, WAIT_MS) !== 'timed-out') {
    word = Atomics.load(gate, 0)
  }
}

/** Runs `load` without being ended in it. Behind a closed gate, the thread waits for its end. */
export function loadWithinGates<Module>(load: () => Module): Module {
  if (isMainThread) {
    const loaded = load()
    // This thread loads koffi before it starts any that does.
    process.once('exit', () => closeGate(gates[0]!))
    return loaded
  }
  const isClosed = gates.map((gate) => Atomics.add(gate, 0, 1)).some((word) => word >= CLOSED)
  try {
    if (!isClosed) return load()
  } finally {
    for (const gate of gates) {
      Atomics.sub(gate, 0, 1)
      Atomics.notify(gate, 0)
    }
  }
  // The thread normally ends here. But a program may emit `exit` and keep running.
  Atomics.wait(newGate(), 0, 0, WAIT_MS)
  return load()
}

function newGate(): LoadGate {
  return new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
}
