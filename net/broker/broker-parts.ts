/**
 * The capabilities of one broker, by their roles. To add one, make it here and put it into the
 * list: see the README of this folder.
 */

import { assert } from '../../engine/base/assert.ts'
import type { Closable } from '../../engine/base/lifecycle.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { keepCopiedPositions, keepPositions } from '../../workers/retention/positions-keeper.ts'
import type { CopiedTopic } from '../../workers/store/log-copier.ts'
import type { GroupView } from '../controller/replica-rules.ts'
import { connectionChecks } from '../protocol/health.ts'
import type { Peer } from '../remoting/peer.ts'
import { Transport } from '../remoting/transport.ts'
import { AccessControl } from './access/access-control.ts'
import { ActingMaster } from './acting/acting-master.ts'
import { masterInfoRoute, slaveInfoRoute } from './acting/ha-info-route.ts'
import { savedProgressRoutes } from './acting/saved-progress.ts'
import { adminRoutes } from './admin/admin-routes.ts'
import { BrokerHealth } from './admin/broker-health.ts'
import { engineRoutes } from './admin/engine-routes.ts'
import { assignmentRoutes } from './assignment/assignment-routes.ts'
import { Capabilities } from './base/capabilities.ts'
import type { Capability } from './base/capability.ts'
import { whenAllFlushed } from './base/durability.ts'
import { isKeyed } from './base/keyed-table.ts'
import { RequestPipeline } from './base/request-pipeline.ts'
import { isReplicated, type ReplicatedTable, type TableRound } from './base/table.ts'
import { type BrokerContext, type BrokerSurroundings, openContext } from './broker-context.ts'
import { clientCallRoutes } from './client-calls/client-call-routes.ts'
import { clientRoutes } from './clients/client-routes.ts'
import { groupQueryRoutes } from './clients/group-query-routes.ts'
import { revokedClients } from './clients/revoked-clients.ts'
import { laggingReplica } from './failover/lost-tail.ts'
import { makeNewTopics } from './failover/new-topics.ts'
import { GrpcEndpoint } from './grpc/grpc-endpoint.ts'
import { LetterKeeper } from './letters/letter-keeper.ts'
import { letterRoutes } from './letters/letter-routes.ts'
import { rateLimitRoutes } from './limits/rate-limit-routes.ts'
import { Evictions } from './lite/evictions.ts'
import { type LiteAdminParts, liteAdminRoutes } from './lite/lite-admin-routes.ts'
import { LiteConsumers } from './lite/lite-consumers.ts'
import { LiteExpiry } from './lite/lite-expiry.ts'
import { LiteLags } from './lite/lite-lags.ts'
import { liteRoutes } from './lite/lite-routes.ts'
import { lockRoutes } from './lock/lock-routes.ts'
import { QueueLocks } from './lock/queue-locks.ts'
import { Metrics } from './metrics/metrics.ts'
import { declareNeededMessages, WaitingMessagesHold } from './needed-messages.ts'
import { ConsumerPositions } from './offsets/consumer-positions.ts'
import { LightJournal } from './offsets/light-journal.ts'
import { offsetRoutes } from './offsets/offset-routes.ts'
import { ReplicatedOffsets } from './offsets/replicated-offsets.ts'
import { ReusedOffsets } from './offsets/reused-offsets.ts'
import { SlaveCommits } from './offsets/slave-commits.ts'
import { describeStranded, strandedWarnings } from './offsets/stranded-messages.ts'
import { topicGroupRoutes } from './offsets/topic-group-routes.ts'
import { configRoutes } from './options/config-routes.ts'
import { LongPolls } from './polling/long-polls.ts'
import { StuckQueues } from './polling/stuck-queues.ts'
import { ackRoutes } from './pop/ack-routes.ts'
import { PopService } from './pop/pop-service.ts'
import { ReceiveRoutes } from './pop/receive-routes.ts'
import { removeRetries } from './pop/retry-removal.ts'
import { openPulls } from './pull/open-pulls.ts'
import { RoleAdvice } from './pull/reader-advice.ts'
import { queryRoutes } from './query/query-routes.ts'
import { queueUnitRoutes } from './query/queue-unit-query.ts'
import type { MasterAddresses } from './registration/registration-requests.ts'
import { replyRoutes } from './reply/reply-routes.ts'
import { GroupHistories } from './reset/group-histories.ts'
import { resetRoutes } from './reset/reset-routes.ts'
import { skipRoutes } from './reset/skip-message.ts'
import { HoldReport } from './retention/hold-report.ts'
import { UnsupportedTopics } from './retention/unsupported-topics.ts'
import { DeadLetters } from './retry/dead-letters.ts'
import { retryRoutes } from './retry/send-back.ts'
import { MasterRole } from './role/master-role.ts'
import { ReplicationRows } from './role/replication-rows.ts'
import type { Role } from './role/role.ts'
import { SlaveRole } from './role/slave-role.ts'
import { DelayTables } from './schedule/delay-tables.ts'
import { scheduleRoutes } from './schedule/schedule-routes.ts'
import { ScheduleService } from './schedule/schedule-service.ts'
import type { FastHooks } from './send/fast/fast-sends.ts'
import { openSends } from './send/open-sends.ts'
import { SendAdmission } from './send/send-admission.ts'
import type { SendOperation } from './send/send-operation.ts'
import { statsRoutes } from './stats/stats-routes.ts'
import { statsRows } from './stats/stats-rows.ts'
import { subscriptionRoutes } from './subscriptions/subscription-routes.ts'
import { Tick } from './tick.ts'
import { leadTier } from './tier/tier-leader.ts'
import { reportTier } from './tier/tier-report.ts'
import { recallMessage, recallRoutes } from './timer/recall.ts'
import { TimerService } from './timer/timer-service.ts'
import { timerSyncRoutes } from './timer/timer-sync.ts'
import { adoptedBatchTopics } from './topics/adopted-batch-topics.ts'
import type { TopicConfigs } from './topics/topic-configs.ts'
import { topicRoutes } from './topics/topic-routes.ts'
import { topicTable } from './topics/topic-table.ts'
import { DecidedHalves } from './transaction/decided-halves.ts'
import { transactionRoutes } from './transaction/transaction-routes.ts'
import { Transactions } from './transaction/transactions.ts'
import { waitingRoutes } from './waiting/waiting-routes.ts'

export class BrokerParts implements Closable {
  readonly topics: TopicConfigs
  readonly access: BrokerContext['access']
  readonly guard: BrokerContext['guard']
  readonly metrics: Metrics
  readonly health: BrokerHealth
  readonly grpc: GrpcEndpoint
  /** The role: one of the two exists. */
  master: MasterRole | undefined
  slave: SlaveRole | undefined
  /** Only a master has it. */
  pops: PopService | undefined
  /** The handlers of the current role. */
  requests!: RequestPipeline
  /** False between two roles and during the stop, when nobody knows which messages are needed. */
  isComplete = true
  readonly #context: BrokerContext
  readonly #locks = new QueueLocks()
  readonly #advice = new RoleAdvice()
  readonly #polls: LongPolls
  readonly #stuck: StuckQueues
  readonly #tick: Tick
  readonly #accessControl: AccessControl
  readonly #delays: DelayTables
  readonly #evictions: Evictions | undefined
  readonly #timer: TimerService
  readonly #letters: LetterKeeper
  /** Only a master has them. */
  #transactions: Transactions | undefined
  #sends: SendOperation | undefined
  #lite: LiteConsumers | undefined
  /** What a slave has read of the transactions. */
  #decidedHalves: DecidedHalves | undefined
  readonly #shared: readonly Capability[]
  readonly #tables: readonly ReplicatedTable[]
  #role!: Role
  /** The capabilities of the role, and all. */
  #own!: Capabilities
  #all: Capabilities

  constructor(surroundings: BrokerSurroundings) {
    const context = openContext(surroundings, (group, topic) => {
      this.#all.onSubscriptionChange(group, topic)
    })
    const { config, decisions, settings, topics } = context
    this.#context = context
    this.topics = topics
    this.access = context.access
    this.guard = context.guard
    const { light } = context.store
    const consuming = { lite: () => this.#lite, pops: () => this.pops }
    const liteParts = light && { ...context, ...consuming, light }
    const liteAdmin = liteParts && { ...liteParts, liteLags: new LiteLags(liteParts) }
    this.metrics = new Metrics({
      ...context,
      liteLags: liteAdmin?.liteLags,
      writeOthers: (writer) => this.#all.writeMetrics(writer),
    })
    this.health = new BrokerHealth({
      ...context,
      isLeading: () => this.master !== undefined,
      awaitedBrokers: () => this.grpc.layouts.awaitedNames(),
      otherChecks: () => [context.registrationCheck(), ...this.#all.healthChecks()],
    })
    this.grpc = new GrpcEndpoint({
      ...context,
      isLeading: () => this.master !== undefined,
      healthChecks: () => this.health.checks,
      ...consuming,
      sends: () => this.#sends,
      transactions: () => this.#transactions,
      recall: (request, peer) => recallMessage({ ...context, timer: this.#timer }, request, peer),
      onConnectionClosed: (connection) => this.connectionClosed(connection),
    })
    this.#polls = new LongPolls(context)
    this.#stuck = new StuckQueues(context)
    this.#tick = new Tick(context.transport ?? new Transport(), context.store, this.#polls)
    context.clients.onFiltersEnd = this.#polls.endPops.bind(this.#polls)
    this.#delays = new DelayTables(context)
    this.#evictions = light && new Evictions(context.store.layout.work, context.logger)
    context.store.holds.add('waiting messages', new WaitingMessagesHold(context, this.#delays))
    this.#timer = new TimerService(context)
    this.#letters = new LetterKeeper(context)
    const hasReplicas = () => context.sharing !== undefined || this.#role.isReplicated
    this.#accessControl = new AccessControl({ ...context, isReplicated: hasReplicas })
    this.#shared = this.#openShared(context, liteAdmin)
    this.#all = new Capabilities(this.#shared)
    this.#tables = this.#all.tables.filter(isReplicated)
    decisions.watch(this.#tables)
    if (config.brokerRole === 'SLAVE') this.#openSlave()
    else this.#openMaster()
    const { scanner, frameGuard, threads } = context
    if (scanner) threads?.useScans({ scanner, frameGuard })
    settings.onChange((fields) => this.#all.onSettingsChange(fields))
    settings.onChange(() => this.#all.onAccessChange(undefined))
    context.access.onChange((userName) => this.#all.onAccessChange(userName))
    topics.onChange((name) => this.#all.onTopicChange(name, topics.find(name) === undefined))
  }

  /** The work that a promotion would have to wait for, in bytes of the log. */
  get backlogBytes(): number {
    const { log, reputOffset } = this.#context.store
    return Math.max(0, log.writtenOffset - reputOffset) + this.#timer.backlogBytes
  }

  /** The topics in which the shards differ. */
  get disputedTopics(): string[] {
    return this.#context.sharing?.disputedKeys('topics') ?? []
  }

  /** Resolves when a shard has the decisions of the others. */
  async joinShards(): Promise<void> {
    const tables = this.#tables.filter(isKeyed).flatMap(({ shared }) => shared)
    await this.#context.sharing?.join(tables, !this.topics.hadTable)
  }

  /** Makes the slave a master, while clients stay connected. */
  async lead(): Promise<void> {
    const { slave } = this
    assert(slave !== undefined, 'only a slave is promoted')
    this.isComplete = false
    await this.#own.close()
    this.slave = undefined
    this.#openMaster(slave.slave.link.newTopics)
    this.isComplete = true
  }

  /** Name servers know that this broker leads, so consumers find it when they ask. */
  announceMaster(): void {
    this.#context.clients.renewGroups()
  }

  /** A controller has told of another master, epoch or set. */
  groupChanged(before: GroupView, after: GroupView): void {
    this.#role.groupChanged(before, after)
  }

  /** What pulls and pops share. */
  get #reading(): { polls: LongPolls; stuck: StuckQueues } {
    return { polls: this.#polls, stuck: this.#stuck }
  }

  /** The capabilities of all roles. They own the replicated tables. */
  #openShared(context: BrokerContext, lite: LiteAdminParts | undefined): readonly Capability[] {
    const { topics, deletions, filters, clients, stats, member, sharing } = context
    const isShard = sharing !== undefined
    const reused = new ReusedOffsets(context)
    const positions = new ConsumerPositions({ ...context, reused })
    const histories = new GroupHistories({ ...context, clock: context.store.log.clock })
    const pulls = openPulls({ ...context, ...this.#reading, positions, advice: this.#advice })
    return [
      clients,
      context.conflicts,
      { routes: [...clientRoutes(context), ...groupQueryRoutes(clients)] },
      { routes: clientCallRoutes(context) },
      this.#locks,
      { routes: lockRoutes(this.#locks) },
      this.#polls,
      this.#stuck,
      pulls,
      revokedClients(context),
      { routes: queryRoutes({ ...context, positions }) },
      { routes: queueUnitRoutes(context) },
      { routes: offsetRoutes({ ...context, positions, noteReset: histories.noteReset }) },
      // At a promotion, it looks at the deletions as they were adopted.
      new ReplicatedOffsets(context),
      reused,
      context.groupTopics,
      this.#letters,
      context.retention,
      new UnsupportedTopics(context),
      new HoldReport(context),
      topicGroupRoutes(context),
      histories,
      resetRoutes({ ...context, histories, positions, pulls: this.#polls }),
      assignmentRoutes(context),
      rateLimitRoutes(context),
      subscriptionRoutes({
        ...context,
        isShard,
        removeRetries: (group) => removeRetries({ ...context, positions }, group),
      }),
      { tables: [filters] },
      deletions,
      openTopicRoutes({ ...context, positions, isShard }),
      topics,
      this.#delays,
      this.#timer,
      { routes: configRoutes(context) },
      stats,
      { routes: statsRoutes(stats), runtimeRows: () => statsRows(stats) },
      {
        routes: adminRoutes({
          ...context,
          liteLags: lite?.liteLags,
          runtimeRows: () => this.#all.runtimeRows(),
        }),
      },
      { routes: liteAdminRoutes(lite), tables: this.#evictions ? [this.#evictions] : [] },
      { routes: engineRoutes(context) },
      reportTier(context.store),
      this.health,
      ...(member === undefined
        ? []
        : [{ routes: member.routes, healthChecks: () => member.healthChecks() }]),
      this.#accessControl,
      ...(isShard ? [sharing] : []),
      context.threads ?? {},
      { healthChecks: () => connectionChecks([...(context.ports ?? []), this.grpc]) },
      this.metrics,
      this.grpc,
    ]
  }

  #openSlave(): void {
    const context = { ...this.#context, delays: this.#delays, timer: this.#timer }
    const onTablesCopied = (round: TableRound) => this.#all.onTablesCopied(round)
    const backlogBytes = () => this.backlogBytes
    const role = new SlaveRole({ ...context, tables: this.#tables, onTablesCopied, backlogBytes })
    const { slave } = role
    this.slave = role
    this.#decidedHalves = new DecidedHalves(context)
    // A controller replaces a master for good.
    const mayAct = context.config.enableSlaveActingMaster && context.member === undefined
    this.#take(role, [
      slave,
      { routes: [slaveInfoRoute((addresses) => slave.noteMaster(addresses))] },
      new ReplicationRows({ ...context, slave }),
      new SlaveCommits({ ...context, master: slave.master }),
      laggingReplica(context),
      adoptedBatchTopics(context),
      this.#decidedHalves,
      { close: keepCopiedPositions(context.store, context.logger) },
      mayAct ? new ActingMaster({ ...context, slave }) : { routes: savedProgressRoutes(context) },
    ])
  }

  /**
   * The capabilities that store messages. A slave has none of them.
   * @param copiedTopics see {@link makeNewTopics}
   */
  #openMaster(copiedTopics: Iterable<CopiedTopic> = []): void {
    const context = this.#context
    const timer = this.#timer
    const role = new MasterRole({ ...context, tables: this.#tables })
    const { slaves } = role
    this.master = role
    new Capabilities(this.#shared).onPromotion()
    makeNewTopics(copiedTopics, context)
    keepPositions(context.store, context.logger)
    const pops = new PopService({ ...context, ...this.#reading })
    this.pops = pops
    const { light } = context.store
    const evictions = this.#evictions
    const isSpread = (parent: string) => this.grpc.layouts.of(parent).brokers.size > 0
    const lite =
      light && evictions && new LiteConsumers({ ...context, evictions, isSpread, light, pops })
    this.#lite = lite
    const schedule = new ScheduleService({ ...context, delays: this.#delays })
    const transactions = new Transactions({ ...context, known: this.#decidedHalves?.known })
    this.#transactions = transactions
    const putHooks = [new DeadLetters(context), schedule.delayed, timer.timed, transactions.halves]
    const hooks: FastHooks = {
      delayed: schedule.delayed,
      timed: timer.timed,
      halves: transactions.halves,
      takeEnd: (end, connection) => transactions.endScanned(end, connection),
    }
    const admission = new SendAdmission(context)
    const sends = openSends({ ...context, admission, locks: this.#locks, putHooks, hooks })
    this.#sends = sends.operation
    this.#tick.lead({ slaves, sends: sends.operation.waits, intake: sends.intake })
    this.#take(role, [
      slaves,
      { routes: [masterInfoRoute(context)] },
      new ReplicationRows({ ...context, slaves }),
      schedule,
      { routes: scheduleRoutes(schedule) },
      { routes: recallRoutes({ ...context, timer }) },
      { routes: waitingRoutes({ ...context, schedule, timer }) },
      { routes: timerSyncRoutes({ config: context.config, timer }) },
      transactions,
      { routes: transactionRoutes({ ...context, transactions }) },
      sends,
      strandedWarnings(context),
      { routes: retryRoutes({ ...context, putHooks }) },
      { routes: letterRoutes({ ...context, letters: this.#letters }) },
      pops,
      new ReceiveRoutes({ ...context, pops }),
      ackRoutes({ ...context, pops }),
      skipRoutes({ ...context, pops, putHooks, pulls: this.#polls }),
      lite ?? {},
      { routes: liteRoutes({ ...context, lite, pops }) },
      { routes: replyRoutes({ ...context, admission }) },
      ...this.#keepLightQueues(),
      leadTier({ ...context, timer, role, saveTables: () => this.save() }),
    ])
  }

  #keepLightQueues(): readonly Capability[] {
    const context = this.#context
    const streams = context.store.light?.streams
    if (streams === undefined) return []
    const journal = new LightJournal(context, streams)
    const { clock } = context.store.log
    return [
      journal,
      new LiteExpiry({
        ...context,
        streams,
        journal,
        clock,
        subscribersOf: (parent, name) => this.#lite!.groupsOf(parent, name),
      }),
    ]
  }

  #take(role: Role, own: readonly Capability[]): void {
    const capabilities = [role, ...own, ...this.#shared]
    this.#role = role
    this.#advice.role = role.advice
    this.#own = new Capabilities([role, ...own])
    assert(!this.#own.tables.some(isReplicated), 'replicated tables exist in all roles')
    this.#all = new Capabilities(capabilities)
    const { requestGuard } = this.#accessControl
    this.requests = new RequestPipeline(capabilities, requestGuard, (handler, table) => {
      const sharing = table && this.#context.sharing
      return role.decide(sharing?.inTurn(handler) ?? handler, table)
    })
  }

  /** A name server has responded with the addresses of the master. */
  noteMaster(addresses: MasterAddresses): void {
    this.slave?.slave.noteMaster(addresses)
  }

  /** The clients of a connection and their groups, for the log. */
  nameOf(connection: Peer): string | undefined {
    return this.#context.clients.nameOf(connection)
  }

  connectionClosed(connection: Peer): void {
    this.#all.onConnectionClosed(connection)
  }

  everySecond(): void {
    this.#all.everySecond(performance.now())
  }

  /** Writes all changed tables to the disk. */
  async save(): Promise<void> {
    // Adopted progress must not get to the disk before the log that it refers to.
    if (this.slave !== undefined && !(await whenAllFlushed(this.#context.store))) return
    await this.#all.save()
  }

  async close(): Promise<void> {
    this.isComplete = false
    await this.#transactions?.prepareStop()
    this.#context.durability.close()
    await this.#all.close()
    if (this.master === undefined) return
    await declareNeededMessages(this.#context, this.#delays, this.#timer)
  }
}

function openTopicRoutes(
  parts: BrokerContext & { readonly positions: ConsumerPositions; readonly isShard: boolean },
): Capability {
  const routes = topicRoutes({
    ...parts,
    describeStranded: (topic) => describeStranded(parts, topic),
  })
  return { ...routes, tables: [topicTable(parts)] }
}
