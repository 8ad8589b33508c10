/**
 * SEND_MESSAGE (10, 310) and SEND_BATCH_MESSAGE (320): appends messages to the log, and responds
 * when they are written or safe (SendMessageProcessor).
 *
 * {@link FastSends} takes the usual sends from the receive buffer. All others are decoded and go to
 * {@link SendAppender}. Both append at once, so the sends of a connection keep their order.
 */
import { StoreError } from '../../../engine/base/errors.ts'
import type { StoreListener, ThreadedStore } from '../../../workers/threaded-store.ts'
import { REQUEST_QUEUES, SEND_PATHS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { HELD, type HoldingHandler } from '../../remoting/request-routes.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { connectionState } from '../base/connection-state.ts'
import { DEPOSED, type Durability } from '../base/durability.ts'
import type { Route } from '../base/routes.ts'
import { type RuntimeRows, requestQueueRows } from '../base/runtime-rows.ts'
import { storeFailure } from '../base/store-failure.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { FastSends } from './fast/fast-sends.ts'
import type { HeldSends } from './held-sends.ts'
import type { SendAcks } from './send-acks.ts'
import type { SendAdmission } from './send-admission.ts'
import type { Obstacle, SendAppender } from './send-appender.ts'
import type { SendBacklog } from './send-backlog.ts'
import { sendHeaderOf } from './send-request.ts'

const SEND_CODES = [
  RequestCode.SEND_MESSAGE,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
]
const EXPIRY_SWEEP_MS = 100
/** A request lacks at most its permission and those of the next three, its queue and its hook. */
const LOOKUPS_MAX = 8

export interface SendParts {
  readonly config: Pick<BrokerConfig, 'sendThreadPoolQueueCapacity'>
  readonly store: ThreadedStore
  readonly stats: BrokerStats
  readonly admission: SendAdmission
  readonly appender: SendAppender
  /** Undefined where its WebAssembly code cannot run. */
  readonly fast: FastSends | undefined
  readonly acks: SendAcks
  readonly backlog: SendBacklog
  readonly durability: Durability
  readonly held: HeldSends
}

export class SendHandler implements StoreListener, Capability {
  readonly routes: readonly Route<HoldingHandler>[] = SEND_CODES.map((code) => [
    code,
    (request, connection) => this.#handle(request, connection),
  ])
  readonly #parts: SendParts
  #isAwaitingTopics = false
  #expiryTimer: NodeJS.Timeout | undefined

  constructor(parts: SendParts) {
    this.#parts = parts
    parts.store.listen(this)
    parts.durability.onChange(() => this.#acknowledge())
  }

  onConfigured(): void {
    this.#parts.backlog.configured()
  }

  /** Sends that wait for the disk or to be accepted. */
  runtimeRows(): RuntimeRows {
    const { acks, appender, config, fast, held } = this.#parts
    const nowMs = performance.now()
    const queue = requestQueueRows('send', {
      size: acks.waiterCount + held.count,
      capacity: config.sendThreadPoolQueueCapacity,
      headWaitMs: Math.max(acks.waitMs(nowMs), held.oldestWaitMs(nowMs)),
    })
    return [
      ...queue,
      ['fastPathSends', fast?.sendCount ?? 0],
      ['slowPathSends', appender.sendCount],
    ]
  }

  writeMetrics(writer: SnapshotWriter): void {
    const { acks, appender, fast, held } = this.#parts
    if (writer.row(REQUEST_QUEUES)) {
      writer.label('send')
      writer.value(acks.waiterCount + held.count)
    }
    if (writer.row(SEND_PATHS)) {
      writer.value(fast?.sendCount ?? 0)
      writer.value(appender.sendCount)
    }
  }

  /** Offers the requests at the start of received bytes to the fast path. */
  takeBurst(buffer: Buffer, start: number, end: number, connection: Connection): number {
    const { backlog, fast, durability } = this.#parts
    if (fast === undefined || (durability.isWaitedFor && durability.refusal !== undefined))
      return start
    const state = connectionState(connection)
    let at = start
    for (let lookups = 0; lookups < LOOKUPS_MAX && !backlog.isFull(state.waitingBytes); ) {
      const next = fast.take(buffer, at, end, connection, durability.isWaitedFor)
      const hasTaken = next > at
      at = next
      lookups = hasTaken ? 0 : lookups + 1
      if (!fast.mayContinue(hasTaken)) break
    }
    return at
  }

  onWritten(writtenOffset: number): void {
    this.#parts.acks.written(writtenOffset)
    if (this.#parts.held.count > 0) this.#parts.backlog.watch()
    if (this.#parts.acks.waiterCount === 0) return
    const { acks, durability } = this.#parts
    const shortage = durability.shortage
    if (shortage !== undefined) {
      acks.giveUp(writtenOffset, shortage)
      return
    }
    durability.want(acks.wantedOffset)
    this.#expiryTimer ??= setInterval(() => this.#expire(), EXPIRY_SWEEP_MS).unref()
  }

  onTakenBack(fromOffset: number, error: StoreError): void {
    const { responseCode, message } = storeFailure(error)
    this.#parts.acks.fail(fromOffset, responseCode, message)
  }

  onReady(): void {
    this.#parts.held.retryAll()
  }

  /** After a failed flush no send that waits for one may be acknowledged. */
  onReadOnly(error: StoreError): void {
    const { responseCode, message } = storeFailure(error)
    this.#parts.acks.fail(this.#parts.store.flushedOffset, responseCode, message)
    this.onReady()
  }

  /** Forgets all topics, because their checks depend on settings. */
  onSettingsChange(): void {
    this.#parts.admission.forget()
    this.#parts.fast?.forgetTopic()
  }

  onTopicChange(name: string): void {
    this.#parts.admission.forget(name)
    this.#parts.fast?.forgetTopic(name)
  }

  close(): void {
    this.#parts.held.close()
    clearInterval(this.#expiryTimer)
  }

  /** More of the log is flushed, or on the slaves. */
  #acknowledge(): void {
    const { acks, durability, held } = this.#parts
    // Their producers send again, to the new master.
    if (durability.isDeposed) acks.fail(0, DEPOSED.code, DEPOSED.remark)
    acks.safe(durability.offset)
    if (held.count > 0) held.retryAll()
  }

  #expire(): void {
    const { acks, durability } = this.#parts
    acks.expire(performance.now(), (untilOffset) => durability.lateAnswer(untilOffset))
    if (acks.waiterCount > 0) return
    clearInterval(this.#expiryTimer)
    this.#expiryTimer = undefined
  }

  /** The slow path. The response is sent with the acknowledgement. */
  #handle(request: RemotingCommand, connection: Connection): typeof HELD | undefined {
    const header = sendHeaderOf(request)
    try {
      const obstacle = this.#parts.appender.append(request, header, connection)
      if (obstacle === undefined) return undefined
      this.#hold(connection, obstacle)
      return HELD
    } catch (error) {
      const { responseCode, message } = storeFailure(error)
      this.#parts.stats.sendFailures.count(header.topic, responseCode)
      throw error instanceof StoreError ? new BrokerError(responseCode, message) : error
    }
  }

  /** @throws {BrokerError} SYSTEM_BUSY when the connection has waited too long */
  #hold(connection: Connection, obstacle: Obstacle): void {
    const { backlog, held } = this.#parts
    if (obstacle === 'flush') backlog.watch()
    if (obstacle === 'topic') void this.#awaitTopics()
    held.hold(connection, () => this.#describe(obstacle))
  }

  #describe(obstacle: Obstacle): string {
    const { backlog, store } = this.#parts
    if (obstacle === 'flush') return backlog.describe(performance.now())
    if (obstacle === 'topic') return 'the topic is new and not durable yet'
    return `the next segment of the log, of ${store.log.segments.segmentBytes} bytes, is not ready`
  }

  /** Tries all waiting sends again once the new topics are durable. */
  async #awaitTopics(): Promise<void> {
    if (this.#isAwaitingTopics) return
    this.#isAwaitingTopics = true
    await this.#parts.admission.settled()
    this.#isAwaitingTopics = false
    this.onReady()
  }
}
