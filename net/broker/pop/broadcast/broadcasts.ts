/**
 * Groups with the attribute `broadcast`, in which every gRPC client gets every message.
 *
 * Each member pops queues of its own (`QueueName.member`). They are saved and replicated with the
 * offsets, and redeliver in place, so a member needs no topic, group or file. The group's own
 * offsets only follow its slowest member.
 */
import { performance } from '../../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../../protocol/response-code.ts'
import { RETRY_PREFIX } from '../../../protocol/system-topics.ts'
import { BrokerError } from '../../base/broker-error.ts'
import type { ClientRegistry } from '../../clients/client-registry.ts'
import { isBroadcastGroup } from '../../subscriptions/group-attributes.ts'
import type { SubscriptionGroups } from '../../subscriptions/subscription-groups.ts'
import type { PopHandle, PopSelection } from '../pop-operations.ts'
import { Audience, type AudienceParts, SILENCE_MS } from './audience.ts'

/** A member that has not called for this long is forgotten. */
const KEPT_MS = 30 * 60_000
/** Of all groups. A member counts for each of its topics, with `Audience.weight`. */
export const MEMBER_COUNT_MAX = 20_000
/** From this number on, silent members are forgotten early. */
const CROWDED_COUNT = 0.9 * MEMBER_COUNT_MAX
/** Ids are saved, and are part of receipt handles. */
const CLIENT_ID = /^[\x20-\x7e]{1,256}$/

export interface BroadcastsParts extends AudienceParts {
  readonly groups: Pick<SubscriptionGroups, 'get' | 'onChange'>
  readonly clients: Pick<ClientRegistry, 'consumerGroup'>
}

export class Broadcasts {
  readonly #parts: BroadcastsParts
  /** By group and topic. */
  readonly #audiences = new Map<string, Map<string, Audience>>()
  #memberCount = 0
  readonly #unlisten: () => void

  /** Call it when the queues are restored. */
  constructor(parts: BroadcastsParts) {
    this.#parts = parts
    for (const { group, topic, member } of parts.queues.restoreMembers()) {
      this.#audienceOf(group, topic).resume(member)
    }
    for (const group of this.#audiences.keys()) if (!this.#isOn(group)) this.#end(group)
    this.everySecond()
    this.#unlisten = parts.groups.onChange((groups) => {
      for (const group of groups) {
        if (this.#isOn(group)) this.#takeOver(group)
        else this.#end(group)
      }
    })
  }

  /**
   * The member whose queues a request reads; undefined when its group does not broadcast.
   * @throws {BrokerError} NO_PERMISSION, INVALID_PARAMETER or FLOW_CONTROL
   */
  enter({ group, topic, clientId }: PopSelection): string | undefined {
    if (!this.#isOn(group)) return undefined
    if (clientId === undefined) {
      const remark = `group ${group} has the attribute broadcast, which only gRPC consumers support`
      throw new BrokerError(ResponseCode.NO_PERMISSION, remark)
    }
    if (!CLIENT_ID.test(clientId)) {
      const remark = 'a broadcasting consumer needs a client id of up to 256 ASCII characters'
      throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
    }
    if (this.#admit(group, topic, clientId) !== undefined) return clientId
    const remark = 'the broker has no room for more broadcasting consumers'
    throw new BrokerError(ResponseCode.FLOW_CONTROL, remark)
  }

  /** The result of {@link enter}, for a request that it has accepted. */
  memberOf({ group, clientId }: PopSelection): string | undefined {
    return this.#isOn(group) ? clientId : undefined
  }

  /** See `PopOperations.join`. A client that cannot be a member learns why when it receives. */
  join(group: string, topics: readonly string[], clientId: string, isElsewhere = false): void {
    if (!this.#isOn(group) || !CLIENT_ID.test(clientId)) return
    for (const topic of topics) {
      // Nobody pops a retry topic, and an offset there would make it this group's.
      if (topic.startsWith(RETRY_PREFIX)) continue
      const audience = this.#admit(group, topic, clientId)
      if (!isElsewhere) audience?.noteRegistered(clientId)
    }
  }

  /** A consumer that works on its messages may not receive for a long time. */
  touch({ group, topic, member }: PopHandle): void {
    if (member !== undefined) this.#audiences.get(group)?.get(topic)?.touch(member)
  }

  onTopicDeleted(topic: string): void {
    for (const audiences of this.#audiences.values()) audiences.get(topic)?.onTopicDeleted()
  }

  everySecond(): void {
    const keptMs = this.#memberCount < CROWDED_COUNT ? KEPT_MS : SILENCE_MS
    const { clients, queues } = this.#parts
    this.#memberCount = 0
    for (const [group, audiences] of this.#audiences) {
      const connected = clients.consumerGroup(group)?.clientIds
      for (const audience of audiences.values()) {
        audience.expire(performance.now() - keptMs)
        audience.publish(connected)
        this.#memberCount += audience.size * audience.weight
        if (audience.isOver) audiences.delete(audience.topic)
      }
      if (audiences.size === 0) this.#audiences.delete(group)
    }
    queues.changedGroups.clear()
  }

  /** The offsets that the stop saves are those of the slowest members, not a second older. */
  close(): void {
    this.#unlisten()
    for (const audiences of this.#audiences.values()) {
      for (const audience of audiences.values()) audience.publishAtStop()
    }
  }

  #isOn(group: string): boolean {
    const config = this.#parts.groups.get(group)
    return config !== undefined && isBroadcastGroup(config)
  }

  /** @returns undefined when there is no room for another member */
  #admit(group: string, topic: string, member: string): Audience | undefined {
    const isKnown = this.#audiences.get(group)?.get(topic)?.touch(member) === true
    if (!isKnown && this.#memberCount >= MEMBER_COUNT_MAX) return undefined
    const audience = this.#audienceOf(group, topic)
    audience.applyResets()
    if (isKnown) return audience
    audience.add(member)
    this.#memberCount += audience.weight
    return audience
  }

  #audienceOf(group: string, topic: string): Audience {
    const audiences = this.#audiences.get(group) ?? new Map<string, Audience>()
    let audience = audiences.get(topic)
    if (audience === undefined) {
      audience = new Audience(this.#parts, group, topic)
      this.#audiences.set(group, audiences.set(topic, audience))
    }
    return audience
  }

  /** Consumers that shared the messages until now all continue where their group was. */
  #takeOver(group: string): void {
    const { clients, offsets } = this.#parts
    if (this.#audiences.has(group) || clients.consumerGroup(group) === undefined) return
    for (const topic of offsets.topicsOf(group)) {
      if (topic.startsWith(RETRY_PREFIX)) continue
      const audience = this.#audienceOf(group, topic)
      for (const [queueId, offset] of offsets.queuesOf(group, topic)) {
        audience.shareStart(queueId, offset)
      }
    }
  }

  #end(group: string): void {
    for (const audience of this.#audiences.get(group)?.values() ?? []) audience.close()
    this.#audiences.delete(group)
  }
}
