import { AgenaError } from '../../../engine/base/errors.ts'

type UnsupportedErrorCode =
  /** Agena does not have this subcommand of `mqadmin`. Use `mqadmin` for RocketMQ's brokers. */
  'ADMIN_UNSUPPORTED'

/** A subcommand of `mqadmin` that exists only so that its absence is explained. */
export class UnsupportedError extends AgenaError<UnsupportedErrorCode> {
  override readonly name = 'UnsupportedError'

  constructor(message: string) {
    super('ADMIN_UNSUPPORTED', message)
  }
}
