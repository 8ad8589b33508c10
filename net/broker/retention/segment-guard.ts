/**
 * Looks for unconsumed messages in a segment before retention deletes it. It keeps the segment, or
 * reports them, as `hold-rules.ts` says.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { Occasion, Question, Store } from '../../../workers/store/store.ts'
import { type Backlog, type Backlogs, SEARCH_GAP_MS } from './backlogs.ts'
import type { HoldRules } from './hold-rules.ts'
import type { GroupQueue } from './lost-messages.ts'
import type { OffsetMoves } from './offset-moves.ts'

/** Offsets may go back, so a search that has allowed a deletion is repeated after this time. */
const VALID_MS = 1_000
const NAMED_COUNT_MAX = 3

export const WAYS_OUT =
  'consume them, reset the offsets (agena admin resetOffsetByTime), or delete the subscription ' +
  'or the group (agena admin deleteSubscription, deleteSubGroup)'

export interface SegmentGuardParts {
  readonly store: Store
  readonly rules: HoldRules
  readonly moves: OffsetMoves
  readonly backlogs: Backlogs
  readonly logger: Logger
}

interface Search {
  /** The end of the segment. */
  readonly endOffset: number
  /** See {@link Backlogs.version}. */
  readonly version: string
  /** Undefined while it runs. */
  found?: Set<Backlog>
  failure?: string
  /** When its result was first used, by `performance.now()`. */
  usedMs?: number
}

export class SegmentGuard {
  readonly #parts: SegmentGuardParts
  readonly #log: LimitedLogger
  #search: Search | undefined

  constructor(parts: SegmentGuardParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  /** See `Holder.holds`. */
  holds(endOffset: number, question: Question): boolean | string {
    const { backlogs, rules } = this.#parts
    const { isAhead = false, occasion } = question
    if (isAhead && !isAskedAhead(rules, occasion)) return false
    const search = this.#search
    if (search?.endOffset !== endOffset) return this.#start(endOffset, question)
    if (search.found === undefined) return true
    search.usedMs ??= performance.now()
    const holders = this.#firstHolders(search.found, occasion)
    if (holders.length > 0) return describeHolders(holders)
    const validMs = isAhead && search.version === backlogs.version ? SEARCH_GAP_MS : VALID_MS
    if (performance.now() - search.usedMs > validMs) return this.#start(endOffset, question)
    if (search.failure === undefined || !rules.keeps('reader', occasion)) return false
    return describeUnknownHolders(search.failure)
  }

  /** Whether the last search has found a backlog of the group. */
  hasFound(group: string): boolean {
    return this.#search?.found?.values().some((one) => one.group === group) === true
  }

  /** The backlogs in the segment that {@link holds} has just given up. */
  take(): Iterable<Backlog> {
    const found = this.#search?.found ?? []
    this.#search = undefined
    return found
  }

  /** Enough to name them. Thousands may hold a segment for days, and are asked every second. */
  #firstHolders(found: Set<Backlog>, occasion: Occasion): Backlog[] {
    const { backlogs, moves, rules } = this.#parts
    if (!rules.keeps('reader', occasion)) return []
    const keepsAll = rules.keeps('forgotten reader', occasion)
    const holders = new Map<string, Backlog>()
    for (const backlog of found) {
      if (!backlogs.isOpen(backlog)) found.delete(backlog)
      else if (keepsAll || moves.claimOf(moves.movedMs(backlog), occasion) === 'reader') {
        if (holders.set(nameOf(backlog), backlog).size > NAMED_COUNT_MAX) break
      }
    }
    return [...holders.values()]
  }

  #start(endOffset: number, question: Question): boolean | string {
    this.#search = { endOffset, version: this.#parts.backlogs.version }
    void this.#run(this.#search)
    // A filling disk cannot spare the time of another check.
    return this.#search.found === undefined || this.holds(endOffset, question)
  }

  async #run(search: Search): Promise<void> {
    const { backlogs, store } = this.#parts
    let isLate = false
    try {
      const found = backlogs.before(search.endOffset)
      isLate = found instanceof Promise
      search.found = new Set(found instanceof Promise ? await found : found)
    } catch (error) {
      search.found = new Set()
      search.failure = `cannot look for unconsumed messages: ${describeError(error)}`
      this.#log.error('search', search.failure)
    }
    if (isLate) store.retention.checkSoon()
  }
}

/** Of groups on a filling disk, `loss-forecast.ts` warns. */
export function isAskedAhead(rules: HoldRules, occasion: Occasion): boolean {
  return occasion !== 'early' && rules.keeps('reader', occasion)
}

export function describeHolders(holders: readonly GroupQueue[], waysOut = WAYS_OUT): string {
  const names = [...new Set(holders.map(nameOf))]
  const more = names.length > NAMED_COUNT_MAX ? ' and others' : ''
  const whose = names.slice(0, NAMED_COUNT_MAX).join(', ') + more
  const fact = `unconsumed messages of ${whose} hold the oldest segment`
  return `${fact} (keepUnconsumedMessages): ${waysOut}`
}

export function describeUnknownHolders(failure: string): string {
  return `the oldest segment is kept (keepUnconsumedMessages): ${failure}`
}

function nameOf({ group, topic }: GroupQueue): string {
  return `group ${group} in ${topic}`
}
