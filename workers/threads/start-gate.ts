import type { TickWord } from './shared-state.ts'

const Gate = { SHUT: 0, OPEN: 1, CANCELLED: 2 } as const
const WORDS: Readonly<Record<TickWord, number>> = { FLUSH: 0, REPUT: 1 }

/**
 * Holds back loops that are ready in their threads while the event loop still does their work. So
 * no call waits for a thread to load, and a thread that fails to start has changed nothing.
 */
export class StartGate {
  readonly buffer: SharedArrayBuffer
  readonly #words: Int32Array

  /** @param buffer the gate of another thread; without it, a new one is shut */
  constructor(buffer = new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT)) {
    this.buffer = buffer
    this.#words = new Int32Array(buffer)
  }

  open(loop: TickWord): void {
    this.#decide(loop, Gate.OPEN)
  }

  /** Ends the loops that are held back. @returns whether that was all of them */
  cancel(): boolean {
    const ended = [this.#decide('FLUSH', Gate.CANCELLED), this.#decide('REPUT', Gate.CANCELLED)]
    return ended.every((gate) => gate === Gate.CANCELLED)
  }

  /** For a loop's thread. @returns false when the loop has to end */
  async pass(loop: TickWord): Promise<boolean> {
    await Atomics.waitAsync(this.#words, WORDS[loop], Gate.SHUT).value
    return Atomics.load(this.#words, WORDS[loop]) === Gate.OPEN
  }

  /** @returns the first decision, which stands */
  #decide(loop: TickWord, gate: number): number {
    Atomics.compareExchange(this.#words, WORDS[loop], Gate.SHUT, gate)
    Atomics.notify(this.#words, WORDS[loop])
    return Atomics.load(this.#words, WORDS[loop])
  }
}
