/**
 * SEND_MESSAGE (10, 310) and SEND_BATCH_MESSAGE (320): appends messages to the log, and responds
 * when they are written or safe (SendMessageProcessor).
 *
 * {@link FastSends} takes the usual sends from the receive buffer. All others are decoded and go to
 * {@link SendAppender}. Both append at once, so the sends of a connection keep their order.
 */
import { performance, queueMicrotask } from '../../../engine/base/real-timers.ts'
import { REQUEST_QUEUES, SEND_PATHS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { HealthCheck } from '../../protocol/health.ts'
import { SEND_CODES } from '../../protocol/send-message.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, isOneway, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { HELD, type HoldingHandler } from '../../remoting/request-routes.ts'
import type { SendIntake } from '../../remoting/send-intake.ts'
import type { Capability } from '../base/capability.ts'
import { currentSigner } from '../base/connection-state.ts'
import type { Durability } from '../base/durability.ts'
import type { Route } from '../base/routes.ts'
import { type RuntimeRows, requestQueueRows } from '../base/runtime-rows.ts'
import type { Allowance } from '../limits/allowance.ts'
import type { Limiter } from '../limits/limiter.ts'
import type { RateLimits } from '../limits/rate-limits.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { FastIntake, type FastIntakeParts } from './fast/fast-intake.ts'
import type { FastSends } from './fast/fast-sends.ts'
import { OnewayQueues, type OnewaySend } from './oneway-queues.ts'
import { unwrapRolled } from './rolled-send.ts'
import type { Obstacle } from './send.ts'
import type { SendAppender } from './send-appender.ts'
import type { SendBacklog } from './send-backlog.ts'
import { sendChecks } from './send-checks.ts'
import type { SendOperation } from './send-operation.ts'
import { sendHeaderOf } from './send-request.ts'

export interface SendParts extends Pick<FastIntakeParts, 'gate'> {
  readonly config: Pick<BrokerConfig, 'brokerPermission' | 'sendThreadPoolQueueCapacity'>
  readonly operation: SendOperation
  readonly appender: SendAppender
  /** Undefined where its WebAssembly code cannot run. */
  readonly fast: FastSends | undefined
  readonly backlog: SendBacklog
  readonly durability: Durability
  readonly limits: RateLimits
}

export class SendHandler implements Capability {
  readonly routes: readonly Route<HoldingHandler>[] = SEND_CODES.map((code) => [
    code,
    Object.assign(this.#handle.bind(this), {
      borrowsBody: true,
      preview: this.#preview.bind(this),
    }),
  ])
  /** For the sends of other protocols. */
  readonly operation: SendOperation
  readonly intake: SendIntake | undefined
  readonly #parts: SendParts
  readonly #oneways: OnewayQueues

  constructor(parts: SendParts) {
    this.operation = parts.operation
    this.#parts = parts
    const { fast } = parts
    this.#oneways = new OnewayQueues({
      limits: parts.limits,
      append: (send, allowance) => this.#appendWaiting(send, allowance),
    })
    this.intake = fast && new FastIntake({ ...parts, fast, oneways: this.#oneways })
    parts.limits.table.onChange((names) => {
      if (names.some(({ direction }) => direction === 'send')) fast?.renewLimits()
    })
  }

  runtimeRows(): RuntimeRows {
    const { waits, decodedCount } = this.operation
    const queue = requestQueueRows('send', {
      size: waits.count,
      capacity: this.#parts.config.sendThreadPoolQueueCapacity,
      headWaitMs: waits.oldestWaitMs(performance.now()),
    })
    return [...queue, ['fastPathSends', this.#fastCount], ['slowPathSends', decodedCount]]
  }

  writeMetrics(writer: SnapshotWriter): void {
    if (writer.row(REQUEST_QUEUES)) {
      writer.label('send')
      writer.value(this.operation.waits.count)
    }
    if (writer.row(SEND_PATHS)) {
      writer.value(this.#fastCount)
      writer.value(this.operation.decodedCount)
    }
  }

  healthChecks(): readonly HealthCheck[] {
    const { config, durability } = this.#parts
    return sendChecks({ config, durability, waits: this.operation.waits })
  }

  /** Forgets all topics, because their checks depend on settings. */
  onSettingsChange(): void {
    this.operation.admission.forget()
    this.#parts.fast?.forgetTopic()
  }

  onTopicChange(name: string, isDeleted: boolean): void {
    if (isDeleted) this.#oneways.dropTopic(name)
    this.operation.admission.forget(name)
    this.#parts.fast?.forgetTopic(name)
  }

  close(): void {
    this.#parts.backlog.close()
    this.#oneways.close()
    this.operation.waits.close()
  }

  get #fastCount(): number {
    return (this.#parts.fast?.sendCount ?? 0) + this.operation.scannedCount
  }

  /** The slow path. The response is sent with the acknowledgement. */
  #handle(request: RemotingCommand, connection: Connection): typeof HELD | undefined {
    const header = sendHeaderOf(request)
    const { topic, producerGroup: group } = header
    const tenant = { topic, group, signer: currentSigner(connection) }
    const allowance = this.#parts.limits.toSend(tenant)
    const blocker = allowance?.blocker
    if (isOneway(request) && (blocker !== undefined || this.#oneways.has(tenant))) {
      return this.#oneways.add(tenant, { request, header, connection }) ? undefined : HELD
    }
    if (blocker !== undefined) return this.#reject(request, connection, blocker)
    try {
      const obstacle =
        this.#oneways.obstacleOf(tenant) ??
        this.#parts.appender.append(request, header, connection, allowance)
      if (obstacle === undefined) return undefined
      const { waits } = this.operation
      if (!isOneway(request)) waits.hold(connection, connection, obstacle)
      else if (!waits.holdUnlessOverdue(connection, connection, obstacle)) {
        return this.#oneways.add(tenant, { request, header, connection }) ? undefined : HELD
      }
      if (obstacle === 'topic') queueMicrotask(() => connection.previewHeld())
      return HELD
    } catch (error) {
      throw this.operation.failed(topic, error)
    }
  }

  /** Creates the topic of a send that waits behind another one. New topics then share a save. */
  #preview(request: RemotingCommand, connection: Connection): void {
    this.operation.admission.admit(unwrapRolled(sendHeaderOf(request)), connection)
  }

  #reject(request: RemotingCommand, connection: Connection, blocker: Limiter): undefined {
    const { opaque, serializeType } = request
    connection.deferResponse()
    this.operation.throttle.reject(blocker, ({ responseCode, message: remark }) => {
      connection.completeResponse()
      connection.send(createResponse({ opaque, serializeType }, responseCode, { remark }))
    })
  }

  /** As for any one-way send, a failure is only counted. */
  #appendWaiting(send: OnewaySend, allowance: Allowance | undefined): Obstacle | undefined {
    const { request, header, connection } = send
    try {
      const obstacle = this.#parts.appender.append(request, header, connection, allowance)
      if (obstacle !== undefined) this.operation.waits.note(obstacle)
      return obstacle
    } catch (error) {
      this.operation.failed(header.topic, error)
      return undefined
    }
  }
}
