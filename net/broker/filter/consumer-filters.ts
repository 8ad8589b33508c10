/**
 * SQL92 filters of consumer groups. Each is compiled once, and saved in
 * `config/consumerFilter.json` (ConsumerFilterManager).
 */
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { systemClock } from '../../../engine/base/real-timers.ts'
import type { MessageFilter } from '../../../workers/store/store.ts'
import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import { ConfigFile } from '../base/config-file.ts'
import { bloomBits } from './bloom-bits.ts'
import { type ConsumerFilterData, ConsumerFilterTable } from './consumer-filter-table.ts'
import { compileExpression, isTagType } from './filter-expression.ts'
import { type FilterBits, PropertyFilter } from './property-filter.ts'

/** A filter is removed after its group was gone for this time (Java: filterDataCleanTimeSpan). */
const KEPT_MS = 24 * 3600 * 1000
/** The time when the consumers left, for saved filters whose consumers were still connected. */
const GONE_BEFORE_LOAD_MS = 30 * 1000

/** One group's filter on one topic. */
export interface ConsumerFilter {
  readonly data: ConsumerFilterData
  readonly filter: MessageFilter
}

export class ConsumerFilters {
  /** Every broker learns them from heartbeats. */
  readonly kind = 'local'
  readonly #file: ConfigFile<ConsumerFilterTable>
  readonly #logger: Logger
  readonly #now: () => number
  /** By topic, then by group. */
  readonly #filters = new Map<string, Map<string, ConsumerFilter>>()
  /** The reason why a present subscription has no filter. */
  readonly #flaws = new WeakMap<SubscriptionData, string>()

  /**
   * @param now time in ms of the epoch
   * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`
   */
  constructor(configDirectory: string, logger: Logger, now: () => number = systemClock) {
    this.#file = new ConfigFile({
      path: join(configDirectory, 'consumerFilter.json'),
      shape: ConsumerFilterTable,
      content: () => this.table(),
      logger,
    })
    this.#logger = logger
    this.#now = now
    for (const { groupFilterData } of this.#file.load()?.filterDataByTopic.values() ?? []) {
      for (const data of groupFilterData.values()) this.#restore(data)
    }
  }

  get(topic: string, group: string): ConsumerFilter | undefined {
    return this.#filters.get(topic)?.get(group)
  }

  /** The reason why the expression of a subscription was refused; undefined if it was not. */
  flawOf(subscription: SubscriptionData): string | undefined {
    return this.#flaws.get(subscription)
  }

  /**
   * Registers all subscriptions of a group. Filters on other topics are marked as dead. Unchanged
   * subscriptions must be the same objects as before.
   */
  register(group: string, subscriptions: Iterable<SubscriptionData>): void {
    const topics = new Set<string>()
    for (const subscription of subscriptions) {
      topics.add(subscription.topic)
      this.#registerOne(group, subscription)
    }
    for (const [topic, filters] of this.#filters) {
      if (!topics.has(topic)) this.#end(filters, group)
    }
  }

  /** The last consumer of the group has left. */
  unregister(group: string): void {
    for (const filters of this.#filters.values()) this.#end(filters, group)
  }

  /**
   * Writes all changes to the disk. @returns false when that failed, see {@link ConfigFile.save}
   */
  save(): Promise<boolean> {
    this.#clean()
    return this.#file.save()
  }

  table(): ConsumerFilterTable {
    const filterDataByTopic: ConsumerFilterTable['filterDataByTopic'] = new Map()
    for (const [topic, filters] of this.#filters) {
      const groupFilterData = new Map([...filters].map(([group, { data }]) => [group, data]))
      filterDataByTopic.set(topic, { groupFilterData, topic })
    }
    return { filterDataByTopic }
  }

  #registerOne(group: string, subscription: SubscriptionData): void {
    const { topic, expressionType, subString, subVersion } = subscription
    if (isTagType(expressionType) || subString === '') return
    if (this.#flaws.has(subscription)) return
    const old = this.get(topic, group)
    // The version may be lower than the last: the member that had that one has left.
    if (old?.data.expression === subString && old.data.expressionType === expressionType) {
      const data = alive(old.data)
      const isSame = data.clientVersion === subVersion
      this.#put({ ...old, data: isSame ? data : { ...data, clientVersion: subVersion } })
      return
    }
    this.#replace(group, subscription)
  }

  #replace(group: string, subscription: SubscriptionData): void {
    const { topic, expressionType, subString, subVersion } = subscription
    const bloomFilterData = bloomBits(group, topic)
    const bornTime = this.#now()
    const filter = this.#compile(group, subscription, { ...bloomFilterData, bornTime })
    if (filter === undefined) {
      // Remove the old filter: it must not be used for the new expression. Pulls get the reason.
      if (this.#filters.get(topic)?.delete(group) === true) this.#file.noteChange()
      return
    }
    const data = {
      bloomFilterData,
      bornTime,
      clientVersion: subVersion,
      consumerGroup: group,
      dead: false,
      deadTime: 0,
      expression: subString,
      expressionType,
      topic,
    }
    this.#put({ data, filter })
  }

  #compile(
    group: string,
    subscription: SubscriptionData,
    bits: FilterBits,
  ): MessageFilter | undefined {
    const { topic, expressionType, subString } = subscription
    try {
      const filter = compileExpression(expressionType, subString)
      const { ignoredColumn } = filter
      if (ignoredColumn !== undefined) {
        const what = `the filter has no effect from column ${ignoredColumn} on, as in RocketMQ`
        this.#logger.warn(`group ${group}, topic ${topic}: ${what}`)
      }
      return new PropertyFilter(filter, bits)
    } catch (error) {
      const flaw = describeError(error)
      this.#flaws.set(subscription, flaw)
      this.#logger.warn(`group ${group}, topic ${topic}: ${flaw}`)
      return undefined
    }
  }

  #put(entry: ConsumerFilter): void {
    const { topic, consumerGroup } = entry.data
    const filters = this.#filters.getOrInsertComputed(topic, () => new Map())
    if (filters.get(consumerGroup)?.data === entry.data) return
    filters.set(consumerGroup, entry)
    this.#file.noteChange()
  }

  #end(filters: ReadonlyMap<string, ConsumerFilter>, group: string): void {
    const entry = filters.get(group)
    if (entry === undefined || entry.data.dead) return
    this.#put({ ...entry, data: { ...entry.data, dead: true, deadTime: this.#now() } })
  }

  /** All consumers count as gone until their next heartbeat. */
  #restore(saved: ConsumerFilterData): void {
    const { topic, consumerGroup, expression, expressionType, bornTime } = saved
    const goneAt = Math.max(bornTime, this.#now() - GONE_BEFORE_LOAD_MS)
    const deadTime = saved.deadTime === 0 ? goneAt : saved.deadTime
    const bloomFilterData = bloomBits(consumerGroup, topic)
    try {
      const bits = { ...bloomFilterData, bornTime }
      const filter = new PropertyFilter(compileExpression(expressionType, expression), bits)
      this.#put({ data: { ...saved, bloomFilterData, dead: true, deadTime }, filter })
    } catch (error) {
      const what = `the saved filter of group ${consumerGroup} on ${topic} is dropped`
      this.#logger.warn(`${what}: ${describeError(error)}`)
      this.#file.noteChange()
    }
  }

  #clean(): void {
    const beforeMs = this.#now() - KEPT_MS
    for (const [topic, filters] of this.#filters) {
      for (const [group, { data }] of filters) {
        if (!data.dead || data.deadTime > beforeMs) continue
        filters.delete(group)
        this.#file.noteChange()
      }
      if (filters.size === 0) this.#filters.delete(topic)
    }
  }
}

function alive(data: ConsumerFilterData): ConsumerFilterData {
  return data.dead ? { ...data, dead: false, deadTime: 0 } : data
}
