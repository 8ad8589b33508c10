/** The memory that `KeyTable` shares with its WebAssembly code (assembly/). Offsets in bytes. */
import {
  FIELD_COUNT_MAX,
  REQUEST_COUNT,
  SCANNED_BYTES_MAX,
} from '../../../protocol/scanner/scanned-request.ts'

/**
 * A subject is all that a permission depends on:
 *
 *     | request code | length | address | length | value | length | value | …
 *
 * The values are those of `AccessKey`, `b`, `topic` and `consumerGroup`. Numbers are int32.
 */
export const GUARD_SUBJECT = 0
export const SUBJECT_BYTES_MAX = 1024
/** Length of that subject if the last check did not know it, else 0. */
export const GUARD_UNKNOWN_BYTES = 1152
/** The number of the `SigningKey` of the last subject that was known. */
export const GUARD_KEY = 1156
/** Room for the peer's host, as records store it. */
export const GUARD_HOST = 1168

/** Words, states and hashes of SHA-1, with a lane for each request. See `addBlocks`. */
const VECTOR_BYTES = 16
export const GUARD_WORDS = 1248
export const GUARD_STATES = GUARD_WORDS + 86 * VECTOR_BYTES
export const GUARD_OUTER_STATES = GUARD_STATES + 5 * VECTOR_BYTES
export const GUARD_BLOCK_COUNTS = GUARD_OUTER_STATES + 5 * VECTOR_BYTES
/** The hash of each request, and one of them in Base64. */
export const GUARD_HASHES = GUARD_BLOCK_COUNTS + VECTOR_BYTES
export const HASH_SLOT_BYTES = 64
export const GUARD_BASE64 = GUARD_HASHES + REQUEST_COUNT * HASH_SLOT_BYTES
/** The fields of one request in the order of their names, with eight bytes for each. */
export const GUARD_ORDER = GUARD_BASE64 + HASH_SLOT_BYTES

/** The signed text of each request. */
export const GUARD_TEXTS = GUARD_ORDER + FIELD_COUNT_MAX * 8
export const TEXT_BYTES = SCANNED_BYTES_MAX + 320
export const GUARD_BYTES = GUARD_TEXTS + REQUEST_COUNT * TEXT_BYTES

/**
 * The items of a name in the table: the states of SHA-1 after the inner and the outer pad. Its
 * values are the numbers of its key in `KeyedHashes`, and as a `SigningKey`.
 */
export const STATE_WORDS = 5
