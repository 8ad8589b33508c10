/**
 * HMAC-SHA1 of one text at a time, by Node's OpenSSL, which uses the processor's SHA instructions.
 * It is called directly where that is possible: `createHmac` takes longer than to hash 2 KiB.
 */
import { createHmac, hash } from 'node:crypto'
import { fileAccess } from '../../../../engine/file/file-access.ts'
import { addressOf, libc } from '../../../../engine/file/libc.ts'
import type { LinearMemory } from '../../../../engine/simd/linear-memory.ts'

/** Of SHA-1. */
export const BLOCK_BYTES = 64
const HASH_BYTES = 20
/** Room for a `SHA_CTX`, which has 96 bytes and no pointers. */
const CONTEXT_BYTES = 128
const PADS = [0x36, 0x5c]

/** The first blocks of the inner and the outer hash. */
export function padsOf(password: string): Uint8Array[] {
  const given = Buffer.from(password)
  const key = given.length > BLOCK_BYTES ? hash('sha1', given, 'buffer') : given
  return PADS.map((pad) => new Uint8Array(BLOCK_BYTES).map((_, at) => pad ^ (key[at] ?? 0)))
}

export class KeyedHashes {
  readonly #sha1 = fileAccess() === 'native' ? libc().sha1 : undefined
  readonly isDirect = this.#sha1 !== undefined
  readonly #bytes: Buffer
  readonly #address: number
  /** Position of the inner context, the outer one and a block. */
  readonly #at: number
  /** By the number of a key: its password, and both contexts after its pads. */
  readonly #passwords: string[] = []
  readonly #contexts: Uint8Array[] = []

  constructor(memory: LinearMemory) {
    this.#bytes = memory.bytes
    this.#address = this.isDirect ? addressOf(memory.bytes) : 0
    this.#at = memory.allotAt(2 * CONTEXT_BYTES + BLOCK_BYTES)
  }

  /** A number for {@link write}, valid until {@link clear}. */
  keyOf(password: string): number {
    const known = this.#passwords.indexOf(password)
    if (known >= 0) return known
    const blockAt = this.#at + 2 * CONTEXT_BYTES
    for (const [index, pad] of padsOf(password).entries()) {
      const context = this.#address + this.#at + index * CONTEXT_BYTES
      this.#bytes.set(pad, blockAt)
      this.#sha1?.init(context)
      this.#sha1?.update(context, this.#address + blockAt, BLOCK_BYTES)
    }
    this.#contexts.push(new Uint8Array(this.#bytes.subarray(this.#at, blockAt)))
    return this.#passwords.push(password) - 1
  }

  clear(): void {
    this.#passwords.length = 0
    this.#contexts.length = 0
  }

  /** Writes the hash of `[text, textEnd)` and `[body, end)`. All are positions in the memory. */
  write(key: number, text: number, textEnd: number, body: number, end: number, to: number): void {
    const bytes = this.#bytes
    if (this.#sha1 === undefined) {
      const hmac = createHmac('sha1', this.#passwords[key]!)
      hmac.update(bytes.subarray(text, textEnd)).update(bytes.subarray(body, end))
      bytes.write(hmac.digest('binary'), to, 'latin1')
      return
    }
    const { update, final } = this.#sha1
    const base = this.#address
    const inner = base + this.#at
    const outer = inner + CONTEXT_BYTES
    bytes.set(this.#contexts[key]!, this.#at)
    update(inner, base + text, textEnd - text)
    update(inner, base + body, end - body)
    final(base + to, inner)
    update(outer, base + to, HASH_BYTES)
    final(base + to, outer)
  }
}
