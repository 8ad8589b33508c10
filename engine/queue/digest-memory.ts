/** The memory that reput shares with its WebAssembly code (assembly/). Offsets in bytes. */

/** Digest of a record: what its unit and its index entries need. */
export const DIGEST_QUEUE = 0
export const DIGEST_RECORD_BYTES = 4
export const DIGEST_QUEUE_OFFSET = 8
export const DIGEST_STORE_TIMESTAMP = 16
export const DIGEST_TAGS_CODE = 24
/** The property DELAY; 0 without it. */
export const DIGEST_DELAY_LEVEL = 28
/** Number of hashes in the list of keys after those of this record. */
export const DIGEST_KEYS_END = 32
/**
 * Number of the following digests that continue its queue, with its store time and without delay
 * levels. Only the first digest of such a run has it; the others have 0.
 */
export const DIGEST_FOLLOWERS = 36
export const DIGEST_BYTES = 40
/** Each digest also gets its unit, see consume-queue-format.ts, in a list behind the digests. */
export const UNIT_RECORD_BYTES = 8
export const UNIT_TAGS_CODE = 12
export const UNIT_BYTES = 20
/** Most digests of one call. */
export const DIGEST_COUNT_MAX = 4096
/** Room in the list of keys: unique keys, keys and tags, as hashes for the index. */
export const KEY_COUNT_MAX = 0x8000

/** An index file as the code sees it, see index-format.ts. */
export const INDEX_SLOT_COUNT = 0
export const INDEX_ENTRY_COUNT = 4
/** Of its header. The code raises the first two. */
export const INDEX_INDEX_COUNT = 8
export const INDEX_USED_SLOT_COUNT = 12
export const INDEX_BEGIN_TIMESTAMP = 16
/** The last record that had keys: its physical offset and its digest. */
export const INDEX_LAST_OFFSET = 24
export const INDEX_LAST_DIGEST = 32
export const INDEX_BYTES = 40
