/**
 * The one way of a send into the log, for every protocol (SendMessageProcessor.sendMessage):
 *
 *     admission ─▶ obstacleFor ─▶ append: checks, priority, hooks, log, statistics ─▶ SendWaiter
 *         └────────────┴─────────────┴──▶ an Obstacle: SendWaits.hold, and the same steps again
 *
 * The WebAssembly code in fast/ does the same for many remoting sends at once.
 */

import { StoreError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeProperties, encodeProperties } from '../../../engine/format/properties-codec.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { PROPERTIES_MAX_BYTES } from '../../../engine/format/record-format.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'
import { AppendOutcome, type Store } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Peer } from '../../remoting/peer.ts'
import { BrokerError } from '../base/broker-error.ts'
import { connectionState } from '../base/connection-state.ts'
import type { Durability } from '../base/durability.ts'
import { type Appender, appendDispatched } from '../base/light-dispatch.ts'
import { setProperties, setQueue } from '../base/message-source.ts'
import { type PutHook, type PutMessage, type PutPlace, redirect } from '../base/put-hooks.ts'
import { outcomeError, storeFailure } from '../base/store-failure.ts'
import { appenderFor, hasRoomToGrow, hasTooLongProperties } from '../base/stored-again.ts'
import type { Retention } from '../retention/retention.ts'
import {
  isDeadLetter,
  isFromConsumer,
  type RetryRules,
  redirectFailed,
} from '../retry/dead-letters.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import { appendBatch, appendBatchWhole } from './batch-append.ts'
import { CopyWaiter } from './copy-waiter.ts'
import { LightAdmission, type LightAdmissionParts } from './light-admission.ts'
import type { Obstacle, Send, SendWaiter } from './send.ts'
import type { SendAcks } from './send-acks.ts'
import type { SendAdmission } from './send-admission.ts'
import type { SendBacklog } from './send-backlog.ts'
import { type PropertyStamp, stampOf } from './send-properties.ts'
import type { SendTarget } from './send-target.ts'
import type { SendThrottle } from './send-throttle.ts'
import type { SendWaits } from './send-waits.ts'

export interface SendOperationParts extends RetryRules, LightAdmissionParts {
  readonly config: PropertyStamp & LightAdmissionParts['config']
  readonly store: Store
  readonly stats: BrokerStats
  readonly admission: SendAdmission
  readonly acks: SendAcks
  readonly backlog: SendBacklog
  readonly waits: SendWaits
  readonly throttle: SendThrottle
  readonly durability: Durability
  readonly retention: Pick<Retention, 'isHeldBy'>
  readonly putHooks: readonly PutHook[]
  /** The broker's address as records store it. */
  readonly storeHost: Buffer
}

export class SendOperation {
  readonly admission: SendAdmission
  readonly waits: SendWaits
  readonly throttle: SendThrottle
  /** Undefined without `enableLmq`. */
  readonly light: LightAdmission | undefined
  /** Stored sends since the start, see {@link Send.isScanned}. A batch is one. */
  scannedCount = 0
  decodedCount = 0
  /** The properties that the broker adds to every message. */
  readonly stamp: string
  readonly #parts: SendOperationParts
  readonly #stampBytes: Buffer
  #stamped: Buffer | undefined

  constructor(parts: SendOperationParts) {
    this.admission = parts.admission
    this.waits = parts.waits
    this.throttle = parts.throttle
    this.stamp = stampOf(parts.config)
    this.#parts = parts
    this.light = parts.store.light && new LightAdmission(parts, parts.store.light)
    this.#stampBytes = Buffer.from(this.stamp)
  }

  /** @throws {BrokerError} while no message can become durable */
  checkDurability(): void {
    const { durability } = this.#parts
    if (durability.isWaitedFor) durability.check()
  }

  /** Adds {@link stamp} to properties that end with a separator. Valid until the next call. */
  stampProperties({ source }: Send): void {
    // These are rejected.
    if (hasTooLongProperties(source)) return
    const stamp = this.#stampBytes
    this.#stamped ??= Buffer.allocUnsafeSlow(PROPERTIES_MAX_BYTES + stamp.length)
    const { properties, propertiesStart, propertiesEnd } = source
    const end = copyBytes(properties, propertiesStart, propertiesEnd, this.#stamped, 0)
    source.properties = this.#stamped
    source.propertiesStart = 0
    source.propertiesEnd = copyBytes(stamp, 0, stamp.length, this.#stamped, end)
  }

  /**
   * Appends the messages of a send, and sets its results.
   * @param target from {@link admission}
   * @returns what it has to wait for; undefined when it is appended, and `waiter` will be called
   * @throws {BrokerError} with RocketMQ's code and remark
   * @throws {StoreError} when the log takes no messages
   */
  append(send: Send, target: SendTarget, peer: Peer, waiter: SendWaiter): Obstacle | undefined {
    const { acks, backlog, durability, store, storeHost } = this.#parts
    const { bornHost, waitingBytes } = connectionState(peer)
    if (send.waitsForSafety ? backlog.isFull(waitingBytes) : backlog.isLogFull()) return 'flush'
    this.#check(send, target)
    store.log.renewTimestamp()
    if (send.priority !== undefined) send.queueId = target.queueIdOfPriority(send.priority)
    const { source } = send
    setQueue(source, target.nameBytes, send.queueId)
    source.sysFlag |= target.sysFlag
    source.bornHost = bornHost
    source.storeHost = storeHost
    if (this.light?.admit(send, target.name, peer) === false) return 'streams'
    const isSingle = send.form === 'single'
    const place =
      (isSingle ? this.#redirect(send, target) : undefined) ?? target.place(send.queueId)
    const count = isSingle
      ? this.#appendSingle(send, place, target)
      : this.#appendBatch(send, place)
    if (count === 0) return 'segment'
    const byteCount = store.log.appendedOffset - send.physicalOffset
    // As in Java, a message counts for the topic that it is stored in.
    place.stats.count(count, byteCount)
    if (send.isScanned) this.scannedCount += 1
    else this.decodedCount += 1
    send.recallHandle = place.recallHandle
    const waitsForSafety = durability.isWaitedFor && send.waitsForSafety
    const { allowance, isOneway } = send
    allowance?.charge(count, byteCount)
    const paced = allowance && !isOneway ? this.throttle.pace(allowance, waiter) : waiter
    const isCopy = !isOneway && (send.isEscaped || target.retryGroup !== undefined)
    const held = isCopy ? new CopyWaiter(paced, durability, store.log.appendedOffset) : paced
    const ack = acks.addWaiter(peer, held, waitsForSafety, count, byteCount)
    ack.countLatency(place.stats.latencyOf(place.tail.queueId), 1)
    return undefined
  }

  /** Counts a send that was rejected. @returns the error for its sender */
  failed(topic: string, error: unknown): unknown {
    const { responseCode, message } = storeFailure(error)
    this.#parts.stats.sendFailures.count(topic, responseCode)
    return error instanceof StoreError ? new BrokerError(responseCode, message) : error
  }

  #check(send: Send, { retryGroup }: SendTarget): void {
    const { admission, store } = this.#parts
    const { source } = send
    admission.checkBody(source.bodyEnd - source.bodyStart)
    // The properties of a failed message are shortened when it becomes a dead letter.
    const isFailed = retryGroup !== undefined && send.delayLevel > 0
    if (hasTooLongProperties(source) && !isFailed) {
      throw outcomeError(AppendOutcome.PROPERTIES_TOO_LONG, store)
    }
    if (send.isHalf) admission.checkHalf(send)
  }

  /** Lets the hooks decide. @returns undefined when the message goes to its own queue */
  #redirect(send: Send, { retryGroup }: SendTarget): PutPlace | undefined {
    const { putHooks, store } = this.#parts
    const { source, delayLevel, isHalf, isTimed, maxReconsumeTimes } = send
    const isDead =
      retryGroup !== undefined &&
      isDeadLetter(this.#parts, retryGroup, source.reconsumeTimes, maxReconsumeTimes)
    if (Number.isNaN(delayLevel) && !isDead) throw illegal('the delay level (DELAY) is no number')
    if (isDead) markDeadLetter(source)
    const deadLetterGroup = isDead ? retryGroup : undefined
    const message: PutMessage = { source, deadLetterGroup, delayLevel, isHalf, isTimed }
    const place =
      retryGroup !== undefined && delayLevel > 0
        ? redirectFailed(putHooks, message, retryGroup, store.log)
        : redirect(putHooks, message)
    const isFinal = message.deadLetterGroup !== undefined
    if (isFinal || hasRoomToGrow(source, store.log)) return place
    throw outcomeError(AppendOutcome.SEGMENT_TOO_SMALL, store)
  }

  /** @returns the number of messages; 0 when the next segment is not ready */
  #appendSingle(send: Send, place: PutPlace, { retryGroup }: SendTarget): number {
    const { store } = this.#parts
    const { log } = store
    const appender = retryGroup === undefined ? store : this.#appenderOfRetry(send, retryGroup)
    if (!this.#isAppended(appendDispatched(appender, send.source, place.tail))) return 0
    send.queueOffset = log.lastQueueOffset
    send.physicalOffset = log.lastPhysicalOffset
    send.physicalOffsets = undefined
    place.onAppended?.()
    return 1
  }

  /**
   * A consumer commits a failed message once it has sent this copy. The send does not name the
   * original. But a group that consumes in order fails at its oldest message.
   */
  #appenderOfRetry({ maxReconsumeTimes, source }: Send, group: string): Appender {
    const { locks, retention, store } = this.#parts
    const isFailed = isFromConsumer(source.reconsumeTimes, maxReconsumeTimes)
    if (!isFailed || store.log.obstacle === undefined) return store
    const isHeld = locks.isHeld(group, performance.now()) && retention.isHeldBy(group)
    return appenderFor(store, isHeld ? 0 : Number.POSITIVE_INFINITY)
  }

  /** See {@link #appendSingle}. */
  #appendBatch(send: Send, { tail }: PutPlace): number {
    const append = send.form === 'whole' ? appendBatchWhole : appendBatch
    const batch = append(this.#parts.store, send.source, tail)
    if (batch.fault !== undefined) throw illegal(batch.fault)
    if (!this.#isAppended(batch.outcome)) return 0
    send.queueOffset = batch.queueOffset
    send.physicalOffset = batch.physicalOffsets[0]!
    send.physicalOffsets = batch.physicalOffsets
    return batch.messageCount
  }

  #isAppended(outcome: AppendOutcome): boolean {
    if (outcome === AppendOutcome.APPENDED) return true
    if (outcome === AppendOutcome.NOT_READY) return false
    throw outcomeError(outcome, this.#parts.store)
  }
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
