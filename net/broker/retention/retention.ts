/**
 * What retention means for consumers: holds (`hold-rules.ts`), warnings before they lose messages,
 * counts afterwards, and topics with a lifetime of their own. Every replica keeps segments and
 * hides expired messages by itself. Only a master counts, and its slaves copy the counts.
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import { countedNameOf, LIGHT_PREFIX } from '../../../engine/format/light-names.ts'
import type {
  DeletionCause,
  Holder,
  Question,
  QueueKey,
  RetentionDecision,
  SegmentRange,
} from '../../../workers/store/store.ts'
import { LAST_LOSSES, LOSS_RISKS, LOSSES } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { OffsetWrapper } from '../../protocol/topic-stats.ts'
import type { Capability } from '../base/capability.ts'
import type { Table, TableRound } from '../base/table.ts'
import { OFFSET_UNKNOWN, topicAndGroup } from '../offsets/consumer-offsets.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { type Backlog, Backlogs, type BacklogsParts } from './backlogs.ts'
import { HoldRules, type HoldSettings } from './hold-rules.ts'
import { LightBacklogs, LightGuard } from './light-backlogs.ts'
import { LightLosses, type LightLossesParts } from './light-losses.ts'
import { LossForecast } from './loss-forecast.ts'
import { type GroupQueue, type LossReason, LostMessages } from './lost-messages.ts'
import { OffsetMoves } from './offset-moves.ts'
import { SegmentGuard } from './segment-guard.ts'
import { TopicLifetimes, type TopicLifetimesParts } from './topic-lifetimes.ts'
import { UnreadTopics } from './unread-topics.ts'

export const REASONS: Readonly<Record<DeletionCause, LossReason>> = {
  age: 'age',
  space: 'space',
  size: 'space',
  command: 'command',
  trim: 'command',
  tier: 'tier',
}

export interface RetentionParts extends BacklogsParts {
  readonly config: HoldSettings
  readonly durability: LightLossesParts['durability']
  readonly openExpiry: TopicLifetimesParts['openExpiry']
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly logger: Logger
}

export class Retention implements Capability, Holder {
  readonly tables: readonly Table[]
  readonly rules: HoldRules
  readonly #parts: RetentionParts & Pick<LightLossesParts, 'moves' | 'rules'>
  readonly #unread: UnreadTopics
  readonly #losses: LostMessages
  readonly #backlogs: Backlogs
  readonly #segments: SegmentGuard
  readonly #lifetimes: TopicLifetimes
  readonly #forecast: LossForecast
  readonly #lightBacklogs: LightBacklogs | undefined
  /** On a master with light queues. */
  #lightLosses: LightLosses | undefined
  #isMaster = false
  #isClosed = false
  #catchingUp: Promise<void> | undefined

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(given: RetentionParts) {
    this.rules = new HoldRules(given.config)
    const parts = { ...given, rules: this.rules, moves: new OffsetMoves(given) }
    const { groups, groupTopics, logger, store } = parts
    const backlogs = new Backlogs(parts)
    this.#parts = parts
    this.#backlogs = backlogs
    this.#losses = new LostMessages(store, logger)
    this.#unread = new UnreadTopics(parts)
    this.tables = [this.#losses, parts.moves, this.#unread]
    this.#segments = new SegmentGuard({ ...parts, backlogs })
    this.#lifetimes = new TopicLifetimes(parts, ({ topic, queueId }, fromOffset, endOffset) => {
      for (const group of groupTopics.groupsOf(topic)) {
        this.#count({ group, topic, queueId, endOffset }, fromOffset, 'topic')
      }
    })
    const light = store.light && new LightBacklogs(parts)
    this.#lightBacklogs = light
    this.#forecast = new LossForecast({ ...parts, backlogs, light, lifetimes: this.#lifetimes })
    groups.onChange((names) => {
      const deleted = new Set([...names].filter((name) => groups.get(name) === undefined))
      if (deleted.size > 0 && this.#isMaster) this.#losses.removeWhere((_, one) => deleted.has(one))
    })
    store.holds.add('groups', this)
    store.holds.add('unread topics', this.#unread)
    if (light === undefined) return
    const guard = new LightGuard(parts, (endOffset, found, cause) => {
      this.#lightLosses?.addSegment(endOffset, found, REASONS[cause])
    })
    store.holds.add('groups of light queues', guard)
  }

  /** Whether emptied light queues may be released, see {@link LightLosses}. */
  get areLightLossesSecured(): boolean {
    return this.#lightLosses?.areSecured === true
  }

  get wantsRoom(): boolean {
    return this.rules.keeps('reader', 'early')
  }

  onTablesCopied({ room }: TableRound): void {
    this.rules.hasSilentMaster = room === undefined
  }

  /** Counts what the last master has not saved, or this broker has deleted as its slave. */
  onPromotion(): void {
    const { groups, moves, topics } = this.#parts
    this.#isMaster = true
    this.rules.hasSilentMaster = false
    moves.lead()
    this.#unread.lead()
    this.#losses.removeWhere(
      (topic, group) =>
        (topic !== LIGHT_PREFIX && !topics.find(topic)) ||
        (group !== LIGHT_PREFIX && !groups.get(group)),
    )
    this.#catchingUp = this.#catchUp()
    this.#lifetimes.restart()
    const light = this.#lightBacklogs
    this.#lightLosses = light && new LightLosses(this.#parts, this.#losses, light)
    this.#lightLosses?.secure()
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    this.#lifetimes.update(topic)
    if (isDeleted) this.#unread.forget(topic)
    if (isDeleted && this.#isMaster) this.#losses.removeWhere((one) => one === topic)
  }

  onSettingsChange(fields: ReadonlySet<string>): void {
    if (fields.has('keepUnconsumedMessages')) this.#parts.store.retention.checkSoon()
  }

  everySecond(): void {
    if (this.#isMaster) this.#parts.moves.sweep()
    this.#lifetimes.sweep()
    this.#lightLosses?.secure()
    this.#losses.report()
  }

  onChecked({ isTight }: RetentionDecision): void {
    if (this.#isMaster && !this.#isClosed) void this.#forecast.renew(isTight)
  }

  holds({ endOffset }: SegmentRange, question: Question): boolean | string {
    return this.#segments.holds(endOffset, question)
  }

  /** Whether the group has unconsumed messages in the segment that is held. */
  isHeldBy(group: string): boolean {
    return this.#segments.hasFound(group)
  }

  /** A pull has got the messages before an offset. @param offsetKey `topic@group` */
  noteRead(pull: GroupQueue & { readonly offsetKey: string }, nextOffset: number): void {
    if (this.#parts.offsets.plain.entries.has(pull.offsetKey)) return
    this.#unread.noteRead(pull, nextOffset)
  }

  onDeleting(cause: DeletionCause): void {
    const { store } = this.#parts
    for (const backlog of this.#segments.take()) {
      this.#count(
        backlog,
        store.reads.minOffsetSync(backlog.topic, backlog.queueId),
        REASONS[cause],
      )
    }
    this.#losses.report()
  }

  /**
   * A consumer has asked for messages that are gone. The broker learns of some losses only then: a
   * broadcasting consumer keeps its offsets itself, and another may crash with pulled messages.
   */
  noteMissed(pull: GroupQueue & { readonly offset: number }, minOffset: number): void {
    const { group, topic, queueId, offset } = pull
    const { clients, offsets } = this.#parts
    // A new consumer asks for 0, whatever the queue has.
    if (!this.#isMaster || offset === 0 || !this.#backlogs.isRead(pull)) return
    const committed = offsets.get(group, topic, queueId)
    const isOwn = committed === OFFSET_UNKNOWN || clients.consumerGroup(group)?.isBroadcasting
    // Before its committed offset, a consumer reads messages again.
    if (isOwn !== true && offset < committed) return
    const count = minOffset - Math.max(offset, this.#firstCounted(pull))
    this.#losses.add(pull, count, 'unknown', minOffset)
  }

  /** Retries are skipped because the messages of which they are copies have expired. */
  noteExpiredRetries(queue: GroupQueue, count: number): void {
    this.#losses.add(queue, count, 'topic')
  }

  /** Dead letters have expired before they were finished. */
  noteLostLetters(queue: GroupQueue, count: number, reason: LossReason): void {
    this.#losses.add(queue, count, reason)
  }

  /** The messages of a queue before an offset have been moved, or need no move. */
  noteMoved(queue: QueueKey, offset: number): void {
    this.#lifetimes.hideBefore(queue, offset)
  }

  /** A consumer of a light queue has passed messages whose topic no longer has them. */
  noteHidden(group: string, name: string, count: number): void {
    const { groups, groupTopics } = this.#parts
    if (!groupTopics.concerns(group, name) && !groups.isLight(group)) return
    const counted = { group: countedNameOf(group), topic: countedNameOf(name), queueId: 0 }
    this.#lightLosses?.add(counted, count, 'topic')
  }

  /** For admin tools; undefined when nothing is lost or at risk. */
  lossOf(queue: GroupQueue): OffsetWrapper['loss'] {
    const lost = this.#losses.of(queue)
    const atRiskCount = this.#forecast.countOf(queue)
    if (lost === undefined && atRiskCount === 0) return undefined
    const { groupTopics, store } = this.#parts
    const { group, topic, queueId } = queue
    const needed = this.#backlogs.isRead(queue)
      ? groupTopics.neededOffset(group, topic, queueId)
      : OFFSET_UNKNOWN
    return {
      atRiskCount,
      isOvertaken: lost && needed >= 0 && needed < store.reads.minOffsetSync(topic, queueId),
      keptCount: this.#forecast.keptCountOf(queue) || undefined,
      lostAgoMs: lost && Math.max(0, store.log.clock() - lost.lastMs),
      lostCount: lost?.count ?? 0,
    }
  }

  /** Pauses after each group and topic, since there may be thousands. */
  *metricsRows(writer: SnapshotWriter): Generator<void> {
    const write = (table: typeof LOSSES, labels: readonly string[], value: number): void => {
      if (!writer.row(table)) return
      for (const label of labels) writer.label(label)
      writer.value(value)
    }
    for (const [key, { counts, queues }] of this.#losses.entries) {
      if (counts.size === 0) continue
      const [topic, group] = topicAndGroup(key)
      for (const [reason, count] of counts) write(LOSSES, [group, topic, reason], count)
      const lastMs = [...queues.values()].reduce((ms, queue) => Math.max(ms, queue.lastMs), 0)
      write(LAST_LOSSES, [group, topic], lastMs / SECOND_MS)
      yield
    }
    for (const [topic, group, count] of this.#forecast.totals()) {
      write(LOSS_RISKS, [group, topic], count)
      yield
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#parts.moves.record()
    this.#lightLosses?.close()
    await Promise.all([this.#lifetimes.close(), this.#catchingUp])
    this.#losses.report(0)
  }

  #count(backlog: Backlog, fromOffset: number, reason: LossReason): void {
    if (!this.#isMaster) return
    const start = Math.max(fromOffset, this.#firstCounted(backlog))
    this.#losses.add(backlog, this.#backlogs.count(backlog, start), reason, backlog.endOffset)
  }

  /** Moved messages are not lost. */
  #firstCounted(queue: GroupQueue): number {
    return Math.max(this.#losses.countedOffsetOf(queue), this.#lifetimes.floorOf(queue))
  }

  async #catchUp(): Promise<void> {
    const { logger, store } = this.#parts
    // The messages in flight are restored later in this tick.
    await Promise.resolve()
    const { startOffset } = store.reads
    if (startOffset === 0) return
    try {
      for (const one of await this.#backlogs.before(startOffset)) this.#count(one, 0, 'unknown')
    } catch (error) {
      logger.error(`cannot count the messages that groups have lost: ${describeError(error)}`)
    }
  }
}
