/**
 * Signs the requests of a load, see request-signature.ts. HMAC-SHA1 is computed as the two hashes
 * that it consists of (RFC 2104), since `createHmac` spends most of its time on its set-up.
 */
import { hash } from 'node:crypto'
import { ACCESS_KEY, SIGNATURE } from '../../protocol/request-signature.ts'
import { givenCredentials } from '../cluster-options.ts'

const BLOCK_BYTES = 64
const DIGEST_BYTES = 20
const INNER_PAD = 0x36
const OUTER_PAD = 0x5c

/** Position of the first value in the input of the signer. */
export const SIGNED_VALUES_AT = BLOCK_BYTES
/** Stands for the signature in a frame that is not signed yet. */
export const SIGNATURE_MARK = '?'.repeat(28)

export class LoadSigner {
  readonly #accessKey: string
  readonly #innerBlock: Uint8Array
  /** The outer block, and the inner hash of the current request. */
  readonly #outer = Buffer.alloc(BLOCK_BYTES + DIGEST_BYTES)

  /** Signs as the user of the environment; undefined without one. */
  static given(): LoadSigner | undefined {
    const { accessKey, secretKey } = givenCredentials()
    return accessKey === '' ? undefined : new LoadSigner(accessKey, secretKey)
  }

  constructor(accessKey: string, secretKey: string) {
    const secret = Buffer.from(secretKey)
    const key = new Uint8Array(BLOCK_BYTES)
    key.set(secret.length > BLOCK_BYTES ? hash('sha1', secret, 'buffer') : secret)
    this.#accessKey = accessKey
    this.#innerBlock = key.map((byte) => byte ^ INNER_PAD)
    this.#outer.set(key.map((byte) => byte ^ OUTER_PAD))
  }

  /** Adds the access key and {@link SIGNATURE_MARK} to the fields of a request. */
  prepare(extFields: Map<string, string>): void {
    extFields.set(ACCESS_KEY, this.#accessKey).set(SIGNATURE, SIGNATURE_MARK)
  }

  /**
   * The input of {@link sign} for a request without its body: a block of the key, and the values of
   * the fields. The caller appends the body, and may change values in place.
   */
  textOf(extFields: ReadonlyMap<string, string>): Buffer {
    const names = [...extFields.keys()].filter((name) => name !== SIGNATURE).sort()
    const values = names.map((name) => extFields.get(name)).join('')
    return Buffer.concat([this.#innerBlock, Buffer.from(values)])
  }

  /** Writes the signature of `text` at `at`. */
  sign(text: Uint8Array, target: Buffer, at: number): void {
    copyCharacters(hash('sha1', text, 'binary'), this.#outer, BLOCK_BYTES)
    copyCharacters(hash('sha1', this.#outer, 'base64'), target, at)
  }
}

/** For so few characters, a loop is faster than `Buffer.write`. */
function copyCharacters(text: string, target: Buffer, at: number): void {
  for (let index = 0; index < text.length; index++) target[at + index] = text.charCodeAt(index)
}
