import { AgenaError, systemErrorCode } from '../../../engine/base/errors.ts'

/** Codes of {@link TransferError}. */
export type TransferErrorCode =
  /** A line of the input is not an exported message. Correct the line that the message names. */
  | 'TRANSFER_LINE_INVALID'
  /**
   * A signal ended the transfer. Repeat an export. Before you repeat an import, check which
   * messages it has stored.
   */
  | 'TRANSFER_INTERRUPTED'
  /** The store has no such topic or queue. List them with `agena store inspect`. */
  | 'TRANSFER_TOPIC_UNKNOWN'
  /** The source has no users, so the copy would remove all of the target. Check the source. */
  | 'TRANSFER_USERS_MISSING'
  /**
   * A file or folder of a migration cannot be read or written, or is the wrong one. Check its path,
   * its permissions and the free space, and repeat the command.
   */
  | 'TRANSFER_FILE_UNUSABLE'
  /** The target of an import has a tier. Send the messages to its broker with `agena produce`. */
  | 'TRANSFER_STORE_TIERED'
  /**
   * A place has no tier or those of several brokers, or its tier lacks a state or a range. Name one
   * as `PREFIX/BROKER_NAME`, and see what `agena store tier list --states` shows.
   */
  | 'TRANSFER_TIER_UNKNOWN'

/** The failure of an export or import. */
export class TransferError extends AgenaError<TransferErrorCode> {
  override readonly name = 'TransferError'
}

/**
 * Names the purpose of file operations in their error, which may not even have the path.
 * @throws {TransferError} `TRANSFER_FILE_UNUSABLE`
 */
export async function withFiles<T>(purpose: string, work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (cause) {
    if (cause instanceof AgenaError || systemErrorCode(cause) === undefined) throw cause
    throw new TransferError('TRANSFER_FILE_UNUSABLE', `cannot ${purpose}`, { cause })
  }
}
