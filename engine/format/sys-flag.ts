/** Reads and changes a message's `sysFlag`, see sys-flag-bits.ts. */
import {
  COMPRESSED_FLAG,
  COMPRESSION_LZ4_TYPE,
  COMPRESSION_MASK,
  COMPRESSION_ZLIB_TYPE,
  COMPRESSION_ZSTD_TYPE,
  TRANSACTION_MASK,
  TRANSACTION_PREPARED_TYPE,
  TRANSACTION_ROLLBACK_TYPE,
} from './sys-flag-bits.ts'

export * from './sys-flag-bits.ts'

/** Compression of a body. RocketMQ never assigned a type for `unknown`. */
export type Compression = 'none' | 'lz4' | 'zstd' | 'zlib' | 'unknown'

/** Compression of a body (RocketMQ's `CompressionType.findByValue`). */
export function compressionOf(sysFlag: number): Compression {
  if ((sysFlag & COMPRESSED_FLAG) === 0) return 'none'
  switch (sysFlag & COMPRESSION_MASK) {
    case COMPRESSION_LZ4_TYPE:
      return 'lz4'
    case COMPRESSION_ZSTD_TYPE:
      return 'zstd'
    case 0:
    case COMPRESSION_ZLIB_TYPE:
      return 'zlib'
    default:
      return 'unknown'
  }
}

/** One of the four `TRANSACTION_…_TYPE` values. */
export function transactionTypeOf(sysFlag: number): number {
  return sysFlag & TRANSACTION_MASK
}

/** `sysFlag` with its transaction state replaced by one of the `TRANSACTION_…_TYPE` values. */
export function withTransactionType(sysFlag: number, type: number): number {
  return (sysFlag & ~TRANSACTION_MASK) | type
}

/**
 * Whether a message gets a place in its queue. Prepared and rolled-back halves of a transaction do
 * not.
 */
export function entersConsumeQueue(sysFlag: number): boolean {
  const type = transactionTypeOf(sysFlag)
  return type !== TRANSACTION_PREPARED_TYPE && type !== TRANSACTION_ROLLBACK_TYPE
}
