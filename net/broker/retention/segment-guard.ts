/**
 * Looks for unconsumed messages in a segment before retention deletes it. It reports them, or keeps
 * the segment (`keepUnconsumedMessages`).
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { Backlog, Backlogs } from './backlogs.ts'
import type { GroupQueue } from './lost-messages.ts'

/** Offsets may go back, so a search that has allowed a deletion is repeated after this time. */
const VALID_MS = 1_000
const NAMED_COUNT_MAX = 3

export interface SegmentGuardParts {
  readonly store: Store
  readonly config: Pick<BrokerConfig, 'keepUnconsumedMessages'>
  readonly backlogs: Backlogs
  readonly logger: Logger
}

interface Search {
  /** The end of the segment. */
  readonly endOffset: number
  /** Undefined while it runs. */
  found?: readonly Backlog[]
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
  holds(endOffset: number): boolean | string {
    const search = this.#search
    if (search?.endOffset !== endOffset) return this.#start(endOffset)
    if (search.found === undefined) return true
    search.usedMs ??= performance.now()
    const isKeeping = this.#parts.config.keepUnconsumedMessages
    const holders = isKeeping ? search.found.filter((one) => this.#parts.backlogs.isOpen(one)) : []
    if (holders.length > 0) {
      search.found = holders
      search.usedMs = Number.NEGATIVE_INFINITY
      return this.#keep(describeHolders(holders))
    }
    if (performance.now() - search.usedMs > VALID_MS) return this.#start(endOffset)
    if (isKeeping && search.failure !== undefined) {
      return this.#keep(describeUnknownHolders(search.failure))
    }
    return false
  }

  /** The backlogs in the segment that {@link holds} has just given up. */
  take(): readonly Backlog[] {
    const found = this.#search?.found ?? []
    this.#search = undefined
    return found
  }

  #keep(reason: string): string {
    this.#log.warn('keep', reason)
    return reason
  }

  #start(endOffset: number): boolean | string {
    this.#search = { endOffset }
    void this.#run(this.#search)
    // A filling disk cannot spare the time of another check.
    return this.#search.found === undefined || this.holds(endOffset)
  }

  async #run(search: Search): Promise<void> {
    const { backlogs, store } = this.#parts
    let isLate = false
    try {
      const found = backlogs.before(search.endOffset)
      isLate = found instanceof Promise
      search.found = found instanceof Promise ? await found : found
    } catch (error) {
      search.found = []
      search.failure = `cannot look for unconsumed messages: ${describeError(error)}`
      this.#log.error('search', search.failure)
    }
    if (isLate) store.retention.checkSoon()
  }
}

export function describeHolders(
  holders: readonly GroupQueue[],
  remedy = 'consume them, reset the offsets, or delete the subscription or the group',
): string {
  const fact = `unconsumed messages of ${namesOf(holders)} hold the oldest segment`
  return `${fact} (keepUnconsumedMessages): ${remedy}`
}

export function describeUnknownHolders(failure: string): string {
  return `the oldest segment is kept (keepUnconsumedMessages): ${failure}`
}

function namesOf(holders: readonly GroupQueue[]): string {
  const names = [...new Set(holders.map(({ group, topic }) => `group ${group} in ${topic}`))]
  const more = names.length > NAMED_COUNT_MAX ? ` and ${names.length - NAMED_COUNT_MAX} more` : ''
  return names.slice(0, NAMED_COUNT_MAX).join(', ') + more
}
