import { AgenaError } from '../../../engine/base/errors.ts'

/** Codes of {@link TransferError}. */
export type TransferErrorCode =
  /** A line is no exported message. */
  | 'TRANSFER_LINE_INVALID'
  /** A signal ended the transfer. */
  | 'TRANSFER_INTERRUPTED'
  /** The store has no such topic or queue. */
  | 'TRANSFER_TOPIC_UNKNOWN'
  /** An import into a store with a tier. */
  | 'TRANSFER_STORE_TIERED'
  /** A place has no tier, or those of several brokers. */
  | 'TRANSFER_TIER_UNKNOWN'

/** The failure of an export or import. */
export class TransferError extends AgenaError<TransferErrorCode> {
  override readonly name = 'TransferError'
}
