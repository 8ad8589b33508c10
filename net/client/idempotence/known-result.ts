import { isPartialFailure } from '../consumer/listener-outcome.ts'
import type { ConsumeContext, ConsumeResult } from '../consumer/push-options.ts'
import { ClientError } from '../message/client-error.ts'

/**
 * Whether all messages of a call are consumed. A later `'rollback'` would deliver messages again
 * that are marked as done, so listeners that commit by themselves are refused.
 * @throws {ClientError} `CLIENT_OPTION_INVALID`
 */
export function isConsumed(result: ConsumeResult, context: ConsumeContext): boolean {
  if (context.autoCommit && result !== 'commit' && result !== 'rollback') {
    return result === 'success' || (isPartialFailure(result) && result.failed.length === 0)
  }
  throw new ClientError(
    'CLIENT_OPTION_INVALID',
    'an idempotent listener cannot commit by itself: return success or later, with autoCommit',
  )
}
