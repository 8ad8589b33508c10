import { describeError } from '../../../engine/base/errors.ts'
import { compareBacklogs } from '../../controller/group-rules.ts'
import { type GroupView, isMaster, mustReconnect } from '../../controller/replica-rules.ts'
import { failing, type HealthCheck } from '../../protocol/health.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import { assertDurable, DEPOSED, type Durability } from '../base/durability.ts'
import type { Route } from '../base/routes.ts'
import { GroupCopies } from '../failover/group-copies.ts'
import type { GroupMember } from '../failover/group-member.ts'
import { InSyncSet } from '../failover/in-sync-set.ts'
import { MasterAdvice } from '../pull/reader-advice.ts'
import { masterStatusRoute } from '../replication/ha-status.ts'
import { hasMoreRoom } from '../replication/replica-room.ts'
import { Slaves, type SlavesParts } from '../replication/slaves.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { decideHere, type Role } from './role.ts'

/** A master hands over after it could not write in this many checks, a second apart. */
const BLOCKED_CHECKS_MAX = 2

export interface MasterRoleParts extends SlavesParts {
  readonly topics: Pick<TopicConfigs, 'enterEpoch'>
  readonly groups: SubscriptionGroups
  readonly durability: Durability
  /** The group, if a controller elects its master. */
  readonly member?: GroupMember | undefined
}

/** A master and its slaves, in the epochs in which it leads if there is a controller. */
export class MasterRole implements Role {
  readonly slaves: Slaves
  readonly advice: MasterAdvice
  readonly routes: readonly Route[]
  readonly #parts: MasterRoleParts
  readonly #inSyncSet: InSyncSet | undefined
  #blockedChecks = 0
  /** The end of the log at the first of these checks. */
  #blockedOffset = 0
  #handingOver: Promise<void> | undefined

  constructor(parts: MasterRoleParts) {
    const { member, store, durability } = parts
    this.#parts = parts
    const log = {
      get writtenOffset() {
        return store.log.writtenOffset
      },
      // Slaves deliver and keep what is confirmed, so with sync flush it is on this disk too.
      confirmedOffset: () => durability.offset,
    }
    const copies = member && new GroupCopies(member, log)
    const slaves: Slaves = new Slaves({ ...parts, copies })
    this.slaves = slaves
    // One that was restored from a backup leads until a member of its set has compared the logs.
    const mayLackMessages = () => copies?.confirmedEnd(Number.POSITIVE_INFINITY, slaves) === 0
    this.advice = new MasterAdvice({ ...parts, mayLackMessages })
    this.routes = [masterStatusRoute(slaves)]
    if (member !== undefined) {
      // Consumers get a message when every broker that may lead next has it.
      slaves.onConfirmed((offset) => {
        store.building.limit(offset)
        member.confirmed.raise(offset)
      })
      this.#inSyncSet = new InSyncSet({ ...parts, member, slaves })
      this.#enterEpoch(member)
    }
    durability.lead(slaves)
  }

  get isReplicated(): boolean {
    return this.#parts.member !== undefined || this.slaves.feeds.size > 0
  }

  /** Ids of the connected slaves that tell theirs. */
  get slaveIds(): readonly number[] {
    return [...this.slaves.feeds].flatMap(({ slaveId }) => slaveId ?? [])
  }

  /**
   * The slaves that could lead, the best first. One that cannot write would only hand over again.
   */
  get successors(): readonly number[] {
    const { tableReplicas } = this.slaves
    return [...new Set(this.slaveIds)]
      .filter((id) => tableReplicas.get(id)?.canWrite !== false)
      .sort((a, b) => compareBacklogs(tableReplicas.get(a), tableReplicas.get(b)) || a - b)
  }

  /** Only a failing one. A broker that is alone by its settings is no group. */
  healthChecks(): HealthCheck[] {
    const { member, config } = this.#parts
    if (member === undefined) return []
    const { set } = member.view
    const isGroup =
      Math.max(config.totalReplicas, member.inSyncMin, set.length) > 1 || this.slaveIds.length > 0
    if (!isGroup || this.successors.some((id) => set.includes(id))) return []
    const text = 'has no successor: no slave is connected, in sync and able to write'
    return [failing('failover', 'NO_FAILOVER', text)]
  }

  decide(handler: RequestHandler): RequestHandler {
    const { durability } = this.#parts
    const decide = decideHere(handler, durability)
    return (request, connection) => {
      if (durability.isDeposed) assertDurable(DEPOSED)
      return decide(request, connection)
    }
  }

  groupChanged(before: GroupView, after: GroupView): void {
    const { member } = this.#parts
    if (member !== undefined && mustReconnect(before, after)) {
      this.slaves.restart()
      this.#inSyncSet?.beginEpoch()
      this.#enterEpoch(member)
    }
    this.slaves.confirm()
  }

  /** Hands over when the disk is full, has failed or hangs. */
  everySecond(): void {
    const { store, member, logger } = this.#parts
    const { obstacle } = store
    if (this.#blockedChecks === 0) this.#blockedOffset = store.log.writtenOffset
    this.#blockedChecks = obstacle === undefined ? 0 : this.#blockedChecks + 1
    if (member === undefined || this.#blockedChecks < BLOCKED_CHECKS_MAX) return
    const inSync = this.successors.filter((id) => member.view.set.includes(id))
    const isOnlySlow = store.log.obstacle === undefined
    // A demoted master confirms nothing until its flush ends, so the others must do without it.
    if (isOnlySlow && inSync.length < member.inSyncMin) return
    // Disks often stall together. A slave that has overtaken the overdue flush has a better one.
    const flushedMin = isOnlySlow ? this.#blockedOffset : 0
    const isShort = store.log.obstacle?.code === 'STORE_SPACE_SHORT'
    const successors = inSync.filter((id) => {
      const { flushedOffset = 0, room } = this.slaves.tableReplicas.get(id) ?? {}
      return flushedOffset >= flushedMin && (!isShort || hasMoreRoom(store, room))
    })
    if (successors.length === 0 || this.#handingOver !== undefined) return
    logger.warn(`this master cannot write, and hands over: ${describeError(obstacle)}`)
    this.#handingOver = member.handOver(successors).finally(() => {
      this.#handingOver = undefined
    })
  }

  async close(): Promise<void> {
    await Promise.all([this.#inSyncSet?.close(), this.#handingOver])
  }

  #enterEpoch(member: GroupMember): void {
    const { store, topics } = this.#parts
    const { epoch } = member.view
    // The next election may have come during the promotion.
    if (!isMaster(member.view)) return
    const isFirst = member.epochs.epochs.length === 0
    // What was written before there was a controller belongs to the first epoch.
    const start = isFirst ? store.log.segments.startOffset : store.log.appendedOffset
    member.epochs.begin({ epoch, start })
    topics.enterEpoch(epoch)
    this.slaves.confirm()
  }
}
