import { describeError } from '../../engine/base/errors.ts'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearInterval, performance, setInterval } from '../../engine/base/real-timers.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import type { Connection } from '../remoting/connection.ts'
import type { RemotingCommand } from '../remoting/remoting-command.ts'
import { ControllerError } from './errors.ts'
import {
  type Candidates,
  deposeLacking,
  hasLiveMaster,
  isAdopting,
  Refusal,
  replaceMaster,
} from './group-rules.ts'
import { type GroupState, withDefaultMin } from './group-state.ts'
import { type GroupStore, NO_REVISION } from './group-store.ts'
import { type Heartbeat, LiveBrokers } from './live-brokers.ts'
import { addressOf, roleNotice } from './role-answers.ts'

/** Time between two searches for lost masters. */
const CHECK_MS = 50
/** Time between two readings of all groups, which other controllers change, too. */
const REFRESH_MS = 1_000
/** After its start, a controller waits this long for the first heartbeat of a master. */
const FIRST_HEARTBEAT_MS = 3_000
const TRIES_MAX = 20

const NO_GROUP = new Refusal(ResponseCode.CONTROLLER_BROKER_METADATA_NOT_EXIST, 'the group is gone')

/** Decides about a change. Called again when another controller was faster. */
export type Decide = (state: GroupState | undefined, live: Candidates) => GroupState | Refusal

/** Options of {@link Controller}. */
export interface ControllerOptions {
  /** Name of the controllers that share the store. */
  readonly name: string
  readonly store: GroupStore
  readonly logger: Logger
  /** Sends a one-way request to the broker at `address`. */
  readonly send: (address: string, request: RemotingCommand) => void
}

/**
 * Elects the masters of groups. Any number of controllers can work at the same time: every change
 * is one compare-and-swap of the group's state, so the store decides between them.
 */
export class Controller extends Lifecycle {
  readonly name: string
  /** Masters that this controller has elected; the others only learn of them. */
  electionCount = 0
  readonly #store: GroupStore
  readonly #logger: Logger
  readonly #log: LimitedLogger
  readonly #send: ControllerOptions['send']
  readonly #brokers = new LiveBrokers(() => performance.now())
  /** The newest known states by broker name. */
  readonly #groups = new Map<string, GroupState>()
  /** Groups whose master is being replaced. */
  readonly #electing = new Set<string>()
  readonly #startedMs = performance.now()
  #refreshedMs = Number.NEGATIVE_INFINITY
  #refreshing: Promise<void> | undefined
  readonly #timer: NodeJS.Timeout

  constructor({ name, store, logger, send }: ControllerOptions) {
    super()
    this.name = name
    this.#store = store
    this.#logger = logger
    this.#log = new LimitedLogger(logger)
    this.#send = send
    this.#timer = setInterval(() => this.#check(), CHECK_MS).unref()
    this.markOpen()
  }

  /** Takes in a heartbeat. */
  hear(heartbeat: Heartbeat, connection: Connection): void {
    this.#brokers.hear(heartbeat, connection)
  }

  connectionClosed(connection: Connection): void {
    if (this.#brokers.connectionClosed(connection)) this.#check()
  }

  liveBrokers(brokerName: string): Candidates {
    return this.#brokers.of(brokerName)
  }

  /** See {@link LiveBrokers.confirmedOffset}. */
  confirmedOffset(brokerName: string): number {
    return this.#brokers.confirmedOffset(brokerName)
  }

  /** The state of a group. @throws {ControllerError} `CONTROLLER_STORE_UNAVAILABLE` */
  async read(brokerName: string): Promise<GroupState | undefined> {
    const stored = await this.#store.read(brokerName)
    if (stored !== undefined) this.#learn(brokerName, stored.state)
    return stored?.state
  }

  /**
   * Changes a group as `decide` says, and returns its new state, or the refusal.
   * @throws {ControllerError} `CONTROLLER_STORE_UNAVAILABLE`, `CONTROLLER_BUSY`
   */
  async change(brokerName: string, decide: Decide): Promise<GroupState | Refusal> {
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const stored = await this.#store.read(brokerName)
      const decided = decide(stored?.state, this.#brokers.of(brokerName))
      const next = decided instanceof Refusal ? decided : withDefaultMin(stored?.state, decided)
      const isWritten =
        next instanceof Refusal ||
        next === stored?.state ||
        (await this.#store.replace(brokerName, next, stored?.revision ?? NO_REVISION))
      if (!isWritten) continue
      if (next instanceof Refusal) return next
      const isNewEpoch = next.epoch > (stored?.state.epoch ?? 0)
      if (isNewEpoch && next.master !== undefined) this.electionCount += 1
      this.#learn(brokerName, next)
      return next
    }
    throw new ControllerError('CONTROLLER_BUSY', `${brokerName} changed ${TRIES_MAX} times`)
  }

  protected override async drain(): Promise<void> {
    clearInterval(this.#timer)
    await this.#refreshing
  }

  /** Tells the brokers of a new epoch, whoever began it: a notice that comes twice does no harm. */
  #learn(brokerName: string, state: GroupState): void {
    const known = this.#groups.get(brokerName)
    if (known !== undefined && known.setEpoch > state.setEpoch) return
    this.#groups.set(brokerName, state)
    if (state.epoch === (known?.epoch ?? 0)) return
    const { master, epoch, brokers } = state
    const leader =
      master === undefined ? 'no broker' : `broker ${master} (${addressOf(state, master)})`
    this.#logger.info(`${brokerName}: ${leader} is the master in epoch ${epoch}`)
    // The first master gets the answer to its request, and may not listen yet.
    if (epoch === 1) return
    for (const brokerId of this.#brokers.of(brokerName).keys()) {
      const address = brokers.get(brokerId)?.address
      if (address !== undefined) this.#send(address, roleNotice(state))
    }
  }

  #check(): void {
    if (this.status !== 'open') return
    if (performance.now() - this.#refreshedMs >= REFRESH_MS) this.#refresh()
    for (const [brokerName, state] of this.#groups) {
      const isLacking = deposeLacking(state, this.#brokers.of(brokerName)) !== state
      if (isLacking) void this.#replaceMaster(brokerName)
      if (isLacking || !this.#isLeaderless(brokerName, state)) continue
      const result = replaceMaster(state, this.#brokers.of(brokerName))
      if (result instanceof Refusal) this.#log.warn('no master', `${brokerName}: ${result.why}`)
      else void this.#replaceMaster(brokerName)
    }
  }

  #isLeaderless(brokerName: string, state: GroupState): boolean {
    const live = this.#brokers.of(brokerName)
    if (live.size === 0 || hasLiveMaster(state, live)) return false
    if (state.epoch === 0) return isAdopting(state)
    const isNew = performance.now() - this.#startedMs < FIRST_HEARTBEAT_MS
    return !isNew || state.master === undefined || this.#brokers.wasHeard(brokerName, state.master)
  }

  async #replaceMaster(brokerName: string): Promise<void> {
    if (this.#electing.has(brokerName)) return
    this.#electing.add(brokerName)
    try {
      await this.change(brokerName, (state, live) => {
        if (state === undefined) return NO_GROUP
        const isLost = this.#isLeaderless(brokerName, state)
        return isLost ? replaceMaster(state, live) : deposeLacking(state, live)
      })
    } catch (error) {
      this.#log.error('election', `${brokerName} gets no new master: ${describeError(error)}`)
    } finally {
      this.#electing.delete(brokerName)
    }
  }

  #refresh(): void {
    this.#refreshing ??= this.#store
      .readAll()
      .then((groups) => {
        for (const brokerName of this.#groups.keys()) {
          if (!groups.has(brokerName)) this.#groups.delete(brokerName)
        }
        for (const [brokerName, { state }] of groups) this.#learn(brokerName, state)
      })
      .catch((error: unknown) => this.#log.error('refresh', describeError(error)))
      .finally(() => {
        this.#refreshedMs = performance.now()
        this.#refreshing = undefined
      })
  }
}
