/**
 * Unconsumed messages of light queues. There may be millions of queues, so a search begins with the
 * units of the oldest messages, and adds up its results by group and parent topic.
 *
 * A group needs the queues in which it has an offset. One that is bound to a parent also needs the
 * lite topics that nobody has read yet, or with a wildcard all of them.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import { countedNameOf, LIGHT_PREFIX } from '../../../engine/format/light-names.ts'
import { LIGHT_TOPIC } from '../../../engine/stream/stream-names.ts'
import { UNIT_BYTES } from '../../../engine/stream/unit-files.ts'
import { unlessExpired } from '../../../workers/read/memory-look-up.ts'
import type {
  DeletionCause,
  Holder,
  Question,
  SegmentRange,
  Store,
} from '../../../workers/store/store.ts'
import type { StoreStreams } from '../../../workers/streams/store-streams.ts'
import { type ConsumerOffsets, offsetKeyOf } from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import { boundTopicOf, isWildcardGroup } from '../subscriptions/group-attributes.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { queueIdsOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { SEARCH_GAP_MS } from './backlogs.ts'
import type { HoldRules } from './hold-rules.ts'
import type { GroupQueue } from './lost-messages.ts'
import type { OffsetMoves } from './offset-moves.ts'
import { describeHolders, describeUnknownHolders, isAskedAhead } from './segment-guard.ts'

/** Units, and streams, between which requests have their turn. */
const SLICE_UNITS = 4_096
const SLICE_STREAMS = 1_024
/** Groups go on consuming, so the search for a segment is repeated after this time. */
const VALID_MS = 1_000
/** A search that only warns takes at most this share of the time. */
const AHEAD_TIME_SHARE = 0.0005
const REMEDY =
  'consume them, reset their offsets (agena admin resetOffsetByTime), or delete the group with ' +
  'its offsets (agena admin deleteSubGroup -r true)'
const NAMED_COUNT_MAX = 5

/** The sum over the light queues of a group, under the names of `countedNameOf`. */
export interface LightBacklog extends GroupQueue {
  count: number
  /** The number of these queues, and the names of the first few. */
  queueCount: number
  readonly names: string[]
  /** Whether the `reserve.time` of the parent hides all these messages already. */
  isExpired: boolean
  /** The latest move of the group's offset in any of these queues, see `OffsetMoves`. */
  movedMs: number
}

export interface LightBacklogsParts {
  readonly store: Store
  readonly rules: HoldRules
  readonly moves: OffsetMoves
  readonly topics: Pick<TopicConfigs, 'dataVersion' | 'find'>
  readonly groups: SubscriptionGroups
  readonly groupTopics: GroupTopics
  readonly offsets: ConsumerOffsets
  readonly logger: Logger
}

/** One search at a time. It continues the last one, so each caller has an instance of its own. */
export class LightBacklogs {
  readonly #parts: LightBacklogsParts
  readonly #streams: StoreStreams
  /** By stream: the offset after its messages before `#edgeOffset`; 0 for none. */
  #ends = new Float64Array(0)
  #edgeOffset = 0
  /** The first unit that `#ends` lacks. */
  #nextUnit = 0
  #resetCount = 0
  #last: { readonly inputs: string; readonly found: readonly LightBacklog[] } | undefined

  constructor(parts: LightBacklogsParts) {
    this.#parts = parts
    this.#streams = parts.store.useStreams()
    this.#streams.watchers.add({
      onRelease: (id) => void this.#ends.fill(0, id, id + 1),
      onReady: () => this.#reset(),
    })
  }

  /** The messages before a physical offset that groups need. @throws {StoreError} as any read */
  async before(physicalOffset: number): Promise<readonly LightBacklog[]> {
    const { groups, groupTopics, offsets, store, topics } = this.#parts
    if (physicalOffset < this.#edgeOffset) this.#reset()
    this.#edgeOffset = physicalOffset
    if (physicalOffset <= this.#streams.startOffset) return []
    await this.#streams.whenReady()
    const resetCount = this.#resetCount
    const inputs = [
      ...[physicalOffset, resetCount, this.#streams.firstUnit, store.reads.expiry?.version],
      ...[offsets, groups, groupTopics].map(({ journal }) => journal.version),
      topics.dataVersion.counter,
    ].join()
    if (this.#last?.inputs === inputs) return this.#last.found
    await this.#findEnds()
    const found = await this.#addUp(this.#ends.length, (id) => [
      this.#streams.minOffset(id),
      this.#ends[id] ?? 0,
    ])
    for (const backlog of found) backlog.isExpired = await this.#hasExpired(backlog.topic)
    if (resetCount !== this.#resetCount) return this.before(physicalOffset)
    this.#last = { inputs, found }
    return found
  }

  /** The messages that groups need, and that are deleted already. @throws as {@link before} */
  async deleted(): Promise<readonly LightBacklog[]> {
    const streams = this.#streams
    await streams.whenReady()
    return this.#addUp(streams.count, (id) => [0, streams.minOffset(id)])
  }

  #reset(): void {
    this.#ends = new Float64Array(0)
    this.#nextUnit = 0
    this.#resetCount += 1
  }

  async #findEnds(): Promise<void> {
    const streams = this.#streams
    for (;;) {
      const from = Math.max(this.#nextUnit, streams.firstUnit)
      const index = from % streams.unitsPerFile
      const count = Math.min(SLICE_UNITS, streams.unitsPerFile - index)
      const path = streams.units.files.pathOf(from)
      const range = { path, position: index * UNIT_BYTES, lengthBytes: count * UNIT_BYTES }
      const isSaved = from < streams.units.end - streams.units.unsavedCount
      await (isSaved ? this.#parts.store.reads.loadFiles([range]).catch(unlessExpired) : nextTurn())
      await streams.whenReady()
      if (this.#readUnits(count)) return
    }
  }

  /** @returns whether it has reached the edge */
  #readUnits(count: number): boolean {
    const streams = this.#streams
    const { units } = streams
    this.#nextUnit = Math.max(this.#nextUnit, streams.firstUnit)
    for (const end = this.#nextUnit + count; this.#nextUnit < end; this.#nextUnit += 1) {
      const unit = this.#nextUnit
      if (unit >= units.end) return true
      if (streams.isReleasedUnit(unit)) continue
      if (units.physicalOffsetOf(unit) >= this.#edgeOffset) return true
      const id = units.idOf(unit)
      if (id >= streams.count) throw units.corrupt(unit)
      if (id >= this.#ends.length) {
        const larger = new Float64Array(streams.count)
        larger.set(this.#ends)
        this.#ends = larger
      }
      this.#ends[id] = Math.max(this.#ends[id]!, streams.minOffset(id)) + 1
    }
    return false
  }

  /** @param rangeOf the offsets of a stream's messages that count */
  async #addUp(
    streamCount: number,
    rangeOf: (id: number) => readonly [from: number, to: number],
  ): Promise<LightBacklog[]> {
    const { moves, offsets } = this.#parts
    const { light } = offsets
    const streams = this.#streams
    const bound = this.#boundGroups()
    const sums = new Map<string, LightBacklog>()
    for (let id = 0; id < streamCount; id += 1) {
      if (id % SLICE_STREAMS === 0) await nextTurn().then(() => streams.whenReady())
      if (id >= streams.count || streams.table.isReleased(id)) continue
      const [from, to] = rangeOf(id)
      if (to <= from) continue
      const topic = streams.topicOf(id) === LIGHT_TOPIC ? LIGHT_PREFIX : streams.topicOf(id)
      const readers = light.groupsAt(id)
      const isUnread = readers.length === 0
      for (const { name, wantsAll } of bound.get(topic) ?? []) {
        if (isUnread || (wantsAll && !readers.includes(name))) readers.push(name)
      }
      for (const reader of readers) {
        const count = to - Math.max(light.at(reader, id), from)
        if (count <= 0 || !this.#isReading(reader, topic)) continue
        const group = countedNameOf(reader)
        const key = offsetKeyOf(topic, group)
        const sum = sums.get(key) ?? emptyBacklog(group, topic)
        sum.count += count
        sum.queueCount += 1
        const name = streams.keyOf(id)
        const movedMs = moves.movedMs({ group: reader, topic: name, queueId: 0 })
        // Forgotten names may not be the ones that hold the segment.
        if (movedMs > sum.movedMs) sum.names.splice(NAMED_COUNT_MAX - 1, 1)
        if (sum.names.length < NAMED_COUNT_MAX) sum.names.push(name)
        sum.movedMs = Math.max(sum.movedMs, movedMs)
        sums.set(key, sum)
      }
    }
    return [...sums.values()]
  }

  /** By parent. */
  #boundGroups(): Map<string, { name: string; wantsAll: boolean }[]> {
    const bound = new Map<string, { name: string; wantsAll: boolean }[]>()
    for (const group of this.#parts.groups.values()) {
      const parent = boundTopicOf(group)
      const reader = { name: group.groupName, wantsAll: isWildcardGroup(group) }
      if (parent !== undefined) bound.set(parent, [...(bound.get(parent) ?? []), reader])
    }
    return bound
  }

  #isReading(group: string, topic: string): boolean {
    return this.#parts.groupTopics.concerns(group, topic) || this.#parts.groups.isLight(group)
  }

  async #hasExpired(topic: string): Promise<boolean> {
    const { store, topics } = this.#parts
    if (store.reads.expiry?.concerns(topic) !== true) return false
    const endOf = await store.reads.offsetsAt(this.#edgeOffset)
    for (const queueId of queueIdsOf(store, topics.find(topic))) {
      const endOffset = await endOf({ topic, queueId })
      if (endOffset > (await store.reads.readMinOffset(topic, queueId))) return false
    }
    return true
  }
}

function emptyBacklog(group: string, topic: string): LightBacklog {
  return {
    group,
    topic,
    queueId: 0,
    count: 0,
    queueCount: 0,
    names: [],
    isExpired: false,
    movedMs: 0,
  }
}

/** No other tool lists a lite topic that no group has subscribed to. */
function describeLightHolders(holders: readonly LightBacklog[]): string {
  const names = [...new Set(holders.flatMap((one) => one.names))].slice(0, NAMED_COUNT_MAX)
  const hasMore = holders.some(
    (one) => one.queueCount > one.names.length || one.names.some((name) => !names.includes(name)),
  )
  const places = `${names.join(', ')}${hasMore ? ' and others' : ''}`
  return `${describeHolders(holders, REMEDY)}; they are in ${places}`
}

interface Search {
  readonly endOffset: number
  readonly found: readonly LightBacklog[]
  readonly failure?: string
  readonly tookMs: number
  /** When its result was first used, by `performance.now()`. */
  usedMs?: number
}

type LossListener = (
  endOffset: number,
  backlogs: readonly LightBacklog[],
  cause: DeletionCause,
) => void

/** As `SegmentGuard`. Light queues lose a segment when it leaves the disk, even for a tier. */
export class LightGuard implements Holder {
  readonly #parts: LightBacklogsParts
  readonly #backlogs: LightBacklogs
  readonly #onLost: LossListener
  readonly #log: LimitedLogger
  #search: Search | 'running' | undefined

  constructor(parts: LightBacklogsParts, onLost: LossListener) {
    this.#parts = parts
    this.#backlogs = new LightBacklogs(parts)
    this.#onLost = onLost
    this.#log = new LimitedLogger(parts.logger)
  }

  holds({ endOffset }: SegmentRange, { isAhead = false, occasion }: Question): boolean | string {
    const { moves, rules } = this.#parts
    if (isAhead && !isAskedAhead(rules, occasion)) return false
    const search = this.#search
    const nowMs = performance.now()
    if (search === 'running') return true
    const aheadMs = isAhead ? Math.min((search?.tookMs ?? 0) / AHEAD_TIME_SHARE, SEARCH_GAP_MS) : 0
    const validMs = Math.max(VALID_MS, aheadMs)
    if (search?.endOffset !== endOffset || nowMs - (search.usedMs ??= nowMs) > validMs) {
      void this.#run(endOffset)
      return true
    }
    if (search.failure !== undefined) {
      return rules.keeps('reader', occasion) && describeUnknownHolders(search.failure)
    }
    const holders = search.found.filter(
      ({ isExpired, movedMs }) =>
        !isExpired && rules.keeps(moves.claimOf(movedMs, occasion), occasion),
    )
    return holders.length > 0 && describeLightHolders(holders)
  }

  onDeleting(cause: DeletionCause): void {
    const search = this.#search
    if (typeof search !== 'object') return
    this.#search = undefined
    if (search.failure === undefined) this.#onLost(search.endOffset, search.found, cause)
  }

  async #run(endOffset: number): Promise<void> {
    const { store } = this.#parts
    const startMs = performance.now()
    this.#search = 'running'
    try {
      const found = await this.#backlogs.before(endOffset)
      this.#search = { endOffset, found, tookMs: performance.now() - startMs }
    } catch (error) {
      const failure = `cannot look for unconsumed messages of light queues: ${describeError(error)}`
      this.#search = { endOffset, found: [], failure, tookMs: 0 }
      if (store.status === 'open') this.#log.error('search', failure)
    }
    store.retention.checkSoon()
  }
}
