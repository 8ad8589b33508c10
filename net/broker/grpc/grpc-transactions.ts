/**
 * The id of a transaction has the offset message id of its half message. So the broker keeps no
 * state for it, and a commit works after a reconnect, a restart and a failover.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { parseOffsetMessageId } from '../../../engine/format/message-id.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import {
  TRANSACTION_COMMIT_TYPE,
  TRANSACTION_ROLLBACK_TYPE,
} from '../../../engine/format/sys-flag.ts'
import type { TransactionEnd } from '../../grpc/operations.ts'
import { parseTransactionId } from '../../grpc/protocol/broker-names.ts'
import { Code, StatusError } from '../../grpc/protocol/status.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { TRANSACTION_HALF_TOPIC } from '../../protocol/system-topics.ts'
import { needToSend } from '../base/permissions.ts'
import { checkTopic, notLeading } from './failures.ts'
import type { GatewayParts } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'

export async function endTransaction(
  parts: GatewayParts,
  caller: GrpcCaller,
  { topic, messageId, transactionId, isCommit, isChecked }: TransactionEnd,
): Promise<void> {
  checkTopic(topic)
  caller.authorize(RequestCode.END_TRANSACTION, [needToSend(topic)])
  const transactions = parts.transactions()
  if (transactions === undefined) throw notLeading()
  const id = parseOffsetMessageId(parseTransactionId(transactionId).offsetId)
  const record = id && (await parts.store.readRecord(id.physicalOffset))
  const half = record && decodeMessage(record)
  // After a failover, another message may be at that offset.
  const isNamed =
    half?.topic === TRANSACTION_HALF_TOPIC &&
    half.properties.get(PropertyName.REAL_TOPIC) === topic &&
    half.properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) === messageId
  if (!isNamed) {
    const message = `there is no transaction ${transactionId} of message ${messageId}`
    throw new StatusError(Code.INVALID_TRANSACTION_ID, message)
  }
  await transactions.end({
    producerGroup: half.properties.get(PropertyName.PRODUCER_GROUP) ?? topic,
    tranStateTableOffset: half.queueOffset,
    commitLogOffset: half.physicalOffset,
    commitOrRollback: isCommit ? TRANSACTION_COMMIT_TYPE : TRANSACTION_ROLLBACK_TYPE,
    fromTransactionCheck: isChecked,
    msgId: messageId,
    topic,
    transactionId: undefined,
    bname: undefined,
  })
  await transactions.whenEnded(half.queueOffset)
}
