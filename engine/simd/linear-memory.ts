import { assert } from '../base/assert.ts'
import { isAddressSpaceLimited } from '../base/host.ts'
import { isError } from '../base/realms.ts'
import { CODE } from './core-code.ts'
import { crcTables } from './crc.ts'
import { CRC_WINDOW, CRC_WINDOW_END } from './crc-memory.ts'
import { OVERRUN_BYTES } from './overrun.ts'

/** A function of WebAssembly code. */
export type Call = (...values: number[]) => number
type Memory = { readonly buffer: ArrayBuffer }
/** The part of the `WebAssembly` global in use. TypeScript declares it only for browsers. */
declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number; maximum: number }) => Memory
  readonly Module: new (code: Uint8Array<ArrayBuffer>) => object
  readonly Instance: new (
    module: object,
    imports: object,
  ) => { readonly exports: Readonly<Record<string, Call>> }
}

const MEMORY_PAGE_BYTES = 0x1_0000
/** WebAssembly addresses at most 4 GiB. */
const MEMORY_PAGES_MAX = 0x1_0000
/** Buffers start at a multiple of this, so that vectors are loaded faster. */
const ALIGNMENT_BYTES = 16

let compiled: { readonly module: object | undefined } | undefined

const wholeCrcs = new WeakMap<LinearMemory, LinearMemory['crc']>()

/** Like {@link LinearMemory.crc}, with all 32 bits. It is not a member: the type is public. */
export function crc32In(memory: LinearMemory, start: number, end: number): number {
  return wholeCrcs.get(memory)!(start, end) >>> 0
}

/**
 * Memory that WebAssembly code works on directly. Its users allocate buffers in it, and load their
 * modules into it.
 *
 *     | tables and window of the checksum | allocated … | free | overrun |
 */
export class LinearMemory {
  /** The whole memory, for writing at positions that other code has found. */
  readonly bytes: Buffer
  /** The same, for numbers. WebAssembly's are little-endian. */
  readonly view: DataView
  readonly #buffer: ArrayBuffer
  readonly #env: { readonly memory: Memory }
  /** Checksum of the bytes from `start` to `end`, see assembly/crc.ts. */
  readonly crc: (start: number, end: number) => number
  /** Adds an entry to a `NameTable`. */
  readonly addName: (table: number, entry: number) => void
  /**
   * Copies bytes from one position to another and returns the end of the copy. It needs no view of
   * the source: 13 instead of 63 ns for 128 bytes, 33 instead of 85 for 1 KiB (Node 20).
   */
  readonly copy: (to: number, from: number, length: number) => number
  #free = CRC_WINDOW_END
  /** The last buffer that {@link positionOf} was asked about. Most calls repeat it. */
  #latest: Buffer | undefined
  #latestPosition = 0

  /**
   * Reserves about ten GiB of address space (not memory), so use it only for long-lived data.
   * @returns undefined for more than 4 GiB, when the process has limited address space (`ulimit
   * -v`), which segments and heap need more, when the processor has no vector instructions, and
   * without WebAssembly (`--jitless`)
   */
  static reserve(lengthBytes: number): LinearMemory | undefined {
    if (typeof WebAssembly === 'undefined') return undefined
    if (isAddressSpaceLimited()) return undefined
    compiled ??= { module: compile() }
    if (compiled.module === undefined) return undefined
    const pageCount = Math.ceil((CRC_WINDOW_END + lengthBytes + OVERRUN_BYTES) / MEMORY_PAGE_BYTES)
    if (pageCount > MEMORY_PAGES_MAX) return undefined
    try {
      const memory = new WebAssembly.Memory({ initial: pageCount, maximum: pageCount })
      return new LinearMemory(compiled.module, memory)
    } catch (error) {
      if (error instanceof RangeError) return undefined
      throw error
    }
  }

  private constructor(module: object, memory: Memory) {
    this.#buffer = memory.buffer
    this.bytes = Buffer.from(memory.buffer)
    this.view = new DataView(memory.buffer)
    const words = new Int32Array(memory.buffer, 0, CRC_WINDOW / Int32Array.BYTES_PER_ELEMENT)
    for (const [index, table] of crcTables().entries()) words.set(table, index * table.length)
    this.#env = { memory }
    const { addName, copy, crc, crc32 } = new WebAssembly.Instance(module, { env: this.#env })
      .exports
    this.addName = addName!
    this.copy = copy!
    this.crc = crc!
    wholeCrcs.set(this, crc32!)
  }

  /** Allocates a buffer of zeros, which is never freed. */
  allot(lengthBytes: number): Buffer {
    const start = this.#free
    const end = start + lengthBytes + OVERRUN_BYTES
    assert(end <= this.#buffer.byteLength, 'the memory has room for its users')
    this.#free = Math.ceil((start + lengthBytes) / ALIGNMENT_BYTES) * ALIGNMENT_BYTES
    return Buffer.from(this.#buffer, start, lengthBytes)
  }

  /** Like {@link allot}, but returns the position of the buffer. */
  allotAt(lengthBytes: number): number {
    return this.allot(lengthBytes).byteOffset
  }

  /** Position of `buffer` in this memory; -1 when it is elsewhere. */
  positionOf(buffer: Buffer): number {
    if (buffer !== this.#latest) {
      this.#latest = buffer
      this.#latestPosition = buffer.buffer === this.#buffer ? buffer.byteOffset : -1
    }
    return this.#latestPosition
  }

  /**
   * Compiles a module for this memory.
   * @param code in base64, from gen-assembly.ts
   * @param imports functions that it declares, by the name of the file that declares them
   * @returns its functions, of which the caller names those that it uses
   */
  load<Name extends string>(
    code: string,
    imports: Readonly<Record<string, object>> = {},
  ): Readonly<Record<Name, Call>> {
    const module = new WebAssembly.Module(bytesOf(code))
    const { exports } = new WebAssembly.Instance(module, { env: this.#env, ...imports })
    return exports
  }
}

function bytesOf(code: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array(Buffer.from(code, 'base64'))
}

/** Undefined when the processor has no vector instructions. */
function compile(): object | undefined {
  try {
    return new WebAssembly.Module(bytesOf(CODE))
  } catch (error) {
    if (isError(error) && error.name === 'CompileError') return undefined
    throw error
  }
}
