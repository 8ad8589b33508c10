/**
 * Keeps the in-sync set of a master's group: takes slaves in that have every confirmed message and
 * decision, and leaves out members that stay behind, since every send would wait for them.
 */
import { assert } from '../../../engine/base/assert.ts'
import { clearInterval, performance, setInterval, sleep } from '../../../engine/base/real-timers.ts'
import { isMaster, mayJoin } from '../../controller/replica-rules.ts'
import type { Decisions } from '../base/decisions.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { Copies } from '../replication/copy-rule.ts'
import type { Slaves } from '../replication/slaves.ts'
import { reportsOf, type SlaveReport } from './group-copies.ts'
import type { GroupMember } from './group-member.ts'

const CHECK_MS = 50
/** A slave that needs longer for the last messages is tried again later. */
const JOIN_MS_MAX = 300
const JOIN_POLL_MS = 2

export interface InSyncSetParts {
  readonly config: Pick<BrokerConfig, 'haLagMsMax' | 'haGapBytesMax'>
  readonly member: Pick<
    GroupMember,
    'id' | 'view' | 'inSyncMin' | 'askFor' | 'requestSet' | 'withdraw'
  >
  readonly slaves: Copies & Pick<Slaves, 'writtenOffset' | 'confirmedOffset'>
  readonly decisions: Pick<Decisions, 'latest'>
}

export class InSyncSet {
  readonly #parts: InSyncSetParts
  /** When each slave had everything that was written shortly before, by `performance.now()`. */
  readonly #caughtUpMs = new Map<number, number>()
  /** End of the log at the last check, and the latest decision then. */
  #checkedOffset: number
  #checkedDecision = 0
  /** End of the log when this epoch began. */
  #epochStart: number
  #startedMs = performance.now()
  #change: Promise<void> | undefined
  readonly #timer: NodeJS.Timeout

  constructor(parts: InSyncSetParts) {
    this.#parts = parts
    this.#checkedOffset = parts.slaves.writtenOffset
    this.#epochStart = this.#checkedOffset
    this.#timer = setInterval(() => this.#check(), CHECK_MS)
  }

  /** All slaves connect anew. */
  beginEpoch(): void {
    this.#caughtUpMs.clear()
    this.#epochStart = this.#parts.slaves.writtenOffset
    this.#startedMs = performance.now()
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.#change
  }

  #check(): void {
    const { member, slaves, decisions } = this.#parts
    const nowMs = performance.now()
    assert(slaves.writtenOffset >= this.#checkedOffset, 'the log of a master only grows')
    assert(decisions.latest >= this.#checkedDecision, 'decisions are numbered upwards')
    for (const [slaveId, { end, decision }] of reportsOf(slaves)) {
      const isCurrent = end >= this.#checkedOffset && decision >= this.#checkedDecision
      if (isCurrent) this.#caughtUpMs.set(slaveId, nowMs)
    }
    this.#checkedOffset = slaves.writtenOffset
    this.#checkedDecision = decisions.latest
    for (const feed of slaves.feeds) feed.beat()
    if (this.#change !== undefined || !isMaster(member.view)) return
    const wanted = this.#wantedSet(nowMs)
    const { set, asked } = member.view
    const isSame = wanted.length === set.length && wanted.every((id) => set.includes(id))
    // A request without an answer may still be granted. The same set again ends that.
    if (isSame && asked.size === 0) return
    this.#change = this.#ask(wanted).finally(() => {
      this.#change = undefined
    })
  }

  #wantedSet(nowMs: number): readonly number[] {
    const { member, slaves, config } = this.#parts
    const set = [...new Set(member.view.set)]
    const keepsUp = (id: number) =>
      nowMs - (this.#caughtUpMs.get(id) ?? this.#startedMs) <= config.haLagMsMax
    const staying = set.filter((id) => id === member.id || keepsUp(id))
    const kept = staying.length >= Math.min(member.inSyncMin, set.length) ? staying : set
    const joining = [...slaves.feeds].flatMap((feed) => {
      const { slaveId, isLearner } = feed
      const isNew = slaveId !== undefined && !isLearner && !set.includes(slaveId)
      return isNew && this.#caughtUpMs.has(slaveId) && keepsUp(slaveId) ? [slaveId] : []
    })
    // A controller may have left the master out, and a slave may have two connections.
    return [...new Set([member.id, ...kept, ...joining])]
  }

  async #ask(set: readonly number[]): Promise<void> {
    const { member } = this.#parts
    const joining = set.filter((id) => id !== member.id && !member.view.set.includes(id))
    const sizeMin = Math.min(member.inSyncMin, new Set(member.view.set).size)
    assert(set.includes(member.id), 'the master is in its in-sync set')
    assert(set.length >= sizeMin, 'a set never shrinks below minInSyncReplicas')
    // From here on nothing is confirmed without the new members, so they can get it all.
    const request = member.askFor(set)
    if (await this.#haveAll(joining)) await member.requestSet(request)
    else member.withdraw(request)
  }

  async #haveAll(ids: readonly number[]): Promise<boolean> {
    const { member, slaves, decisions } = this.#parts
    const { latest } = decisions
    const endMs = performance.now() + JOIN_MS_MAX
    for (;;) {
      const reports = reportsOf(slaves)
      const progress = { confirmedEnd: slaves.confirmedOffset, epochStart: this.#epochStart }
      const hasAll = (report: SlaveReport | undefined) => {
        return mayJoin(member.view, report, progress) && (report?.decision ?? 0) >= latest
      }
      if (ids.every((id) => hasAll(reports.get(id)))) return true
      if (performance.now() > endMs) return false
      await sleep(JOIN_POLL_MS)
    }
  }
}
