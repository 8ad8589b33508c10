/**
 * The slow path of remoting, and the reference for the fast one: gives a decoded request to
 * {@link SendOperation}, and makes its response.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { offsetMessageIdOf, type UniqueMessageIds } from '../../../engine/format/message-id.ts'
import { propertyToString } from '../../../engine/format/properties-codec.ts'
import { TRANSACTION_NOT_TYPE, withTransactionType } from '../../../engine/format/sys-flag.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { SendLink } from '../../protocol/linked-send.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ACCESS_KEY } from '../../protocol/request-signature.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { ESCAPED_FIELD, type SendMessageRequestHeader } from '../../protocol/send-message.ts'
import type { Connection } from '../../remoting/connection.ts'
import { UTF8_BYTES_MAX } from '../../remoting/header-binary.ts'
import { createResponse, isOneway, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { LateAnswer } from '../base/durability.ts'
import type { Allowance } from '../limits/allowance.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { unwrapRolled } from './rolled-send.ts'
import { type Obstacle, Send, type SendWaiter } from './send.ts'
import { checkBatch, checkFeatures, isBatch, isHalfMessage } from './send-features.ts'
import { SendLinks } from './send-links.ts'
import type { SendOperation } from './send-operation.ts'
import { SendProperties } from './send-properties.ts'
import { setSend } from './send-request.ts'
import { sendResponseFields } from './send-response.ts'
import type { SendTarget } from './send-target.ts'
import { withoutSpentTimes } from './sent-on.ts'

/** Longer unique keys are left out of the response. */
const UNIQUE_KEY_BYTES_MAX = 256

export interface SendAppenderParts {
  readonly config: BrokerConfig
  readonly operation: SendOperation
  /** For messages without a unique key. */
  readonly uniqueIds: UniqueMessageIds
  /** The broker's address as records store it. */
  readonly storeHost: Buffer
}

export class SendAppender {
  readonly #parts: SendAppenderParts
  readonly #stamp: Buffer
  readonly #send = new Send()
  readonly #properties = new SendProperties()

  constructor(parts: SendAppenderParts) {
    this.#parts = parts
    this.#stamp = Buffer.from(parts.operation.stamp)
  }

  /** See {@link SendOperation.append}. */
  append(
    request: RemotingCommand,
    sent: SendMessageRequestHeader,
    connection: Connection,
    allowance: Allowance | undefined,
  ): Obstacle | undefined {
    const { operation } = this.#parts
    const send = this.#send
    const isLinked = request.code === RequestCode.SEND_LINKED_MESSAGE
    const links = isLinked ? SendLinks.of(connection) : undefined
    links?.check(decodeHeader(SendLink, request.extFields))
    operation.checkDurability()
    const header = withoutSpentTimes(unwrapRolled(sent))
    const target = operation.admission.admit(header, connection, isOneway(request))
    if (target === undefined) return 'topic'
    send.queueId = target.queueIdFor(header, connection, isOneway(request))
    setSend(send.source, header, request.body)
    const uniqueKey = this.#setProperties(header, target)
    send.isOneway = isOneway(request)
    send.waitsForSafety &&= !send.isOneway
    send.isEscaped = request.extFields.has(ESCAPED_FIELD)
    send.userName = request.extFields.get(ACCESS_KEY) ?? ''
    send.allowance = allowance
    const waiter = new RemotingWaiter(connection, links)
    const obstacle = operation.append(send, target, connection, waiter)
    if (obstacle !== undefined) return obstacle
    links?.noteAppended()
    connection.deferResponse()
    if (!send.isOneway) waiter.response = this.#responseTo(request, uniqueKey)
    return undefined
  }

  /** Checks the properties, and sets them and what they say. @returns the unique key */
  #setProperties(header: SendMessageRequestHeader, target: SendTarget): string | undefined {
    const send = this.#send
    const properties = this.#properties.readText(header.properties ?? '')
    checkFeatures(header, properties)
    // Java makes a key for single messages only. A batch has the key of its sender, or none.
    const sentKey = properties.uniqueKey
    const lacksKey = sentKey === undefined && !header.batch
    const made = lacksKey ? this.#parts.uniqueIds.next() : undefined
    const key = made && propertyToString(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, made)
    const uniqueKey = made ?? sentKey
    properties.store(send.source, this.#stamp, key)
    // As in Java, the property alone decides. With the flag, no queue would get the message.
    send.source.sysFlag = withTransactionType(header.sysFlag, TRANSACTION_NOT_TYPE)
    send.form = 'single'
    if (isBatch(header)) {
      checkBatch(header, properties, target)
      // As in Java: old clients send batches without a key, and cannot split one that is kept
      // whole.
      send.form = target.keepsBatches && uniqueKey !== undefined ? 'whole' : 'batch'
    }
    send.priority = header.batch ? undefined : properties.priority
    send.delayLevel = properties.delayLevel
    send.isTimed = properties.isTimed
    send.isHalf = isHalfMessage(header, properties)
    send.maxReconsumeTimes = header.maxReconsumeTimes
    send.waitsForSafety = properties.waitsForFlush
    return uniqueKey
  }

  #responseTo(request: RemotingCommand, uniqueKey: string | undefined): RemotingCommand {
    const { config, storeHost } = this.#parts
    const { form, physicalOffset, physicalOffsets } = this.#send
    const { queueId, queueOffset, recallHandle } = this.#send
    const key = uniqueKey !== undefined && fitsResponse(uniqueKey) ? uniqueKey : undefined
    const idOf = (at: number): string => offsetMessageIdOf(storeHost, 0, storeHost.length, at)
    const prepared = sendResponseFields(
      {
        msgId: physicalOffsets?.map(idOf).join(',') ?? idOf(physicalOffset),
        queueId,
        queueOffset,
        transactionId: key,
        // By this a client recognises a batch that is one record.
        batchUniqId: form === 'whole' ? key : undefined,
        recallHandle,
      },
      config,
      request.serializeType,
    )
    return createResponse(request, ResponseCode.SUCCESS, { prepared })
  }
}

function fitsResponse(uniqueKey: string): boolean {
  const isShort = uniqueKey.length * UTF8_BYTES_MAX <= UNIQUE_KEY_BYTES_MAX
  return isShort || Buffer.byteLength(uniqueKey) <= UNIQUE_KEY_BYTES_MAX
}

/** Sends the response to a decoded request, which its connection has deferred. */
export class RemotingWaiter implements SendWaiter {
  /** Undefined for a one-way send. */
  response: RemotingCommand | undefined
  readonly #connection: Connection
  readonly #links: SendLinks | undefined

  constructor(connection: Connection, links?: SendLinks) {
    this.#connection = connection
    this.#links = links
  }

  onStored(): void {
    this.#respond(this.response)
  }

  onLate({ code, remark }: LateAnswer): void {
    this.#respond(this.response && { ...this.response, code, remark })
  }

  onFailed(code: number, remark: string): void {
    this.#links?.forget()
    this.#respond(this.response && createResponse(this.response, code, { remark }))
  }

  #respond(response: RemotingCommand | undefined): void {
    this.#connection.completeResponse()
    if (response !== undefined) this.#connection.send(response)
  }
}
