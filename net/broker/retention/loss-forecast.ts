/**
 * Finds the unconsumed messages that retention will take next, while there is time to act: those in
 * the last quarter of their lifetime, and on a nearly full disk those in the oldest quarter of the
 * log.
 */
import { stat } from 'node:fs/promises'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { Occasion, Store } from '../../../workers/store/store.ts'
import { offsetKeyOf, topicAndGroup } from '../offsets/consumer-offsets.ts'
import { type Backlog, type Backlogs, SEARCH_GAP_MS } from './backlogs.ts'
import type { HoldRules } from './hold-rules.ts'
import type { LightBacklog, LightBacklogs } from './light-backlogs.ts'
import type { GroupQueue } from './lost-messages.ts'
import type { OffsetMoves } from './offset-moves.ts'
import { WAYS_OUT } from './segment-guard.ts'
import type { TopicLifetimes } from './topic-lifetimes.ts'

const LAST_SHARE = 0.25
/** Forecasts take at most this share of the time, unless they would be too rare then. */
const TIME_SHARE_MAX = 0.01
const GAP_MS_MIN = 1_000
/** Backlogs may stay for days, and each forecast counts them all. */
const GAP_MS_PER_BACKLOG = 5
const GAP_MS_MAX = 60_000

export interface LossForecastParts {
  readonly store: Store
  readonly rules: HoldRules
  readonly moves: OffsetMoves
  readonly backlogs: Backlogs
  readonly light: LightBacklogs | undefined
  readonly lifetimes: TopicLifetimes
  readonly logger: Logger
}

/** The result of the last search of all offsets, which is valid until one of its inputs changes. */
interface Search {
  readonly inputs: string
  readonly atMs: number
  found: readonly Backlog[]
}

/** `topic@group` → queue id → number of messages. */
type Counts = Map<string, Map<number, number>>

export class LossForecast {
  readonly #parts: LossForecastParts
  readonly #log: LimitedLogger
  #counts: Counts = new Map()
  /** Those that expire with their topic's lifetime, which nothing prevents. */
  #expiring: Counts = new Map()
  #search: Search | undefined
  /** The end of the segments that are in the last part of this lifetime. */
  #aged = { reservedMs: 0, endOffset: 0 }
  /** Why the segments of the last forecast will be due. */
  #occasion: Occasion = 'expired'
  #nextMs = 0

  constructor(parts: LossForecastParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  /** The numbers of messages at risk. */
  *totals(): Generator<readonly [topic: string, group: string, count: number]> {
    for (const [key, queues] of this.#counts) {
      yield [...topicAndGroup(key), [...queues.values()].reduce((sum, one) => sum + one, 0)]
    }
  }

  countOf(queue: GroupQueue): number {
    return countIn(this.#counts, queue)
  }

  /** The part of {@link countOf} that holds the log instead of being deleted. */
  keptCountOf(queue: GroupQueue): number {
    const count = this.countOf(queue) - countIn(this.#expiring, queue)
    return count > 0 && this.#isKept(queue) ? count : 0
  }

  /** Makes a new forecast and logs it, unless the last one is recent. */
  async renew(isTight: boolean): Promise<void> {
    const startMs = performance.now()
    if (startMs < this.#nextMs) return
    this.#nextMs = Number.POSITIVE_INFINITY
    try {
      const { lifetimes, light, store } = this.#parts
      const onDisk = light || !store.tier ? await this.#endangeredOffset(isTight) : 0
      this.#occasion = this.#occasionOf(isTight)
      const inLight = (await light?.before(onDisk)) ?? []
      const inLog = await this.#backlogsBefore(store.tier?.endangeredOffset(LAST_SHARE) ?? onDisk)
      this.#publish([...inLog, ...inLight], await lifetimes.endangered(LAST_SHARE))
    } catch (error) {
      if (this.#parts.store.status !== 'open') return
      this.#log.error('', `cannot look for unconsumed messages: ${describeError(error)}`)
    }
    const gapMs = (performance.now() - startMs) / TIME_SHARE_MAX
    const leastMs = Math.max(GAP_MS_MIN, GAP_MS_PER_BACKLOG * this.#counts.size)
    this.#nextMs = startMs + Math.min(Math.max(gapMs, leastMs), GAP_MS_MAX)
  }

  #occasionOf(isTight: boolean): Occasion {
    const { log, tier } = this.#parts.store
    if (tier !== undefined) return 'tier'
    if (!isTight) return 'expired'
    return this.#aged.endOffset > log.segments.startOffset ? 'crowded' : 'early'
  }

  #isKept(queue: GroupQueue | LightBacklog): boolean {
    const { moves, rules } = this.#parts
    const movedMs = 'movedMs' in queue ? queue.movedMs : moves.movedMs(queue)
    return rules.keeps(moves.claimOf(movedMs, this.#occasion), this.#occasion)
  }

  /** The end of the local segments that are deleted next; 0 when none is near that. */
  async #endangeredOffset(isTight: boolean): Promise<number> {
    const { config, log } = this.#parts.store
    const { segments } = log
    if (!config.expire || segments.count < 2) return 0
    const reservedMs = config.fileReservedMs
    if (this.#aged.reservedMs !== reservedMs) this.#aged = { reservedMs, endOffset: 0 }
    const aged = this.#aged
    const untilMs = log.clock() - (1 - LAST_SHARE) * reservedMs
    for (;;) {
      const next = segments.find(Math.max(aged.endOffset, segments.startOffset))
      if (next === undefined || next === segments.last) break
      // A file that was deleted meanwhile was old enough.
      const [file] = await Promise.allSettled([stat(next.path)])
      if (file.status === 'rejected' && segments.startOffset < next.endOffset) throw file.reason
      if (file.status === 'fulfilled' && file.value.mtimeMs > untilMs) break
      aged.endOffset = next.endOffset
    }
    const count = isTight && config.cleanFileForcibly ? LAST_SHARE * (segments.count - 1) : 0
    const crowdedOffset = segments.startOffset + Math.ceil(count) * segments.segmentBytes
    const offset = Math.max(aged.endOffset, crowdedOffset)
    return offset > segments.startOffset ? offset : 0
  }

  async #backlogsBefore(physicalOffset: number): Promise<readonly Backlog[]> {
    if (physicalOffset === 0) return []
    const { backlogs } = this.#parts
    const inputs = `${physicalOffset} ${backlogs.version}`
    const atMs = performance.now()
    let search = this.#search
    if (search?.inputs !== inputs || atMs - search.atMs > SEARCH_GAP_MS) {
      search = { inputs, atMs, found: await backlogs.before(physicalOffset) }
      this.#search = search
    }
    search.found = search.found.filter((backlog) => backlogs.isOpen(backlog))
    return search.found
  }

  #publish(inLog: readonly (Backlog | LightBacklog)[], inTopics: readonly Backlog[]): void {
    const before = this.#counts
    this.#counts = this.#count([...inLog, ...inTopics])
    this.#expiring = this.#count(inTopics)
    let kept: ReadonlySet<string> | undefined
    for (const [topic, group, count] of this.totals()) {
      const key = offsetKeyOf(topic, group)
      if (before.has(key)) continue
      kept ??= new Set(
        inLog.filter((one) => this.#isKept(one)).map((one) => offsetKeyOf(one.topic, one.group)),
      )
      const isEarly = this.#occasion === 'early' && !this.#expiring.has(key)
      const where = isEarly
        ? 'among the oldest on a filling disk'
        : 'near the end of their retention'
      const risk = `${count} unconsumed messages of ${topic} are ${where}`
      const effect =
        kept.has(key) && !this.#expiring.has(key)
          ? `group ${group} will keep retention from freeing space: ${WAYS_OUT}`
          : `they will be lost unless group ${group} catches up`
      this.#log.warn(key, `${risk}: ${effect}`)
    }
  }

  #count(backlogs: readonly (Backlog | LightBacklog)[]): Counts {
    const counts: Counts = new Map()
    for (const backlog of backlogs) {
      const count = 'count' in backlog ? backlog.count : this.#parts.backlogs.count(backlog)
      if (count <= countIn(counts, backlog)) continue
      const key = offsetKeyOf(backlog.topic, backlog.group)
      counts.set(key, (counts.get(key) ?? new Map<number, number>()).set(backlog.queueId, count))
    }
    return counts
  }
}

function countIn(counts: Counts, { group, topic, queueId }: GroupQueue): number {
  if (counts.size === 0) return 0
  return counts.get(offsetKeyOf(topic, group))?.get(queueId) ?? 0
}
