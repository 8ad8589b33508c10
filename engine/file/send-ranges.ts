import { assert } from '../base/assert.ts'
import { fileAccess } from './file-access.ts'
import { addressOf, libc, SEND_FLAGS } from './libc.ts'

/** Ranges of memory: `lengths[i]` bytes of `buffers[i]`, starting at `starts[i]`. */
export interface MemoryRanges {
  readonly count: number
  readonly buffers: readonly Uint8Array[]
  readonly starts: readonly number[]
  readonly lengths: readonly number[]
}

/** Maximum number of ranges per call (IOV_MAX). */
export const VECTORS_MAX = 1024
export const WORDS_PER_VECTOR = 4
const WORD_VALUES = 2 ** 32
/** struct iovec as words: base and length, the low word of each first. */
const sentWords = new Uint32Array(VECTORS_MAX * WORDS_PER_VECTOR)
/** struct msghdr { name, nameLength, vectors, vectorCount, control, controlLength, flags } */
const message = new BigUint64Array(7)
const MESSAGE_VECTORS = 2
const MESSAGE_VECTOR_COUNT = 3
let messageAddress: number | undefined
/** V8 keeps arrays up to this size on its heap, where it may move them. */
const MOVED_BYTES_MAX = 64
/** Addresses of buffers that were sent from. Most are mappings or chunks that are used again. */
const sentAddresses = new WeakMap<Uint8Array, number>()

/**
 * Sends ranges to a socket, in order, until it takes no more. The portable mode sends none, which
 * leaves them to Node.
 * @param fd negative for a socket that only Node can write, such as an encrypted one
 * @returns the number of bytes sent. An error counts as 0: the next write reports it.
 */
export function sendRanges(fd: number, ranges: MemoryRanges): number {
  if (fd < 0 || fileAccess() === 'portable') return 0
  messageAddress ??= prepareMessage()
  let sent = 0
  for (let first = 0; first < ranges.count; first += VECTORS_MAX) {
    const count = Math.min(VECTORS_MAX, ranges.count - first)
    const wanted = setVectors(ranges, first, count)
    message[MESSAGE_VECTOR_COUNT] = BigInt(count)
    const taken = Number(libc().sendmsg(fd, messageAddress, SEND_FLAGS))
    if (taken > 0) sent += taken
    if (taken < wanted) break
  }
  return sent
}

/** @returns its address */
function prepareMessage(): number {
  message[MESSAGE_VECTORS] = BigInt(addressOf(new Uint8Array(sentWords.buffer)))
  return addressOf(new Uint8Array(message.buffer))
}

/** @returns the total length of the `count` ranges starting with `first` */
function setVectors(ranges: MemoryRanges, first: number, count: number): number {
  const { buffers, starts, lengths } = ranges
  let bytes = 0
  let last: Uint8Array | undefined
  let base = 0
  let bufferBytes = 0
  for (let index = 0; index < count; index += 1) {
    const buffer = buffers[first + index]!
    const start = starts[first + index]!
    const length = lengths[first + index]!
    if (buffer !== last) {
      base = sentAddress(buffer)
      bufferBytes = buffer.length
      last = buffer
    }
    assert(start >= 0 && length >= 0 && start + length <= bufferBytes, 'range to send')
    setVector(sentWords, index, base + start, length)
    bytes += length
  }
  return bytes
}

export function setVector(words: Uint32Array, index: number, address: number, bytes: number): void {
  const at = index * WORDS_PER_VECTOR
  // The array keeps the low word. The operator % is slow for such large numbers.
  words[at] = address
  words[at + 1] = address / WORD_VALUES
  words[at + 2] = bytes
}

/** The address of a buffer, for as long as that is alive. */
export function sentAddress(buffer: Uint8Array): number {
  let address = sentAddresses.get(buffer)
  if (address === undefined) {
    assert(buffer.length > MOVED_BYTES_MAX, 'a buffer that stays where it is')
    address = addressOf(buffer)
    sentAddresses.set(buffer, address)
  }
  return address
}
