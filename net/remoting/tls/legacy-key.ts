/**
 * Decrypts private keys as RocketMQ's TLS guides make them: `openssl pkcs8 -topk8 -v1
 * PBE-SHA1-RC4-128`. OpenSSL 3 has RC4 only in its legacy provider, which Node.js does not load.
 *
 *     SEQUENCE { SEQUENCE { algorithm OID, SEQUENCE { salt, iterations } }, encrypted key }
 */
import { createHash } from 'node:crypto'

const ENCRYPTED_PEM = /-----BEGIN ENCRYPTED PRIVATE KEY-----([^-]+)-----END/
/** 1.2.840.113549.1.12.1.1, pbeWithSHAAnd128BitRC4. */
const SHA1_RC4_128 = Buffer.from('2a864886f70d010c0101', 'hex')
const RC4_KEY_BYTES = 16
const RC4_STATE_BYTES = 256
const SHA1_BLOCK_BYTES = 64
/** The purpose "encryption key" in PKCS #12's key derivation. */
const PURPOSE_KEY = 1
/** OpenSSL uses 2048. A corrupt count must not block the event loop. */
const ITERATIONS_MAX = 1_000_000
const DER_LONG_LENGTH = 0x80

/**
 * The key in PKCS #8 DER; undefined if `pem` is not encrypted with this cipher. A wrong password
 * gives bytes that are no key.
 */
export function decryptLegacyKey(pem: string, password: string): Buffer | undefined {
  const [info] = derItems(Buffer.from(ENCRYPTED_PEM.exec(pem)?.[1] ?? '', 'base64'))
  const [algorithm, encrypted] = derItems(info)
  const [oid, parameters] = derItems(algorithm)
  const [salt, count] = derItems(parameters)
  if (oid?.equals(SHA1_RC4_128) !== true || !encrypted || !salt || !count) return undefined
  const iterations = unsigned(count)
  if (iterations > ITERATIONS_MAX) return undefined
  return rc4(deriveKey(password, salt, iterations), encrypted)
}

/** The contents of consecutive DER items: each has a tag, a length and its contents. */
function derItems(bytes: Buffer = Buffer.alloc(0)): readonly Buffer[] {
  const items: Buffer[] = []
  for (let at = 0; at + 1 < bytes.length;) {
    const first = bytes[at + 1]!
    const lengthAt = at + 2
    const start = lengthAt + Math.max(0, first - DER_LONG_LENGTH)
    at = start + (first < DER_LONG_LENGTH ? first : unsigned(bytes.subarray(lengthAt, start)))
    items.push(bytes.subarray(start, at))
  }
  return items
}

function unsigned(bigEndian: Buffer): number {
  return bigEndian.reduce((value, byte) => value * 0x100 + byte, 0)
}

/** RFC 7292, appendix B.2, for a key that fits into one digest. */
function deriveKey(password: string, salt: Buffer, iterations: number): Buffer {
  const secret = Buffer.from(`${password}\0`, 'utf16le').swap16()
  const blocks = [Buffer.of(PURPOSE_KEY), salt, secret].map((part) => {
    return Buffer.alloc(Math.ceil(part.length / SHA1_BLOCK_BYTES) * SHA1_BLOCK_BYTES, part)
  })
  let digest: Buffer = Buffer.concat(blocks)
  for (let round = 0; round < iterations; round += 1) {
    digest = createHash('sha1').update(digest).digest()
  }
  return digest.subarray(0, RC4_KEY_BYTES)
}

function rc4(key: Buffer, input: Buffer): Buffer {
  const state = Uint8Array.from({ length: RC4_STATE_BYTES }, (_, index) => index)
  let j = 0
  const shuffle = (i: number, addend: number): number => {
    const value = state[i]!
    j = (j + value + addend) % RC4_STATE_BYTES
    state[i] = state[j]!
    state[j] = value
    return state[(state[i] + value) % RC4_STATE_BYTES]!
  }
  for (let i = 0; i < RC4_STATE_BYTES; i += 1) shuffle(i, key[i % key.length]!)
  j = 0
  return Buffer.from(input.map((byte, at) => byte ^ shuffle((at + 1) % RC4_STATE_BYTES, 0)))
}
