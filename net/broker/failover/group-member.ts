/**
 * A broker as a member of a group whose master a controller elects (ReplicasManager): registers,
 * sends heartbeats, and knows who leads. It lives longer than the open broker, which may have to
 * end and start again to change its log.
 */
import { assert } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import { Lifecycle } from '../../../engine/base/lifecycle.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearInterval, performance, setInterval, sleep } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import { newestEpoch } from '../../controller/log-epochs.ts'
import {
  askFailed,
  askFor,
  cutToFollow,
  type GroupView,
  hear,
  isMaster,
  newView,
} from '../../controller/replica-rules.ts'
import { EpochList } from '../../protocol/controller.ts'
import { failing, type HealthCheck } from '../../protocol/health.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { formatAddress } from '../../remoting/address.ts'
import { RemotingClient } from '../../remoting/remoting-client.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { RequestSigner } from '../../remoting/remoting-options.ts'
import { loadTls } from '../../remoting/tls/load-tls.ts'
import type { OpenTls } from '../../remoting/tls/server-tls.ts'
import { brokerSigner } from '../access/broker-client.ts'
import { type Periodic, startPeriodic } from '../base/periodic.ts'
import type { Route } from '../base/routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { ElectedGroup } from '../replication/elected-group.ts'
import type { MasterGreeting } from '../replication/epoch-frames.ts'
import { brokerIdOf } from './broker-identity.ts'
import { ConfirmedMark } from './confirmed-mark.ts'
import { ControllerRefusal, Controllers, type GroupReport, reportOf } from './controllers.ts'
import { EpochFile } from './epoch-file.ts'
import { LastSet } from './last-set.ts'
import { isSameCache, mayLackMessages, noteCache, setLostEnd } from './lost-tail.ts'

/** Time between two heartbeats. A broker counts as dead when three are missing. */
const BEAT_MS = 250
/** Time between two questions about the group, in case that a notice got lost. */
const REFRESH_MS = 1_000
/** Controllers may elect their own leader for this many questions without failing health. */
const FAILED_REFRESHES_MAX = 3
const RETRY_MS = 200
/** The saved confirmed offset lags by this much, at least. Every replica flushes sooner. */
const MARK_MS = 10_000
const RECENT_MARK_MS = 100
/** A start waits this long for a controller. */
const JOIN_MS_MAX = 30_000
/** Longest wait until another broker has taken over. */
const HAND_OVER_MS_MAX = 2_000
/** Longest wait until slaves have the last messages and progress of a master that stops. */
const SETTLE_MS_MAX = 300
/** After this time, the best candidate is not waited for if another one has the progress. */
const BEST_CANDIDATE_MS_MAX = 50
const SETTLE_POLL_MS = 5
/** A master with a hanging disk must still get a successor. */
const SAVE_SET_MS_MAX = 500

/** The part of the open broker that its group needs. */
export interface MemberLog {
  readonly endOffset: number
  readonly confirmedOffset: number
  /** Whether the master of the present epoch has been heard a moment ago. */
  readonly isMasterHeard: boolean
  /** Bytes of the log from which queues, index and timer are yet to be built. */
  readonly backlogBytes?: number
  /** Whether it acknowledges only flushed messages. */
  readonly isFlushSync?: boolean
  /** Whether its store could take the messages of a master. */
  readonly canWrite?: boolean
  /** See `Slaves.sendProgress`. */
  readonly sendProgress?: () => ((slaveId: number) => boolean) | undefined
}

export class GroupMember extends Lifecycle implements ElectedGroup {
  readonly id: number
  readonly epochs: EpochFile
  readonly confirmed: ConfirmedMark
  /** Number of elections that this broker has heard of. The loss of a master is not one. */
  electionCount = 0
  /** The last epoch in which this process was the master. */
  lastLedEpoch: number | undefined
  /** Whether the broker stops, as opposed to opening again in another role. */
  isStopping = false
  /** The notice of a controller that there is a new master. */
  readonly routes: readonly Route[]
  /** Called when the group has changed. */
  onChange: (before: GroupView, after: GroupView) => void = () => undefined
  /** The open broker; undefined while it cannot become master. */
  log: MemberLog | undefined
  /** Replaced by that of the open broker, which has the present passwords. */
  sign: RequestSigner | undefined
  readonly #config: BrokerConfig
  readonly #logger: Logger
  readonly #log: LimitedLogger
  readonly #controllers: Controllers
  readonly #mayLackMessages: boolean
  readonly #hadEpochs: boolean
  readonly #lastSet: LastSet
  #view: GroupView
  #masterAddress = ''
  #isRegistered = false
  #isLeaving = false
  /** The epoch whose master lacks confirmed messages; 0 for none. */
  #lackingEpoch = 0
  readonly #savingMarks: Periodic[] = []
  #requestCount = 0
  #failedRefreshes = { count: 0, why: '' }
  readonly #timers: NodeJS.Timeout[] = []

  /**
   * Gets an id if the broker has none.
   * @throws {ReplicationError} `REPLICATION_CONTROLLER_UNREACHABLE`, `REPLICATION_REFUSED`
   */
  static async join(config: BrokerConfig, logger: Logger): Promise<GroupMember> {
    const tls = await loadTls(config.tls, logger)
    let member: GroupMember | undefined
    const signAtStart = brokerSigner({ config, access: () => undefined })
    const sign: RequestSigner = (request) => (member?.sign ?? signAtStart)(request)
    const client = new RemotingClient({ logger, sign, tls: tls.client })
    try {
      const controllers = new Controllers(client, config.controllerAddresses, config)
      const id = await brokerIdOf(config, controllers, logger)
      member = new GroupMember(id, { config, logger, tls, client, controllers })
      return member
    } catch (error) {
      await client.close()
      await tls.close()
      throw error
    }
  }

  private constructor(
    id: number,
    parts: {
      readonly config: BrokerConfig
      readonly logger: Logger
      readonly tls: OpenTls
      readonly client: RemotingClient
      readonly controllers: Controllers
    },
  ) {
    super()
    const { config, logger } = parts
    this.id = id
    this.#view = newView(id)
    this.#config = config
    this.#logger = logger
    this.#log = new LimitedLogger(logger)
    this.#controllers = parts.controllers
    this.#lastSet = new LastSet(config.storeDirectory, this.#log)
    this.attach(parts.tls)
    this.attach(parts.client)
    this.#mayLackMessages = mayLackMessages(config)
    this.confirmed = new ConfirmedMark(config.storeDirectory, isSameCache(config))
    this.epochs = new EpochFile(config.storeDirectory, (path) => {
      logger.warn(`${path} is corrupt: the logs are compared without it`)
    })
    this.#hadEpochs = this.epochs.epochs.length > 0
    const hearNotice = (request: RemotingCommand): undefined => {
      // It must not lead before it knows whether its log is complete.
      if (!this.#isRegistered) return
      // Notices have no signature, so anybody could send them.
      if (config.accessControl !== 'off') void this.refresh()
      else this.#hear(reportOf(request))
    }
    this.routes = [
      [RequestCode.NOTIFY_BROKER_ROLE_CHANGED, hearNotice],
      [RequestCode.GET_BROKER_EPOCH_CACHE, (request) => this.#tellEpochs(request)],
    ]
    this.markOpen()
  }

  get view(): GroupView {
    return this.#view
  }

  /** The fewest brokers that must have a message before it is acknowledged. */
  get inSyncMin(): number {
    const { minInSyncReplicas, origins } = this.#config
    const isChosen = 'minInSyncReplicas' in origins.given
    return isChosen ? minInSyncReplicas : Math.max(minInSyncReplicas, this.#view.defaultMin ?? 1)
  }

  /** Whether this broker leads and takes messages. */
  get isTakingMessages(): boolean {
    return isMaster(this.#view) && !this.#isLeaving
  }

  /**
   * Whether the next master would learn of a delivery or an acknowledgement. One that
   * cannot write may try to hand over for long, and its consumers go on meanwhile.
   */
  get isTakingProgress(): boolean {
    return isMaster(this.#view) && !(this.#isLeaving && this.isStopping)
  }

  get masterAddress(): string {
    return isMaster(this.#view) ? '' : this.#masterAddress
  }

  sharedEnd(endOffset: number, greeting: MasterGreeting, isAgena: boolean): number | undefined {
    const { master: id, epoch } = this.#view
    if (id === undefined) return undefined
    // Epochs in which this broker led without a message do not exist for the others.
    this.epochs.cut(endOffset)
    const { epochs } = this.epochs
    // A Java master tells the newest epoch with messages, which may be older than its own.
    const isBehind = !isAgena && greeting.epoch < epoch
    const found = { id, epoch: isBehind ? epoch : greeting.epoch, log: greeting.log }
    const end = cutToFollow(this.#view, { epochs, end: endOffset }, found)
    assert((end ?? 0) <= endOffset, 'two logs share no more than one of them has')
    // Without epochs, this log was written before there was a controller: only bytes can tell.
    return epochs.length === 0 && end !== undefined ? Number.POSITIVE_INFINITY : end
  }

  objectToMaster(): void {
    if (this.#lackingEpoch === this.#view.epoch) return
    this.#lackingEpoch = this.#view.epoch
    this.#beat()
  }

  /** Registers, and resolves when it is known who leads. */
  async start(): Promise<void> {
    const end = performance.now() + JOIN_MS_MAX
    while (this.status === 'open') {
      try {
        await this.#register()
        break
      } catch (error) {
        if (performance.now() > end) throw error
        this.#log.warn('register', `not in its group yet: ${describeError(error)}`)
        await sleep(RETRY_MS)
      }
    }
    this.#timers.push(
      setInterval(() => this.#beat(), BEAT_MS),
      setInterval(() => void this.refresh(), REFRESH_MS),
    )
    const task = 'saving the confirmed offset'
    this.#savingMarks.push(
      startPeriodic(task, MARK_MS, () => this.confirmed.saveEarlier(), this.#logger),
      startPeriodic(task, RECENT_MARK_MS, () => this.confirmed.saveRecent(), this.#logger),
    )
    this.#beat()
    await this.#findMaster()
  }

  /** Notes that this master asks for a set, and returns the number of the request. */
  askFor(set: readonly number[]): number {
    assert(isMaster(this.#view), 'only the master asks for a set')
    this.#requestCount += 1
    this.#change(askFor(this.#view, this.#requestCount, set))
    return this.#requestCount
  }

  /** Takes a request back that was not sent. */
  withdraw(request: number): void {
    const refusal = ResponseCode.CONTROLLER_ALTER_SYNC_STATE_SET_FAILED
    this.#change(askFailed(this.#view, request, refusal))
  }

  /** Sends a request of {@link askFor}. */
  async requestSet(request: number): Promise<void> {
    const { epoch, setEpoch, asked } = this.#view
    const set = asked.get(request)
    if (set === undefined) return
    if (set.some((id) => !this.#view.set.includes(id))) {
      await within(SAVE_SET_MS_MAX, this.#lastSet.saved)
    }
    try {
      const news = await this.#controllers.alterSet({ master: this.id, epoch, setEpoch, set })
      this.#hear({ news, masterAddress: this.#masterAddress })
    } catch (error) {
      this.#log.warn('set', `cannot change the in-sync set: ${describeError(error)}`)
      if (error instanceof ControllerRefusal) {
        this.#change(askFailed(this.#view, request, error.code))
      }
      await this.refresh()
    }
  }

  /** Asks how the group is. */
  async refresh(): Promise<void> {
    try {
      const { epoch } = this.#view
      const report = await this.#controllers.groupReport()
      this.#hear(report)
      const known = report.news.epoch
      if (known >= epoch) this.#failedRefreshes = { count: 0, why: '' }
      else this.#refreshFailed(`the controller has epoch ${known}, and this broker ${epoch}`)
    } catch (error) {
      this.#refreshFailed(describeError(error))
    }
  }

  #refreshFailed(why: string): void {
    this.#failedRefreshes = { count: this.#failedRefreshes.count + 1, why }
    if (this.status === 'open') this.#log.warn('refresh', why)
  }

  /** Only a failing one. The group works without a controller, until its master fails. */
  healthChecks(): HealthCheck[] {
    const { count, why } = this.#failedRefreshes
    if (count < FAILED_REFRESHES_MAX) return []
    return [failing('controller', 'NO_FAILOVER', `has no controller for a failover: ${why}`)]
  }

  /** Lets another member of the set lead. @param slaves ids of the candidates, the best first */
  async handOver(slaves: readonly number[]): Promise<void> {
    const others = slaves.filter((id) => id !== this.id && this.#view.set.includes(id))
    if (!isMaster(this.#view) || others.length === 0) return
    try {
      await this.#electOneOf(await this.#settle(others))
    } finally {
      this.#isLeaving = false
    }
  }

  async #electOneOf(others: readonly number[]): Promise<void> {
    const end = performance.now() + HAND_OVER_MS_MAX
    for (const id of others) {
      try {
        this.#hear(await this.#controllers.elect(id, this.id))
        if (!isMaster(this.#view)) return
      } catch (error) {
        this.#log.warn(`successor ${id}`, `broker ${id} cannot take over: ${describeError(error)}`)
      }
      if (performance.now() > end) return
    }
  }

  /**
   * Takes no more messages, and waits until the slaves have all of them. Otherwise a slave with a
   * longer log than the successor's would have to cut it before it could follow. The progress of
   * consumers has to reach only the successor.
   * @returns the candidates, first those that have the progress
   */
  async #settle(candidates: readonly number[]): Promise<number[]> {
    this.#isLeaving = true
    const hasProgress = this.log?.sendProgress?.() ?? (() => true)
    const startMs = performance.now()
    for (;;) {
      await sleep(SETTLE_POLL_MS)
      const waitedMs = performance.now() - startMs
      const ready = candidates.filter(hasProgress)
      const hasSuccessor =
        waitedMs < BEST_CANDIDATE_MS_MAX ? ready[0] === candidates[0] : ready.length > 0
      if ((hasSuccessor && !this.#isAhead) || waitedMs >= SETTLE_MS_MAX) {
        return [...new Set([...ready, ...candidates])]
      }
    }
  }

  /** Whether slaves may lack messages of this master. */
  get #isAhead(): boolean {
    return this.log !== undefined && this.log.confirmedOffset < this.log.endOffset
  }

  /** The log is closed by now. */
  protected override async drain(): Promise<void> {
    await this.abort()
    if (this.#savingMarks.length === 0) return
    await this.confirmed.saveFinal().catch((error: unknown) => {
      this.#logger.warn(`cannot save the confirmed offset: ${describeError(error)}`)
    })
  }

  protected override async abort(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer)
    await Promise.all(this.#savingMarks.map((periodic) => periodic.stop()))
    await this.#lastSet.saved
  }

  async #register(): Promise<void> {
    const { brokerIP1, listenPort, minInSyncReplicas } = this.#config
    const maxOffset = this.log?.endOffset ?? 0
    const isShort = maxOffset < this.confirmed.offset
    if (isShort) {
      const ends = `this log ends at ${maxOffset}, but was confirmed up to ${this.confirmed.offset}`
      this.#log.warn('lost', `${ends}: it replicates the rest before it can be elected`)
    }
    // Earlier releases saved no mark.
    const isEmptied = !this.confirmed.isSaved && maxOffset === 0 && this.#hadEpochs
    const broker = {
      brokerId: this.id,
      brokerAddress: formatAddress(brokerIP1, listenPort),
      minInSyncReplicas,
      mayLackMessages: this.#mayLackMessages || isShort || isEmptied,
      maxOffset,
    }
    const logEpoch = newestEpoch(this.epochs.epochs)
    const report = await this.#controllers.register(broker, this.#lastSet.read(logEpoch))
    const isComplete = logEpoch >= (report.completeFromEpoch ?? Infinity)
    if (!isComplete && maxOffset > 0) setLostEnd(this.#config.storeDirectory, true, this.#logger)
    this.#isRegistered = true
    try {
      await this.confirmed.lower(maxOffset)
      noteCache(this.#config, this.log?.isFlushSync === true, this.#logger)
    } catch (error) {
      this.#logger.warn(`the next start may report a loss of messages: ${describeError(error)}`)
    }
    this.#hear(report)
  }

  /** Asks for elections until somebody leads, or the time is over: the others may start later. */
  async #findMaster(): Promise<void> {
    const end = performance.now() + JOIN_MS_MAX
    while (this.status === 'open' && this.#view.master === undefined && performance.now() < end) {
      try {
        this.#hear(await this.#controllers.elect(this.id))
      } catch (error) {
        this.#log.warn('elect', `the group has no master yet: ${describeError(error)}`)
        await sleep(RETRY_MS)
      }
    }
  }

  #beat(): void {
    if (this.log === undefined) return
    const { endOffset: maxOffset, confirmedOffset: confirmOffset, isMasterHeard } = this.log
    const { brokerIP1, listenPort, controllerHeartbeatTimeoutMs } = this.#config
    this.#controllers.beat(
      {
        brokerAddr: formatAddress(brokerIP1, listenPort),
        brokerId: this.id,
        epoch: newestEpoch(this.epochs.epochs),
        maxOffset,
        confirmOffset,
        heartbeatTimeoutMills: controllerHeartbeatTimeoutMs,
        electionPriority: this.id,
        heardMasterEpoch: isMasterHeard ? this.#view.epoch : 0,
        lackingMasterEpoch: this.#lackingEpoch,
        backlogBytes: this.log.backlogBytes,
        canWrite: this.log.canWrite,
      },
      (failure) => {
        if (this.status === 'open') this.#log.warn('beat', `heartbeat failed: ${failure}`)
      },
    )
  }

  /** GET_BROKER_EPOCH_CACHE (1007), which `mqadmin getBrokerEpoch` asks. */
  #tellEpochs(request: RemotingCommand): RemotingCommand {
    const { clusterName, brokerName } = this.#config
    const { epochs } = this.epochs
    const maxOffset = this.log?.endOffset ?? 0
    const epochList = epochs.map(({ epoch, start: startOffset }, at) => {
      return { epoch, startOffset, endOffset: epochs[at + 1]?.start ?? maxOffset }
    })
    const brokerId = isMaster(this.#view) ? 0 : this.id
    const table = { clusterName, brokerName, brokerId, epochList, maxOffset }
    return createResponse(request, ResponseCode.SUCCESS, { body: encodeBody(EpochList, table) })
  }

  #hear({ news, masterAddress }: GroupReport): void {
    const logEpoch = newestEpoch(this.epochs.epochs)
    const hasElected = news.epoch > 0 || news.master !== undefined
    if (this.#view.epoch === 0 && hasElected && news.epoch < logEpoch) {
      this.#log.error(
        'epoch',
        `the controller reports epoch ${news.epoch}, but this log has epoch ${logEpoch}: if the ` +
          'controller is new or has lost its data, see "Moving to a new controller" in the manual',
      )
      return
    }
    const next = hear(this.#view, news)
    if (next === this.#view || this.status !== 'open') return
    if (masterAddress !== '') this.#masterAddress = masterAddress
    this.#change(next)
  }

  #change(next: GroupView): void {
    const before = this.#view
    if (next === before) return
    assert(next.epoch >= before.epoch, 'epochs never go back')
    if (next.epoch === before.epoch) assert(next.setEpoch >= before.setEpoch, 'sets never go back')
    const logEpoch = newestEpoch(this.epochs.epochs)
    if (next.epoch > 0) assert(logEpoch <= next.epoch, 'the log has no future epoch')
    if (!isMaster(next)) assert(next.asked.size === 0, 'only a master waits for a set')
    this.#view = next
    if (isMaster(next)) this.lastLedEpoch = next.epoch
    if (this.status === 'open') this.#lastSet.note(next)
    const isElection = next.master !== undefined && next.master !== before.master
    if (before.epoch > 0 && isElection) this.electionCount += 1
    if (next.epoch !== before.epoch) {
      const other = next.master === undefined ? 'no broker' : `broker ${next.master}`
      const who = isMaster(next) ? 'this broker' : other
      this.#logger.info(`${who} is the master of ${this.#config.brokerName} in epoch ${next.epoch}`)
    }
    this.onChange(before, next)
  }
}
