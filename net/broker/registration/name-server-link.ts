import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import {
  QueryDataVersionResponseHeader,
  RegisterBrokerResponseHeader,
} from '../../protocol/register-broker.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { KVTable } from '../../protocol/runtime-info.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type {
  MasterAddresses,
  RegisteredTopics,
  RegistrationRequests,
} from './registration-requests.ts'

/** Pause after a failed attempt, in milliseconds. */
const RETRY_MS = 1_000
/**
 * Longest time between two registrations, in milliseconds, whatever the settings say: name servers
 * forget a broker after 120 s (Java: BrokerController.start).
 */
const INTERVAL_MS_MAX = 60_000
/**
 * A registration contains all topics, so a broker whose thousands of topics are made one by one
 * must not register after each. After more than `BURST_WORK_MS` of work on registrations it pauses
 * for this many times as long as it worked.
 */
const REST_PER_WORK = 10
/** Work on registrations that needs no pause, in milliseconds. */
const BURST_WORK_MS = 50

export interface NameServerLinkParts {
  readonly config: BrokerConfig
  readonly client: RemotingClient
  readonly requests: RegistrationRequests
  readonly topics: Pick<RegisteredTopics, 'markOrdered'>
  readonly logger: Logger
  /** Called with the addresses of the master, if the name server knows one. @default ignored */
  readonly onMaster?: (addresses: MasterAddresses) => void
}

/** Keeps the broker registered with one name server. Each name server has a link of its own. */
export class NameServerLink {
  readonly #address: string
  readonly #parts: NameServerLinkParts
  #running: Promise<void> | undefined
  /** The last call of {@link registerTopics}. */
  #topicsTold: Promise<void> = Promise.resolve()
  /** There are changes that the attempt in progress may not contain. */
  #isStale = false
  /** Register even if the name server seems to know everything. */
  #isForced = true
  /** A registration was sent, so the name server may know this broker. */
  #wasSent = false
  #isClosed = false
  /** Work on registrations without a pause yet, in milliseconds, and the time of that figure. */
  #workMs = 0
  #workedAtMs = 0
  #timer: NodeJS.Timeout | undefined
  #connection: Connection | undefined
  /** The last failure; empty after a success, undefined before the first attempt. */
  #failure: string | undefined

  constructor(address: string, parts: NameServerLinkParts) {
    this.#address = address
    this.#parts = parts
  }

  /** Why the name server does not know this broker; empty when it does. */
  get failure(): string {
    return this.#failure ?? `not registered with name server ${this.#address} yet`
  }

  /**
   * Registers, after an attempt in progress. Resolves after the attempt, or at once when it is
   * postponed because the last one was just before. Failures are logged.
   */
  register(): Promise<void> {
    this.#isForced = true
    return this.#refresh()
  }

  /**
   * Registers single topics that were added or changed: all of them would cost 50 ms for 12,000
   * topics. The name server learns the new version of the table with the next registration.
   * Resolves as {@link register}.
   */
  registerTopics(names: readonly string[]): Promise<void> {
    this.#topicsTold = this.#tellTopics(names, this.#topicsTold)
    return this.#topicsTold
  }

  /** Stops registering, and unregisters in no more than `timeoutMs`. */
  async close(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs
    this.abort()
    // The name server may handle requests in any order, so unregister when no other request is in
    // progress.
    if (this.#running !== undefined) await within(timeoutMs, this.#running)
    const leftMs = deadlineMs - performance.now()
    if (!this.#wasSent || leftMs <= 0) return
    const { client, requests, logger } = this.#parts
    try {
      const answer = await client.invoke(this.#address, requests.unregister(), leftMs)
      if (answer.code !== ResponseCode.SUCCESS) logger.warn(this.#refusal(answer))
    } catch (error) {
      logger.warn(`cannot unregister from name server ${this.#address}: ${describeError(error)}`)
    }
  }

  /** Stops registering. */
  abort(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  async #tellTopics(names: readonly string[], before: Promise<void>): Promise<void> {
    // Name servers may handle requests in any order, and earlier ones may have older settings.
    await before
    await this.#running
    if (this.#isClosed) return
    if (!(await this.#areTopicsKnown(names))) await this.register()
  }

  /** Sends single topics. @returns false when the name server needs a whole registration */
  async #areTopicsKnown(names: readonly string[]): Promise<boolean> {
    const { requests, config, logger } = this.#parts
    const connection = this.#connection
    if (connection === undefined || this.#failure !== '') return false
    try {
      const sent = names.flatMap((name) => requests.registerTopic(name) ?? [])
      const answers = await Promise.all(
        sent.map((request) => connection.invoke(request, config.registerTimeoutMs)),
      )
      // Name servers before RocketMQ 5 do not know this request.
      return answers.every(({ code }) => code === ResponseCode.SUCCESS)
    } catch (error) {
      const reason = describeError(error)
      logger.warn(`cannot register topics with name server ${this.#address}: ${reason}`)
      return false
    }
  }

  #refresh(): Promise<void> {
    if (this.#isClosed) return Promise.resolve()
    this.#isStale = true
    if (this.#running === undefined && this.#restMs() > 0) {
      this.#refreshIn(this.#restMs())
      return Promise.resolve()
    }
    this.#running ??= this.#run()
    return this.#running
  }

  async #run(): Promise<void> {
    clearTimeout(this.#timer)
    let isDone: boolean
    do {
      this.#isStale = false
      isDone = await this.#attempt()
    } while (this.#isStale && !this.#isClosed && this.#restMs() === 0)
    this.#running = undefined
    if (this.#isStale) return this.#refreshIn(this.#restMs())
    const intervalMs = Math.min(this.#parts.config.registerIntervalMs, INTERVAL_MS_MAX)
    this.#refreshIn(isDone ? intervalMs : RETRY_MS)
  }

  #restMs(): number {
    const restUntilMs = this.#workedAtMs + (this.#workMs - BURST_WORK_MS) * REST_PER_WORK
    return Math.max(0, restUntilMs - performance.now())
  }

  #refreshIn(waitMs: number): void {
    clearTimeout(this.#timer)
    if (this.#isClosed) return
    this.#timer = setTimeout(() => void this.#refresh(), waitMs)
    this.#timer.unref()
  }

  /** Returns true when the name server knows everything. */
  async #attempt(): Promise<boolean> {
    const { client, config } = this.#parts
    const isForced = this.#isForced || config.forceRegister
    this.#isForced = false
    try {
      const connection = await client.connection(this.#address, config.registerTimeoutMs)
      this.#watch(connection)
      if (!isForced && (await this.#isKnown(connection))) return true
      this.#wasSent = true
      const answer = await connection.invoke(this.#registration(), config.registerTimeoutMs)
      const isDone = answer.code === ResponseCode.SUCCESS
      if (isDone) this.#succeeded(answer)
      else this.#failed(this.#refusal(answer))
      return isDone
    } catch (error) {
      this.#failed(`cannot register with name server ${this.#address}: ${describeError(error)}`)
      return false
    }
  }

  #registration(): RemotingCommand {
    const startMs = performance.now()
    const request = this.#parts.requests.register()
    const endMs = performance.now()
    const restedMs = (startMs - this.#workedAtMs) / REST_PER_WORK
    this.#workMs = Math.max(0, this.#workMs - restedMs) + (endMs - startMs)
    this.#workedAtMs = endMs
    return request
  }

  /** Registers again after a lost connection, because the name server then forgets the broker. */
  #watch(connection: Connection): void {
    if (connection === this.#connection) return
    this.#connection = connection
    void connection.closed.then(() => {
      if (this.#connection !== connection) return
      this.#isForced = true
      if (this.#failure === '') this.#failure = undefined
      // An attempt in progress schedules the next one itself.
      if (this.#running === undefined) this.#refreshIn(RETRY_MS)
    })
  }

  async #isKnown(connection: Connection): Promise<boolean> {
    const { config, requests } = this.#parts
    const answer = await connection.invoke(requests.queryDataVersion(), config.registerTimeoutMs)
    if (answer.code !== ResponseCode.SUCCESS) return false
    return !decodeHeader(QueryDataVersionResponseHeader, answer.extFields).changed
  }

  #succeeded({ body, extFields }: RemotingCommand): void {
    const { logger, requests, topics, onMaster } = this.#parts
    requests.keepSeen({ extFields })
    onMaster?.(decodeHeader(RegisterBrokerResponseHeader, extFields))
    // The answer lists topics that are configured as ordered at the name server (Java:
    // updateOrderTopicConfig).
    if (body.length > 0) topics.markOrdered(decodeBody(KVTable, body).table.keys())
    if (this.#failure !== '') logger.info(`registered with name server ${this.#address}`)
    this.#failure = ''
  }

  /** Logs a repeated failure only once. */
  #failed(message: string): void {
    this.#isForced = true
    if (this.#failure !== message) this.#parts.logger.warn(message)
    this.#failure = message
  }

  #refusal({ code, remark }: RemotingCommand): string {
    return `name server ${this.#address} rejects this broker: ${remark ?? `code ${code}`}`
  }
}
