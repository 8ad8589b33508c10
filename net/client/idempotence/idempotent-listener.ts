import type { ConsumeContext, ConsumeResult } from '../consumer/push-options.ts'
import type { ReceivedMessage } from '../message/message.ts'

/**
 * Listener for {@link idempotent}. With a {@link TransactionStore} it gets the transaction, in
 * which it must do its work. It leaves `context.autoCommit` true. If it fails single messages, the
 * transaction is rolled back, and repeated with the others.
 */
export type IdempotentListener<Transaction = undefined> = (
  messages: readonly ReceivedMessage[],
  context: ConsumeContext,
  transaction: Transaction,
) => Promise<ConsumeResult>
