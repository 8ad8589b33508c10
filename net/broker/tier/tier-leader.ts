/** What a master tells its store's tier: its epoch, its tables, and what a restore needs. */
import { alignDown } from '../../../engine/base/units.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { isMaster } from '../../controller/replica-rules.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import type { Capability } from '../base/capability.ts'
import type { GroupMember } from '../failover/group-member.ts'
import type { TimerService } from '../timer/timer-service.ts'

export interface TierLeaderParts {
  readonly store: ThreadedStore
  readonly member?: GroupMember | undefined
  readonly timer: Pick<TimerService, 'finishedOffset' | 'progress'>
  readonly role: { readonly isReplicated: boolean }
  readonly saveTables: () => Promise<void>
}

/** The last upload follows when the store closes, after the tables were saved. */
export function leadTier({ store, member, timer, role, saveTables }: TierLeaderParts): Capability {
  const tier = store.tier
  if (tier === undefined) return {}
  let isClosed = false
  let isReplicated = false
  const isRetiring = () => member?.isStopping === true && !isMaster(member.view)
  tier.lead({
    epoch: () => {
      if (member === undefined) return 0
      return isMaster(member.view) || isRetiring() ? member.lastLedEpoch : undefined
    },
    isRetiring,
    save: () => (isClosed ? Promise.resolve() : saveTables()),
    needs: () => {
      const { writtenOffset, segments } = store.log
      isReplicated ||= role.isReplicated
      const isWaiting = timer.finishedOffset < store.maxQueueOffset(TIMER_TOPIC, 0)
      // Otherwise a new timer wheel would read the scheduled messages of all history.
      const spentOffset = isWaiting ? (timer.progress.value?.movedOffset ?? 0) : writtenOffset
      const spentOffsets = new Map([[TIMER_TOPIC, alignDown(spentOffset, segments.segmentBytes)]])
      return { isLocalLogNeeded: isWaiting, isReplicated, spentOffsets }
    },
  })
  return {
    close: () => {
      isClosed = true
    },
  }
}
