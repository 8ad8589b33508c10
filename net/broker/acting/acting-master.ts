/**
 * A slave that stands in for its master (`enableSlaveActingMaster`): while the group has no master,
 * the name servers show the slave with the lowest id in its place. Clients read there and commit
 * their offsets, and the master takes those over when it returns.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import type { Capabilities } from '../base/capabilities.ts'
import type { Capability } from '../base/capability.ts'
import type { Route } from '../base/routes.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { Slave } from '../replication/slave.ts'
import type { TimerProgressTable } from '../timer/timer-progress.ts'
import { type ActingDeliveriesParts, startDeliveries } from './acting-deliveries.ts'
import { groupMembers } from './group-members.ts'
import { savedProgressRoutes } from './saved-progress.ts'
import { WaitingTimers } from './waiting-timers.ts'

/** How long deliveries rest after a master has asked how far they are, in ms. */
const YIELD_MS = 10_000

export interface ActingMasterParts extends Omit<ActingDeliveriesParts, 'waiting'> {
  readonly slave: Pick<Slave, 'link' | 'isActing'>
  readonly timer: { readonly progress: TimerProgressTable }
}

export class ActingMaster implements Capability {
  readonly routes: readonly Route[]
  readonly #parts: ActingMasterParts
  readonly #waiting: WaitingTimers | undefined
  #deliveries: Capabilities | undefined
  /** Resolves when deliveries that were stopped are saved. */
  #stopped: Promise<void> = Promise.resolve()
  #looking: Promise<void> | undefined
  /** By `performance.now()`. */
  #yieldUntilMs = 0

  constructor(parts: ActingMasterParts) {
    this.#parts = parts
    const waiting = parts.config.enableRemoteEscape
      ? new WaitingTimers(parts.store, parts.logger)
      : undefined
    this.#waiting = waiting
    this.routes = [
      [
        RequestCode.NOTIFY_MIN_BROKER_ID_CHANGE,
        (request) => {
          this.#lookAgain()
          return createResponse(request, ResponseCode.SUCCESS)
        },
      ],
      ...savedProgressRoutes({ ...parts, timedProgress: waiting && (() => waiting.progress) }).map(
        ([code, answer]): Route => {
          return [
            code,
            async (request, connection) => {
              await this.#yield()
              return answer(request, connection)
            },
          ]
        },
      ),
    ]
  }

  everySecond(nowMs: number): void {
    this.#deliveries?.everySecond(nowMs)
    this.#waiting?.refresh()
    this.#lookAgain()
  }

  onTablesCopied(): void {
    // A master without progress has delivered nothing.
    this.#waiting?.noteMaster(this.#parts.timer.progress.value ?? { nextSlotMs: 0, queueOffset: 0 })
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    this.#deliveries?.onTopicChange(topic, isDeleted)
  }

  runtimeRows(): RuntimeRows {
    const rows = this.#deliveries?.runtimeRows() ?? []
    return [['brokerActive', String(this.#deliveries !== undefined)], ...rows]
  }

  async close(): Promise<void> {
    this.#yieldUntilMs = Number.POSITIVE_INFINITY
    await this.#looking
    await this.#stopDeliveries()
    await this.#waiting?.close()
  }

  #lookAgain(): void {
    this.#looking ??= this.#look()
  }

  async #look(): Promise<void> {
    const { logger } = this.#parts
    try {
      const members = await groupMembers(this.#parts)
      // Without an answer nobody knows, so nothing changes.
      if (members !== undefined) await this.#change(this.#isNext(members))
    } catch (error) {
      logger.error(`cannot become the acting master: ${describeError(error)}`)
    } finally {
      this.#looking = undefined
    }
  }

  /** Whether there is no master, and no slave with a lower id. */
  #isNext(members: ReadonlyMap<number, string>): boolean {
    const { config, slave } = this.#parts
    if (members.has(MASTER_ID)) return false
    // A master that returns connects to its slaves before it takes over and registers.
    if (slave.link.isConnected && !slave.isActing) return false
    return Math.min(config.brokerId, ...members.keys()) === config.brokerId
  }

  async #change(isActing: boolean): Promise<void> {
    const { config, logger, slave } = this.#parts
    if (isActing !== slave.isActing) {
      slave.isActing = isActing
      logger.info(
        isActing
          ? `${config.brokerName} has no master: this slave is the acting master`
          : `${config.brokerName} has a master again, or another acting master`,
      )
    }
    if (!isActing || slave.link.isConnected) return this.#stopDeliveries()
    if (this.#waiting === undefined || performance.now() < this.#yieldUntilMs) return
    await this.#stopped
    this.#deliveries ??= startDeliveries({ ...this.#parts, waiting: this.#waiting })
  }

  /** A master that returns asks how far deliveries are. From then on they are its own. */
  async #yield(): Promise<void> {
    this.#yieldUntilMs = performance.now() + YIELD_MS
    await this.#looking
    await this.#stopDeliveries()
  }

  #stopDeliveries(): Promise<void> {
    const deliveries = this.#deliveries
    this.#deliveries = undefined
    if (deliveries !== undefined) this.#stopped = deliveries.close()
    return this.#stopped
  }
}
