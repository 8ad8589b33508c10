import { AgenaError } from '../../../engine/base/errors.ts'

/** Codes of {@link ConfigFileError}. */
export type ConfigFileErrorCode =
  /**
   * Neither a table's file nor its backup can be read. Correct or restore the file that the message
   * names.
   */
  'BROKER_TABLE_UNREADABLE'

/**
 * A table of the broker cannot be read. The broker does not start, so that it never replaces the
 * file.
 */
export class ConfigFileError extends AgenaError<ConfigFileErrorCode> {
  override readonly name = 'ConfigFileError'
}
