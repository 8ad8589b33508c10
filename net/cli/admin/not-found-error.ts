import { AgenaError } from '../../../engine/base/errors.ts'

type NotFoundErrorCode =
  /**
   * The servers have nothing of that name. Check the name with the command that the message
   * suggests.
   */
  'ADMIN_NOT_FOUND'

/** The servers have nothing of that name. The message says how to find out what they have. */
export class NotFoundError extends AgenaError<NotFoundErrorCode> {
  override readonly name = 'NotFoundError'

  constructor(message: string) {
    super('ADMIN_NOT_FOUND', message)
  }
}
