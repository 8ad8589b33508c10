import { CheckTransactionStateRequestHeader } from '../../protocol/check-transaction-state.ts'
import type { ConsumerRunningInfo } from '../../protocol/consumer-running-info.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { TRANSACTION_HALF_TOPIC } from '../../protocol/system-topics.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createRequest } from '../../remoting/remoting-command.ts'

/** How the broker reaches a client by itself, in the client's protocol. */
export interface ClientChannel {
  /** For requests that only the remoting protocol has. Undefined for other clients. */
  readonly remoting: Connection | undefined
  /** The consume type for admin tools, which track no messages of a `CONSUME_POP` group. */
  readonly listedType?: string
  /** Has a consumer without `remoting` consume one record. @returns whether it has succeeded */
  consume?(record: Buffer): Promise<boolean>
  /** The state of a consumer without `remoting`. */
  readonly runningInfo?: ((withStacks: boolean) => Promise<ConsumerRunningInfo>) | undefined
  /** The producer replies by ending the transaction, if it can. */
  checkTransaction(question: TransactionQuestion): void
  /** It was removed from its groups, because its heartbeat would now be rejected. */
  onRevoked?(rejection: string): void
}

/** An undecided transaction. */
export interface TransactionQuestion {
  /** The message as its producer has sent it, and its topic. */
  readonly record: Buffer
  readonly topic: string
  readonly uniqueKey: string | undefined
  /** The place of the half message. */
  readonly brokerName: string
  readonly queueOffset: number
  readonly physicalOffset: number
  readonly offsetMessageId: string
}

export class RemotingChannel implements ClientChannel {
  readonly remoting: Connection

  constructor(connection: Connection) {
    this.remoting = connection
  }

  checkTransaction(question: TransactionQuestion): void {
    const extFields = encodeHeaderFields(CheckTransactionStateRequestHeader, {
      topic: TRANSACTION_HALF_TOPIC,
      tranStateTableOffset: question.queueOffset,
      commitLogOffset: question.physicalOffset,
      msgId: question.uniqueKey,
      transactionId: question.uniqueKey,
      offsetMsgId: question.offsetMessageId,
      bname: question.brokerName,
    })
    const parts = { extFields, body: question.record }
    this.remoting.invokeOneway(createRequest(RequestCode.CHECK_TRANSACTION_STATE, parts))
  }
}
