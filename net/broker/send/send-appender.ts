/**
 * The slow path, and the reference for the fast one: appends the messages of one decoded send to
 * the log, or says why not (SendMessageProcessor.sendMessage, sendBatchMessage).
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { offsetMessageIdOf, type UniqueMessageIds } from '../../../engine/format/message-id.ts'
import {
  decodeProperties,
  encodeProperties,
  propertiesToString,
} from '../../../engine/format/properties-codec.ts'
import { createRecordSource, type RecordSource } from '../../../engine/format/record-encoder.ts'
import { PROPERTIES_MAX_BYTES } from '../../../engine/format/record-format.ts'
import { TRANSACTION_NOT_TYPE, withTransactionType } from '../../../engine/format/sys-flag.ts'
import { AppendOutcome } from '../../../engine/log/append-outcome.ts'
import type { ThreadedStore } from '../../../workers/threaded-store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SendMessageRequestHeader } from '../../protocol/send-message.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, isOneway, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import { connectionState } from '../base/connection-state.ts'
import type { Durability } from '../base/durability.ts'
import { setProperties } from '../base/message-source.ts'
import { type PutHook, type PutMessage, type PutPlace, redirect } from '../base/put-hooks.ts'
import { outcomeError } from '../base/store-failure.ts'
import { hasRoomToGrow } from '../base/stored-again.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { isDeadLetter, type RetryRules, redirectFailed } from '../retry/dead-letters.ts'
import { appendBatch, appendBatchWhole, NUL_IN_PROPERTIES } from './batch-append.ts'
import { unwrapRolled } from './rolled-send.ts'
import type { SendAcks } from './send-acks.ts'
import { isHalfMessage, isWholeBatch, type SendAdmission } from './send-admission.ts'
import type { SendBacklog } from './send-backlog.ts'
import { SendProperties, stampOf } from './send-properties.ts'
import { setSend } from './send-request.ts'
import { sendResponseFields } from './send-response.ts'
import type { SendTarget } from './send-target.ts'

/** Longer unique keys are left out of the response. */
const UNIQUE_KEY_BYTES_MAX = 256

/** What a send has to wait for: its new topic to be saved, a flush, or the next segment. */
export type Obstacle = 'topic' | 'flush' | 'segment'

export interface SendAppenderParts extends RetryRules {
  readonly config: BrokerConfig
  readonly store: ThreadedStore
  readonly admission: SendAdmission
  readonly acks: SendAcks
  readonly backlog: SendBacklog
  readonly durability: Durability
  readonly putHooks: readonly PutHook[]
  /** For messages without a unique key. */
  readonly uniqueIds: UniqueMessageIds
  /** The broker's address as records store it. */
  readonly storeHost: Buffer
}

/** A send that has passed all checks. */
interface Send {
  readonly header: SendMessageRequestHeader
  readonly properties: SendProperties
  readonly target: SendTarget
  readonly queueId: number
  readonly uniqueKey: string | undefined
}

/** Where the messages of a send are. */
interface Stored {
  readonly place: PutPlace
  readonly messageCount: number
  readonly queueOffset: number
  /** Of each record. */
  readonly physicalOffsets: readonly number[]
  /** The batch is one record. */
  readonly isWhole: boolean
}

export class SendAppender {
  /** Stored sends since the start. A batch is one. */
  sendCount = 0
  readonly #parts: SendAppenderParts
  readonly #source = createRecordSource()
  readonly #stamp: string

  constructor(parts: SendAppenderParts) {
    this.#parts = parts
    this.#source.storeHost = parts.storeHost
    this.#stamp = stampOf(parts.config)
  }

  /**
   * Appends the message or batch of one request, and adds its acknowledgement.
   * @returns what it has to wait for; undefined when it is appended
   * @throws {BrokerError} with RocketMQ's code and remark
   * @throws {StoreError} when the log takes no messages
   */
  append(
    request: RemotingCommand,
    sent: SendMessageRequestHeader,
    connection: Connection,
  ): Obstacle | undefined {
    const { admission, backlog, durability, store } = this.#parts
    if (durability.isWaitedFor) durability.check()
    const header = unwrapRolled(sent)
    const target = admission.admit(header, connection)
    if (target === undefined) return 'topic'
    if (backlog.isFull(connectionState(connection).waitingBytes)) return 'flush'
    const send = this.#prepare(header, request.body, target, connection)
    const stored = header.batch || isWholeBatch(header) ? this.#storeBatch(send) : this.#store(send)
    if (stored === AppendOutcome.NOT_READY) return 'segment'
    if (typeof stored === 'number') throw outcomeError(stored, store)
    this.#acknowledge(request, connection, send, stored)
    return undefined
  }

  /** Checks a send, and fills the source of its record. */
  #prepare(
    header: SendMessageRequestHeader,
    body: Buffer,
    target: SendTarget,
    connection: Connection,
  ): Send {
    const { admission, store, uniqueIds } = this.#parts
    admission.checkBody(body)
    const askedId = target.queueIdFor(header, connection)
    const properties = new SendProperties(header.properties ?? '')
    // Java makes a key for single messages only. A batch has the key of its sender, or none.
    const made = properties.uniqueKey === undefined && !header.batch ? uniqueIds.next() : undefined
    const keys = new Map(
      made === undefined ? [] : [[PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, made]],
    )
    const bytes = properties.stored(this.#stamp + propertiesToString(keys))
    // The properties of a failed message are shortened when it becomes a dead letter.
    const isFailed = target.retryGroup !== undefined && properties.delayLevel > 0
    if (bytes.length > PROPERTIES_MAX_BYTES && !isFailed) {
      throw outcomeError(AppendOutcome.PROPERTIES_TOO_LONG, store)
    }
    if (properties.holdsNul) throw illegal(NUL_IN_PROPERTIES)
    admission.checkFeatures(header, properties)
    const priority = header.batch ? undefined : properties.priority
    const queueId = priority === undefined ? askedId : target.queueIdOfPriority(priority)
    const send = { header, properties, target, queueId, uniqueKey: made ?? properties.uniqueKey }
    const source = this.#source
    setSend(source, header, body, send)
    setProperties(source, bytes)
    source.bornHost = connectionState(connection).bornHost
    // As in Java, the property alone decides. With the flag, no queue would get the message.
    source.sysFlag = withTransactionType(source.sysFlag, TRANSACTION_NOT_TYPE)
    return send
  }

  #store(send: Send): Stored | AppendOutcome {
    const { log } = this.#parts.store
    const message = this.#putMessage(send)
    const place: PutPlace = this.#redirect(message, send) ?? ownPlace(send)
    const isFinal = message.deadLetterGroup !== undefined
    if (!isFinal && !hasRoomToGrow(this.#source, log)) return AppendOutcome.SEGMENT_TOO_SMALL
    const outcome = log.append(this.#source, place.tail)
    if (outcome !== AppendOutcome.APPENDED) return outcome
    const { lastPhysicalOffset, lastQueueOffset: queueOffset } = log
    place.onAppended?.()
    return {
      place,
      messageCount: 1,
      queueOffset,
      physicalOffsets: [lastPhysicalOffset],
      isWhole: false,
    }
  }

  #putMessage({ header, properties, target: { retryGroup } }: Send): PutMessage {
    const { delayLevel, isTimed } = properties
    const isDead = retryGroup !== undefined && isDeadLetter(this.#parts, retryGroup, header)
    if (Number.isNaN(delayLevel) && !isDead) throw illegal('the delay level (DELAY) is no number')
    if (isDead) markDeadLetter(this.#source)
    return {
      source: this.#source,
      deadLetterGroup: isDead ? retryGroup : undefined,
      delayLevel,
      isHalf: isHalfMessage(header, properties),
      isTimed,
    }
  }

  /** Lets the hooks decide. @returns undefined when the message goes to its own queue */
  #redirect(message: PutMessage, { target: { retryGroup } }: Send): PutPlace | undefined {
    const { putHooks, store } = this.#parts
    return retryGroup !== undefined && message.delayLevel > 0
      ? redirectFailed(putHooks, message, retryGroup, store.log)
      : redirect(putHooks, message)
  }

  #storeBatch(send: Send): Stored | AppendOutcome {
    const place = ownPlace(send)
    // As in Java: old clients send batches without a key, and cannot split one that is kept whole.
    const isWhole = send.target.keepsBatches && send.uniqueKey !== undefined
    this.#parts.admission.checkBatch(send.header, send.properties, send.target)
    const append = isWhole ? appendBatchWhole : appendBatch
    const batch = append(this.#parts.store.log, this.#source, place.tail)
    if (batch.fault !== undefined) throw illegal(batch.fault)
    return batch.outcome === AppendOutcome.APPENDED ? { ...batch, place, isWhole } : batch.outcome
  }

  #acknowledge(request: RemotingCommand, connection: Connection, send: Send, stored: Stored): void {
    const { acks, config, durability, store, storeHost } = this.#parts
    const { place, messageCount, queueOffset, physicalOffsets } = stored
    const byteCount = store.log.appendedOffset - physicalOffsets[0]!
    // As in Java, a message counts for the topic that it is stored in.
    place.stats.count(messageCount, byteCount)
    this.sendCount += 1
    const waits = durability.isWaitedFor && send.properties.waitsForFlush && !isOneway(request)
    const ack = acks.add(connection, waits, 1, messageCount, byteCount)
    ack.countLatency(place.stats.latencyOf(place.tail.queueId), 1)
    if (isOneway(request)) return
    const isKept = Buffer.byteLength(send.uniqueKey ?? '') <= UNIQUE_KEY_BYTES_MAX
    const key = isKept ? send.uniqueKey : undefined
    const ids = physicalOffsets.map((at) => offsetMessageIdOf(storeHost, 0, storeHost.length, at))
    const extFields = sendResponseFields(
      {
        msgId: ids.join(','),
        queueId: send.queueId,
        queueOffset,
        transactionId: key,
        // By this a client recognises a batch that is one record.
        batchUniqId: stored.isWhole ? key : undefined,
        recallHandle: place.recallHandle,
      },
      config,
    )
    ack.response = createResponse(request, ResponseCode.SUCCESS, { extFields })
  }
}

function ownPlace({ target, queueId }: Send): PutPlace {
  return { tail: target.tail(queueId), stats: target.stats }
}

function illegal(remark: string): BrokerError {
  return new BrokerError(ResponseCode.MESSAGE_ILLEGAL, remark)
}

/** Marks a message like Java when its group has used up its retries. */
function markDeadLetter(source: RecordSource): void {
  const { propertiesStart, propertiesEnd } = source
  const properties = decodeProperties(source.properties, propertiesStart, propertiesEnd)
  properties.set(PropertyName.DELAY_TIME_LEVEL, '-1')
  setProperties(source, encodeProperties(properties))
}
