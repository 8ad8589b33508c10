import { vi } from 'vitest'
import { LinearMemory } from '../../engine/simd/linear-memory.ts'

const FENCE = Buffer.alloc(256, 0xa5)

/** Finds writes outside of a buffer: each one allotted from now on gets a fence behind it. */
export class Fences implements Disposable {
  readonly #fences: Buffer[] = []
  readonly #spy

  constructor() {
    // oxlint-disable-next-line typescript/unbound-method
    const { allot } = LinearMemory.prototype
    const fences = this.#fences
    this.#spy = vi.spyOn(LinearMemory.prototype, 'allot').mockImplementation(function (
      this: LinearMemory,
      lengthBytes,
    ) {
      const both = allot.call(this, lengthBytes + FENCE.length)
      fences.push(both.subarray(lengthBytes).fill(FENCE))
      return both.subarray(0, lengthBytes)
    })
  }

  get areIntact(): boolean {
    return this.#fences.every((fence) => fence.equals(FENCE))
  }

  [Symbol.dispose](): void {
    this.#spy.mockRestore()
  }
}

/**
 * Copies bytes to the very end of a memory, where WebAssembly traps on any read behind them.
 * @param before what lies in front of them, and must make no difference
 * @returns their position
 */
export function placeAtEnd({ bytes }: LinearMemory, content: Buffer, before: Buffer): number {
  const at = bytes.length - content.length
  bytes.set(before, at - before.length)
  bytes.set(content, at)
  return at
}
