import { AgenaError } from '../../engine/base/errors.ts'

/** Codes of {@link ConsoleError}. */
export type ConsoleErrorCode =
  /**
   * The console would let everybody in the network read or change the cluster, or bypass mutual
   * TLS. Enable access control and let each user sign in, or do what the message says.
   */
  'CONSOLE_EXPOSED'

/** The console refuses to start. */
export class ConsoleError extends AgenaError<ConsoleErrorCode> {
  override readonly name = 'ConsoleError'
}
