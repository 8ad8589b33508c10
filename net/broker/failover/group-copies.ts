import { assert } from '../../../engine/base/assert.ts'
import {
  confirmableEnd,
  isMaster,
  maySend,
  type ReplicaReport,
} from '../../controller/replica-rules.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import { DEPOSED } from '../base/durability.ts'
import type { Copies, CopyRule } from '../replication/copy-rule.ts'
import {
  type ElectedMaster,
  EpochFeedProtocol,
  type FeedProtocol,
} from '../replication/feed-protocol.ts'
import type { GroupMember } from './group-member.ts'

/** The rule of a group with a controller: all members of the in-sync set have every message. */
export class GroupCopies implements CopyRule {
  readonly areWaitedFor = true
  readonly isElected = true
  readonly #member: GroupMember
  readonly #master: ElectedMaster
  /** The last confirmed end with enough brokers in the set; undefined before there were enough. */
  #copiedEnd: number | undefined

  constructor(
    member: GroupMember,
    log: { readonly writtenOffset: number; readonly confirmedOffset: () => number },
  ) {
    this.#member = member
    this.#master = {
      get epoch() {
        return member.view.epoch
      },
      get log() {
        return { epochs: member.epochs.epochs, end: log.writtenOffset }
      },
      get confirmedOffset() {
        return log.confirmedOffset()
      },
    }
  }

  get isDeposed(): boolean {
    return !isMaster(this.#member.view)
  }

  isAlone(): boolean {
    return this.#member.view.set.length === 1
  }

  confirmedEnd(writtenOffset: number, copies: Copies): number {
    const end = this.#confirmable(writtenOffset, reportsOf(copies))
    if (writtenOffset === Number.POSITIVE_INFINITY) return end
    const { inSyncMin, view } = this.#member
    // A controller removes a member that has lost messages, although sends may still wait for it.
    if (view.set.length < inSyncMin) return Math.min(end, this.#copiedEnd ?? end)
    this.#copiedEnd = Math.max(end, this.#copiedEnd ?? 0)
    return end
  }

  /** The same rule, with the number of a decision in place of an offset. */
  confirmedDecision(copies: Copies): number {
    const reports = new Map<number, ReplicaReport>()
    for (const [id, { epoch, decision }] of reportsOf(copies))
      reports.set(id, { epoch, end: decision })
    return this.#confirmable(Number.POSITIVE_INFINITY, reports)
  }

  /** A member that does not answer is taken out of the set, so waiting is not in vain. */
  shortage(): undefined {
    return undefined
  }

  absentIds(copies: Copies): readonly number[] {
    const { epoch, self, set } = this.#member.view
    const reports = reportsOf(copies)
    return set.filter((id) => id !== self && reports.get(id)?.epoch !== epoch)
  }

  /** The set drops members that fall behind, but only down to `minInSyncReplicas`. */
  needsOneOf(slaveIds: readonly number[]): boolean {
    const { set } = this.#member.view
    const others = set.filter((id) => !slaveIds.includes(id))
    return others.length < Math.min(this.#member.inSyncMin, set.length)
  }

  get refusal(): BrokerError | undefined {
    const { inSyncMin, isTakingMessages, view } = this.#member
    if (!isTakingMessages) return new BrokerError(DEPOSED.code, DEPOSED.remark)
    if (maySend(view, inSyncMin)) return undefined
    const remark =
      `in-sync replicas not enough: brokers ${view.set.join(', ')} have all messages, ` +
      `${inSyncMin} must (minInSyncReplicas): start the others, or remove lost ones with ` +
      '"agena admin cleanBrokerMetadata"'
    return new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
  }

  protocol(reply: (bytes: Buffer) => void): FeedProtocol {
    return new EpochFeedProtocol(this.#master, reply)
  }

  #confirmable(ownEnd: number, reports: ReadonlyMap<number, ReplicaReport>): number {
    const { view } = this.#member
    const end = confirmableEnd(view, ownEnd, reports)
    if (end <= 0) return end
    for (const id of view.set) {
      if (id === view.self) continue
      const report = reports.get(id)
      assert(report?.epoch === view.epoch, 'only reports of this epoch confirm something')
      assert(report.end >= end, 'every member of the in-sync set has what is confirmed')
    }
    return end
  }
}

export interface SlaveReport extends ReplicaReport {
  /**
   * Its latest decision; infinite for a slave that only polls tables, which nobody can wait for.
   */
  readonly decision: number
}

/**
 * The newest report of each slave. One that lacks the tables of this epoch does not count: it may
 * have decisions of the last master that this one never had.
 */
export function reportsOf({ feeds, tableReplicas }: Copies): Map<number, SlaveReport> {
  const reports = new Map<number, SlaveReport>()
  for (const { slaveId, epoch, reportedOffset: end, hasReported } of feeds) {
    if (slaveId === undefined || !hasReported) continue
    const decision = tableReplicas.get(slaveId)?.decision ?? Number.POSITIVE_INFINITY
    if (decision > 0) reports.set(slaveId, { epoch, end, decision })
  }
  return reports
}
