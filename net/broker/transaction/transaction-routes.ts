/**
 * END_TRANSACTION (37) and RESUME_CHECK_HALF_MESSAGE (323), and two requests that RocketMQ does not
 * have.
 */

import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { parseOffsetMessageId } from '../../../engine/format/message-id.ts'
import {
  TRANSACTION_COMMIT_TYPE,
  TRANSACTION_ROLLBACK_TYPE,
} from '../../../engine/format/sys-flag.ts'
import type { Store } from '../../../workers/store/store.ts'
import { DECISION_REJECTED, EndTransactionRequestHeader } from '../../protocol/end-transaction.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import {
  DecideTransactionRequestHeader,
  DecideTransactionResponseHeader,
  ListOpenTransactionsRequestHeader,
  OpenTransactions,
} from '../../protocol/open-transaction.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { ResumeCheckHalfMessageRequestHeader } from '../../protocol/resume-check-half-message.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, isOneway, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { BrokerError } from '../base/broker-error.ts'
import { needToSend, needToUpdate } from '../base/permissions.ts'
import type { Route } from '../base/routes.ts'
import { DecisionRejected } from './decision-check.ts'
import type { Transactions } from './transactions.ts'

/** Most transactions of one answer. */
const LIST_COUNT_MAX = 1000
/** Longer than the ids that clients make. */
const LOGGED_ID_CHARS_MAX = 64

export interface TransactionRouteParts {
  readonly transactions: Transactions
  readonly store: Pick<Store, 'readRecord'>
  readonly guard: Pick<AccessGuard, 'checkRecord' | 'readableTopics'>
  readonly logger: Logger
}

export function transactionRoutes(parts: TransactionRouteParts): readonly Route[] {
  const { guard, store, transactions } = parts
  const log = new LimitedLogger(parts.logger)
  return [
    [
      RequestCode.END_TRANSACTION,
      async (request, connection) => {
        const { commitLogOffset } = decodeHeader(EndTransactionRequestHeader, request.extFields)
        const readHalf = () => store.readRecord(commitLogOffset)
        await guard.checkRecord(readHalf, needToSend, request, connection)
        try {
          return await end(transactions, request)
        } catch (error) {
          if (!(error instanceof DecisionRejected)) throw error
          return rejection(error, request, log)
        }
      },
    ],
    [
      RequestCode.RESUME_CHECK_HALF_MESSAGE,
      (request, connection) => resume(parts, request, connection),
    ],
    [RequestCode.LIST_OPEN_TRANSACTIONS, (request, connection) => list(parts, request, connection)],
    [RequestCode.DECIDE_TRANSACTION, (request) => decide(transactions, request)],
  ]
}

/** EndTransactionProcessor.processRequest. Producers send it one-way. */
function end(
  transactions: Transactions,
  request: RemotingCommand,
): undefined | Promise<RemotingCommand | undefined> {
  const header = decodeHeader(EndTransactionRequestHeader, request.extFields)
  const { commitOrRollback } = header
  const isDecided =
    commitOrRollback === TRANSACTION_COMMIT_TYPE || commitOrRollback === TRANSACTION_ROLLBACK_TYPE
  // The producer does not know yet, and is asked later. As in Java, it gets no answer.
  if (!isDecided) {
    transactions.open.noteUnknown(header)
    return undefined
  }
  const accepted = transactions.end(header)
  if (!isOneway(request)) return answer(transactions, request, header, accepted)
  return accepted?.then(() => undefined)
}

function rejection(
  { message: remark, responseCode }: DecisionRejected,
  request: RemotingCommand,
  log: LimitedLogger,
): RemotingCommand | undefined {
  const { commitOrRollback, msgId } = decodeHeader(EndTransactionRequestHeader, request.extFields)
  const isMissing = responseCode === ResponseCode.SYSTEM_ERROR
  const isCommit = commitOrRollback === TRANSACTION_COMMIT_TYPE
  if (isMissing && isCommit) {
    const id = msgId.slice(0, LOGGED_ID_CHARS_MAX)
    log.error('missing', `the commit of transaction ${id} is rejected: ${remark}`)
  }
  if (isOneway(request)) return undefined
  // A message that is gone needs no rollback.
  const extFields = new Map(isMissing && !isCommit ? [] : [[DECISION_REJECTED, 'true']])
  return createResponse(request, responseCode, { remark, extFields })
}

async function answer(
  transactions: Transactions,
  request: RemotingCommand,
  header: EndTransactionRequestHeader,
  accepted: Promise<void> | undefined,
): Promise<RemotingCommand> {
  await accepted
  await transactions.whenEnded(header.tranStateTableOffset)
  return createResponse(request, ResponseCode.SUCCESS)
}

/** AdminBrokerProcessor.resumeCheckHalfMessage. */
async function resume(
  { guard, store, transactions }: TransactionRouteParts,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  const { msgId } = decodeHeader(ResumeCheckHalfMessageRequestHeader, request.extFields)
  const id = parseOffsetMessageId(msgId)
  if (id === undefined) {
    throw new BrokerError(ResponseCode.SYSTEM_ERROR, `${msgId} is no offset message id`)
  }
  const readHalf = () => store.readRecord(id.physicalOffset)
  await guard.checkRecord(readHalf, needToUpdate, request, connection)
  await transactions.resume(id.physicalOffset)
  return createResponse(request, ResponseCode.SUCCESS)
}

async function list(
  { guard, transactions }: TransactionRouteParts,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  const header = decodeHeader(ListOpenTransactionsRequestHeader, request.extFields)
  const maxNum = Math.min(Math.max(1, header.maxNum), LIST_COUNT_MAX)
  const mayRead = guard.readableTopics(request, connection)
  const page = await transactions.open.list({ ...header, maxNum, mayRead })
  const body = encodeBody(OpenTransactions, { ...page, isFiltered: !mayRead(header.topic ?? '*') })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

async function decide(
  transactions: Transactions,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { isCommit, msgId } = decodeHeader(DecideTransactionRequestHeader, request.extFields)
  const outcome = await transactions.open.decide(msgId, isCommit)
  const extFields = encodeHeaderFields(DecideTransactionResponseHeader, { outcome })
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}
