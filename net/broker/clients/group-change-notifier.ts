/**
 * NOTIFY_CONSUMER_IDS_CHANGED: tells the members of a group to allocate its queues again (Java:
 * DefaultConsumerIdsChangeListener, Broker2Client).
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { setImmediate, setTimeout } from '../../../engine/base/real-timers.ts'
import { NotifyConsumerIdsChangedRequestHeader } from '../../protocol/consumer-list.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { ConsumerGroupInfo } from './consumer-group-info.ts'

/** Groups of up to this many members are told of every change at once. */
const PROMPT_SIZE_MAX = 32
/** Pause between two notices to a larger group. */
const PAUSE_MS_PER_MEMBER = 2
const PAUSE_MS_MAX = 2_000

export interface GroupChangeNotifierParts {
  readonly groups: SubscriptionGroups
  readonly logger: Logger
}

/**
 * Sends at the end of the event-loop tick, once for many changes. Each member that is told asks for
 * the list of all, so a large group that starts or stops hears of further changes after a pause.
 */
export class GroupChangeNotifier {
  readonly #parts: GroupChangeNotifierParts
  readonly #changed = new Set<ConsumerGroupInfo>()
  /** Groups in a pause, and whether they have changed in it. */
  readonly #paused = new Map<ConsumerGroupInfo, boolean>()

  constructor(parts: GroupChangeNotifierParts) {
    this.#parts = parts
  }

  /** Consumers of a broadcasting group have nothing to allocate, because each takes all queues. */
  noteChange(group: ConsumerGroupInfo): void {
    if (group.isBroadcasting || !this.#isNotified(group.name)) return
    if (this.#paused.has(group)) {
      this.#paused.set(group, true)
      return
    }
    if (this.#changed.size === 0) setImmediate(() => this.#notifyAll())
    this.#changed.add(group)
  }

  /** Looks for known groups only, because a search could create a deleted group again. */
  #isNotified(name: string): boolean {
    const { groups } = this.#parts
    return groups.get(name)?.notifyConsumerIdsChangedEnable !== false
  }

  #notifyAll(): void {
    for (const group of this.#changed) {
      for (const { channel } of group.members) this.#notify(group.name, channel.remoting)
      if (group.size > PROMPT_SIZE_MAX) this.#pause(group)
    }
    this.#changed.clear()
  }

  #pause(group: ConsumerGroupInfo): void {
    this.#paused.set(group, false)
    const resume = (): void => {
      const isChanged = this.#paused.get(group) === true
      this.#paused.delete(group)
      if (isChanged) this.noteChange(group)
    }
    setTimeout(resume, Math.min(group.size * PAUSE_MS_PER_MEMBER, PAUSE_MS_MAX)).unref()
  }

  /** Consumers of other protocols allocate no queues. */
  #notify(consumerGroup: string, connection: Connection | undefined): void {
    if (connection?.status !== 'open') return
    const extFields = encodeHeaderFields(NotifyConsumerIdsChangedRequestHeader, { consumerGroup })
    try {
      connection.invokeOneway(createRequest(RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, { extFields }))
    } catch (error) {
      // Continue with the other members. This one asks again by its own timer.
      const { remoteAddress } = connection
      const reason = describeError(error)
      this.#parts.logger.warn(
        `${remoteAddress} was not told that group ${consumerGroup} changed: ${reason}`,
      )
    }
  }
}
