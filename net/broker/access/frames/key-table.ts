/** Names with the keys that sign their requests, and the code (assembly/) that checks them. */
import { MIB } from '../../../../engine/base/units.ts'
import type { Call, LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { NameTable } from '../../../../engine/simd/name-table.ts'
import { CODE } from './guard-code.ts'
import { GUARD_BYTES, STATE_WORDS } from './guard-memory.ts'
import { BLOCK_BYTES, KeyedHashes, padsOf } from './keyed-hashes.ts'

const NAMES_BYTES = 3 * MIB

export interface SigningKey {
  /** Never reused, so a signature that was verified with an earlier password counts for nothing. */
  readonly number: number
  readonly userName: string
  readonly password: string
}

export class KeyTable {
  /** Position of the memory of guard-memory.ts. */
  readonly at: number
  readonly checkRequests: Call
  readonly verifySignature: Call
  readonly #writeState: Call
  readonly #block: Buffer
  readonly #names: NameTable
  readonly #hashes: KeyedHashes

  constructor(memory: LinearMemory) {
    this.#hashes = new KeyedHashes(memory)
    const keys = { writeLongHash: this.#hashes.write.bind(this.#hashes) }
    type Exported = 'checkRequests' | 'place' | 'verifySignature' | 'writeState'
    const code = memory.load<Exported>(CODE, { keys })
    this.checkRequests = code.checkRequests
    this.verifySignature = code.verifySignature
    this.#writeState = code.writeState
    this.at = memory.allotAt(GUARD_BYTES)
    this.#block = memory.allot(BLOCK_BYTES)
    this.#names = new NameTable(memory, NAMES_BYTES)
    code.place(this.at, this.#names.at, Number(this.#hashes.isDirect))
  }

  /** A name keeps its first key until {@link clear}. */
  add(nameBytes: Buffer, { number, password }: SigningKey): void {
    const states = this.#statesOf(password)
    const values = [this.#hashes.keyOf(password), number] as const
    const entry = {
      name: nameBytes.toString('latin1'),
      nameBytes,
      itemCount: states.length,
      values,
    }
    for (const [item, word] of states.entries()) this.#names.set(entry, item, word)
  }

  clear(): void {
    this.#names.clear()
    this.#hashes.clear()
  }

  /** The states of SHA-1 after the inner and the outer pad of an HMAC. */
  #statesOf(password: string): number[] {
    const block = this.#block
    return padsOf(password).flatMap((pad) => {
      block.set(pad)
      this.#writeState(block.byteOffset, block.byteOffset)
      return [...new Int32Array(block.buffer, block.byteOffset, STATE_WORDS)]
    })
  }
}
