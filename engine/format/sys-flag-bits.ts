/**
 * The bits of a message's `sysFlag`, as in RocketMQ's `MessageSysFlag`.
 *
 *     ┌───────┬───────────────────────────────────────────────┐
 *     │ 0     │ the body is compressed                        │
 *     │ 1     │ several tags                                  │
 *     │ 2, 3  │ transaction state                             │
 *     │ 4     │ the born host is IPv6                         │
 *     │ 5     │ the store host is IPv6                        │
 *     │ 6     │ the body is a batch that the consumer unwraps │
 *     │ 7     │ the record holds a whole batch                │
 *     │ 8..10 │ compression: 0 and 3 zlib, 1 LZ4, 2 Zstandard │
 *     └───────┴───────────────────────────────────────────────┘
 *
 * Code in `assembly` folders imports these constants too, so this file has nothing else.
 */

/** The body is compressed. {@link compressionOf} returns the algorithm. */
export const COMPRESSED_FLAG = 0x1

/** Messages of this topic may have several tags. */
export const MULTI_TAGS_FLAG = 0x1 << 1

/** Values of the two bits for the transaction state. */
export const TRANSACTION_NOT_TYPE = 0
export const TRANSACTION_PREPARED_TYPE = 0x1 << 2
export const TRANSACTION_COMMIT_TYPE = 0x2 << 2
export const TRANSACTION_ROLLBACK_TYPE = 0x3 << 2
export const TRANSACTION_MASK = TRANSACTION_ROLLBACK_TYPE

/** The host that sent the message has a 16-byte address. */
export const BORN_HOST_V6_FLAG = 0x1 << 4
/** The broker that stored the message has a 16-byte address. */
export const STORE_HOST_V6_FLAG = 0x1 << 5

/** The body is a batch that the consumer has to unwrap. */
export const NEED_UNWRAP_FLAG = 0x1 << 6
/** The record holds a whole batch, see inner-batch.ts. */
export const INNER_BATCH_FLAG = 0x1 << 7

/** Values of the three bits for the compression type. 0 means zlib, as before the bits existed. */
export const COMPRESSION_LZ4_TYPE = 0x1 << 8
export const COMPRESSION_ZSTD_TYPE = 0x2 << 8
export const COMPRESSION_ZLIB_TYPE = 0x3 << 8
/** The bits of the compression type. */
export const COMPRESSION_MASK = 0x7 << 8
