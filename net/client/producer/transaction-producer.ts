/**
 * Sends transactional messages. RocketMQ: `TransactionMQProducer` and
 * `ClientRemotingProcessor.checkTransactionState`.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { parseOffsetMessageId } from '../../../engine/format/message-id.ts'
import {
  TRANSACTION_COMMIT_TYPE,
  TRANSACTION_NOT_TYPE,
  TRANSACTION_ROLLBACK_TYPE,
} from '../../../engine/format/sys-flag.ts'
import { CheckTransactionStateRequestHeader } from '../../protocol/check-transaction-state.ts'
import { DECISION_REJECTED, EndTransactionRequestHeader } from '../../protocol/end-transaction.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { AsyncScope } from '../instance/async-scope.ts'
import { isCalledFrom } from '../instance/called-from.ts'
import { describeGiven } from '../instance/given-values.ts'
import { invalidOption } from '../instance/option-merge.ts'
import { refusal } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'
import type {
  ReceivedMessage,
  SendableMessage,
  SendOptions,
  SendResult,
} from '../message/message.ts'
import { unwrapMessage } from '../message/namespace.ts'
import { decodeRecords } from '../message/pulled-messages.ts'
import { isDelayed } from './delivery-time.ts'
import { toMessage } from './given-message.ts'
import { Producer } from './producer.ts'
import { type ProducerOptions, parseProducerOptions } from './producer-options.ts'
import { warnUnknownOptions } from './unknown-fields.ts'

/**
 * How a local transaction ended. With `unknown` the message waits, and the broker checks again
 * later.
 */
export type TransactionDecision = 'commit' | 'rollback' | 'unknown'

/** Options of a {@link TransactionProducer}. */
export interface TransactionProducerOptions extends ProducerOptions {
  /** Looks up how the local transaction of a message ended, by its `messageId`. The broker checks
   *  messages without a decision, for example those of a producer that died; any producer of
   *  the group may be asked. An error counts as `unknown`. */
  readonly checkTransaction: (
    message: ReceivedMessage,
  ) => Promise<TransactionDecision> | TransactionDecision
}

/** Result of a transactional send. */
export interface TransactionResult extends SendResult {
  /** How the local transaction ended. */
  readonly decision: TransactionDecision
}

const END_TYPES: Readonly<Record<TransactionDecision, number>> = {
  commit: TRANSACTION_COMMIT_TYPE,
  rollback: TRANSACTION_ROLLBACK_TYPE,
  unknown: TRANSACTION_NOT_TYPE,
}

let instanceCount = 0

/** The first half of a transaction, as its broker finds it. */
interface HalfPosition {
  readonly messageId: string
  readonly queueOffset: number
  readonly physicalOffset: number
}

/**
 * Sends messages that consumers only get when a local transaction succeeds, such as a change in a
 * database. It has all methods of a {@link Producer}.
 *
 * ```ts
 * await producer.sendInTransaction({ topic: 'Orders', body: 'paid' }, async (id) => {
 *   await database.insert({ id, order: 17 })
 * })
 * ```
 */
export class TransactionProducer extends Producer {
  readonly #options: TransactionProducerOptions
  /** Unique ids of messages that are being stored, or whose local transaction runs. */
  readonly #running = new Set<string>()

  /** A check must not have the context of the send that opened its connection. */
  readonly #scope = new AsyncScope()
  /** Calls a function of the application. */
  readonly #call = async (work: () => unknown): Promise<unknown> => await work()

  private constructor(options: TransactionProducerOptions) {
    const config = parseProducerOptions(options)
    super(config, (code) =>
      code === RequestCode.CHECK_TRANSACTION_STATE
        ? (request, connection) => this.#scope.run(() => this.#answer(request, connection))
        : undefined,
    )
    this.#options = options
    // The name is unique, so that a stack shows whether this producer called a function.
    instanceCount += 1
    Object.defineProperty(this.#call, 'name', { value: `agenaTransactions${instanceCount}` })
    const { checkTransaction, ...others } = options
    warnUnknownOptions(others, config.logger)
  }

  /**
   * Starts a producer. It connects to all brokers, because they may check earlier transactions.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`
   */
  static override async start(options: TransactionProducerOptions): Promise<TransactionProducer> {
    if (typeof options?.checkTransaction !== 'function') {
      throw invalidOption('checkTransaction', options?.checkTransaction, 'a function')
    }
    return new TransactionProducer(options)
  }

  /**
   * Waits for the sends and local transactions in progress, then releases all connections. When a
   * local transaction or `checkTransaction` itself calls it, it resolves at once, and the decision
   * still counts.
   */
  override close(): Promise<void> {
    const closing = super.close()
    return isCalledFrom(this.#call.name) ? Promise.race([closing, Promise.resolve()]) : closing
  }

  /**
   * Stores a message out of sight of consumers, then runs the local transaction with the message's
   * unique id. When that returns, the message is delivered; when it throws, the message is dropped,
   * and the error is thrown again. A transaction whose end is not known, for example because the
   * connection to the database broke, should return `unknown`. Any other value counts as that.
   * @throws {ClientError} as `send`, and `CLIENT_REQUEST_REFUSED` when the message is not as safe
   *   as the broker's settings demand; the local transaction has not run then.
   *   `CLIENT_DECISION_REJECTED` when it has run, and the message does not follow its decision
   */
  sendInTransaction(
    message: SendableMessage,
    localTransaction: (messageId: string) => Promise<TransactionDecision | void>,
    options: SendOptions = {},
  ): Promise<TransactionResult> {
    const { track } = this.internals
    return track(async () => {
      if (typeof localTransaction !== 'function') {
        throw invalidOption('localTransaction', localTransaction, 'a function')
      }
      let attemptId = ''
      const onId = (id: string): void => {
        this.#running.delete(attemptId)
        attemptId = id
        this.#running.add(id)
      }
      try {
        const sent = await this.#sendHalf(message, options, onId)
        const decision = await this.#decide(sent, localTransaction)
        return { ...sent, decision }
      } finally {
        this.#running.delete(attemptId)
      }
    })
  }

  /** Runs the local transaction, and tells the broker how it ended. */
  async #decide(
    sent: SendResult,
    localTransaction: (messageId: string) => Promise<TransactionDecision | void>,
  ): Promise<TransactionDecision> {
    let returned: unknown
    try {
      returned = await this.#call(() => localTransaction(sent.messageId))
    } catch (error) {
      await this.#abort(sent)
      throw error
    }
    const decision = this.#decisionOf(returned, sent.messageId)
    const rejection = await this.#end(sent, decision)
    if (rejection !== undefined) throw rejection
    return decision
  }

  /** Rolls back because of an error, which the caller gets instead of a rejection. */
  async #abort(sent: SendResult): Promise<void> {
    const rejection = await this.#end(sent, 'rollback')
    if (rejection !== undefined) this.internals.config.logger.error(rejection.message)
  }

  /** Leaves it to `checkTransaction` when the local transaction returned something else. */
  #decisionOf(returned: unknown, messageId: string): TransactionDecision {
    if (returned === undefined) return 'commit'
    if (isDecision(returned)) return returned
    const { logger } = this.internals.config
    const expected = "'commit', 'rollback', 'unknown' or nothing"
    logger.error(
      `the local transaction of ${messageId} returned ${describeGiven(returned)} instead of ` +
        `${expected}: the broker will ask checkTransaction`,
    )
    return 'unknown'
  }

  async #sendHalf(
    message: SendableMessage,
    options: SendOptions,
    onId: (messageId: string) => void,
  ): Promise<SendResult> {
    if (isDelayed(toMessage(message)) || message.priority !== undefined) {
      const why =
        'message cannot be sent: a transactional message cannot be delayed or have a priority'
      throw new ClientError('CLIENT_MESSAGE_ILLEGAL', why)
    }
    const { config, sendWith } = this.internals
    const properties = [
      [PropertyName.TRANSACTION_PREPARED, 'true'],
      [PropertyName.PRODUCER_GROUP, config.group],
    ] as const
    const sent = await sendWith(message, options, properties, onId)
    if (sent.status === 'SEND_OK') return sent
    await this.#abort(sent)
    const why = `the broker responded with ${sent.status}: the local transaction was not run`
    const responseCode = ResponseCode[sent.status]
    throw new ClientError('CLIENT_REQUEST_REFUSED', why, { responseCode })
  }

  /**
   * Tells the broker the decision. When that fails, the broker asks for it later.
   * @returns the error when the broker rejects it for good
   */
  async #end(sent: SendResult, decision: TransactionDecision): Promise<ClientError | undefined> {
    const { brokers, log, routes } = this.internals.instance
    const { messageId, offsetMessageId, queue, queueOffset } = sent
    const place = parseOffsetMessageId(offsetMessageId)
    const address = routes.masterAddress(queue.brokerName)
    if (decision === 'unknown' || place === undefined || address === undefined) return undefined
    const half = { messageId, queueOffset, physicalOffset: place.physicalOffset }
    try {
      const response = await brokers.invoke(address, this.#endRequest(half, decision, false))
      if (response.code === ResponseCode.SUCCESS) return undefined
      const cause = refusal(response, `broker ${address}`)
      if (!response.extFields.has(DECISION_REJECTED)) throw cause
      const why = `the ${decision} of ${messageId} has no effect: ${cause.message}`
      return new ClientError('CLIENT_DECISION_REJECTED', why, { responseCode: response.code })
    } catch (error) {
      log.failed('transaction', `the broker does not know the end of ${messageId} yet`, error)
      return undefined
    }
  }

  /** Handles CHECK_TRANSACTION_STATE. The answer is a request of its own. */
  async #answer(request: RemotingCommand, connection: Connection): Promise<undefined> {
    const header = decodeHeader(CheckTransactionStateRequestHeader, request.extFields)
    const [record] = await decodeRecords(request.body, header.bname ?? '')
    if (record === undefined) return undefined
    const message = unwrapMessage(this.internals.config.namespace, record.message)
    const { messageId } = message
    const half = {
      messageId,
      queueOffset: header.tranStateTableOffset,
      physicalOffset: header.commitLogOffset,
    }
    connection.invokeOneway(this.#endRequest(half, await this.#check(message), true))
    return undefined
  }

  async #check(message: ReceivedMessage): Promise<TransactionDecision> {
    // The look-up would not find what the local transaction has not finished yet.
    if (this.#running.has(message.messageId)) return 'unknown'
    try {
      const decision = await this.#call(() => this.#options.checkTransaction(message))
      if (isDecision(decision)) return decision
      throw new TypeError(`it returned ${describeGiven(decision)}`)
    } catch (error) {
      const { logger } = this.internals.config
      logger.warn(`checkTransaction failed for ${message.messageId}: ${describeError(error)}`)
      return 'unknown'
    }
  }

  #endRequest(
    { messageId, queueOffset, physicalOffset }: HalfPosition,
    decision: TransactionDecision,
    fromTransactionCheck: boolean,
  ): RemotingCommand {
    const extFields = encodeHeaderFields(EndTransactionRequestHeader, {
      producerGroup: this.internals.config.group,
      tranStateTableOffset: queueOffset,
      commitLogOffset: physicalOffset,
      commitOrRollback: END_TYPES[decision],
      fromTransactionCheck,
      msgId: messageId,
      transactionId: messageId,
    })
    return createRequest(RequestCode.END_TRANSACTION, { extFields })
  }
}

function isDecision(value: unknown): value is TransactionDecision {
  return typeof value === 'string' && Object.hasOwn(END_TYPES, value)
}
