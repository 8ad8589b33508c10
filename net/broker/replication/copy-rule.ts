import type { BrokerError } from '../base/broker-error.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { type FeedProtocol, PlainFeedProtocol } from './feed-protocol.ts'
import type { SlaveFeed } from './slave-feed.ts'
import type { TableReplica } from './table-feeds.ts'

/** What the slaves of a master have. */
export interface Copies {
  readonly feeds: ReadonlySet<SlaveFeed>
  /** Number of feeds that are less than `haMaxGapNotInSync` behind. */
  readonly nearCount: number
  /** The slaves that synchronize tables, by id. */
  readonly tableReplicas: ReadonlyMap<number, TableReplica>
}

/** Decides which messages and decisions a master may acknowledge, from what its slaves have. */
export interface CopyRule {
  /** Whether sends wait until slaves have their messages. */
  readonly areWaitedFor: boolean
  /** Whether an election can take unconfirmed messages away. */
  readonly isElected: boolean
  readonly isDeposed: boolean
  /** Why the master accepts no messages at present; undefined while it does. */
  readonly refusal: BrokerError | undefined
  /** Whether messages are confirmed without any slave at present. */
  isAlone(copies: Copies): boolean
  /** Everything before this physical offset is on enough brokers. */
  confirmedEnd(writtenOffset: number, copies: Copies): number
  /** The decisions up to this number are on enough brokers. */
  confirmedDecision(copies: Copies): number
  /** Why messages cannot be confirmed at present. */
  shortage(copies: Copies): string | undefined
  /** The brokers that every message waits for, and that are not connected. */
  absentIds(copies: Copies): readonly number[]
  /** Whether no message can be confirmed without these slaves. */
  needsOneOf(slaveIds: readonly number[], copies: Copies): boolean
  /** How to talk to a slave that connects. */
  protocol(reply: (bytes: Buffer) => void): FeedProtocol
}

type CountSettings = Pick<
  BrokerConfig,
  'brokerRole' | 'inSyncReplicas' | 'minInSyncReplicas' | 'enableAutoInSyncReplicas'
>

/** The rule of `inSyncReplicas`: some number of slaves, whichever they are. */
export class CountedCopies implements CopyRule {
  readonly isElected = false
  readonly isDeposed = false
  readonly refusal = undefined
  /**
   * Number of slaves that must have a message: usually, and at least (CommitLog.calcNeedAckNums).
   */
  readonly #usualCount: number
  readonly #leastCount: number

  constructor(config: CountSettings) {
    const { brokerRole, inSyncReplicas, minInSyncReplicas, enableAutoInSyncReplicas } = config
    this.#usualCount = brokerRole === 'SYNC_MASTER' ? inSyncReplicas - 1 : 0
    const leastCount = enableAutoInSyncReplicas ? minInSyncReplicas - 1 : this.#usualCount
    this.#leastCount = Math.min(leastCount, this.#usualCount)
  }

  get areWaitedFor(): boolean {
    return this.#usualCount > 0
  }

  isAlone(copies: Copies): boolean {
    return this.areWaitedFor && this.#leastCount === 0 && copies.nearCount === 0
  }

  confirmedEnd(writtenOffset: number, copies: Copies): number {
    const offsets = [...copies.feeds].map((feed) => feed.reportedOffset)
    return Math.min(writtenOffset, highest(offsets, this.#neededCount(copies)))
  }

  /**
   * Nobody is elected, so a decision waits only for slaves that are there. Those that only poll
   * count as having it.
   */
  confirmedDecision({ feeds, nearCount, tableReplicas }: Copies): number {
    const decisions = [...tableReplicas.values()].map(({ decision }) => decision)
    const pollingCount = Math.max(0, feeds.size - decisions.length)
    return highest(decisions, Math.min(this.#usualCount, nearCount) - pollingCount)
  }

  shortage(copies: Copies): string | undefined {
    const { feeds, nearCount } = copies
    const neededCount = this.#neededCount(copies)
    if (nearCount >= neededCount) return undefined
    const setting = neededCount === this.#usualCount ? 'inSyncReplicas' : 'minInSyncReplicas'
    return (
      `stored here, but not on enough slaves: ${neededCount} needed (${setting}), ` +
      `${feeds.size} connected, ${nearCount} of them less than haMaxGapNotInSync behind`
    )
  }

  /** Any slave will do. */
  absentIds(): readonly number[] {
    return []
  }

  needsOneOf(slaveIds: readonly number[], copies: Copies): boolean {
    return this.#leastCount > 0 && copies.feeds.size - slaveIds.length < this.#leastCount
  }

  protocol(): FeedProtocol {
    return new PlainFeedProtocol()
  }

  #neededCount(copies: Copies): number {
    if (this.#leastCount === this.#usualCount) return this.#usualCount
    return Math.max(this.#leastCount, Math.min(this.#usualCount, copies.nearCount))
  }
}

/** The highest number that `count` of the values reach. */
function highest(values: readonly number[], count: number): number {
  if (count <= 0) return Number.POSITIVE_INFINITY
  return values.toSorted((a, b) => b - a)[count - 1] ?? 0
}
