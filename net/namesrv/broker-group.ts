import { assert } from '../../engine/base/assert.ts'
import type { AdvertisedAddress } from '../protocol/advertised-address.ts'
import type { DataVersion } from '../protocol/data-version.ts'
import type { ShardSet } from '../protocol/expected-brokers.ts'
import { MASTER_ID } from '../protocol/topic-route.ts'

/** The connection that a broker registered over. */
export interface BrokerOwner {
  destroy(reason: Error): Promise<void>
}

/** One registered broker process (Java: BrokerLiveInfo and BrokerData). */
export interface BrokerMember {
  readonly clusterName: string
  readonly brokerName: string
  readonly brokerId: number
  readonly brokerAddress: string
  /** For clients that do not reach `brokerAddress`. The first that matches applies. */
  readonly advertisedAddresses?: readonly AdvertisedAddress[] | undefined
  /** Undefined unless the broker is a shard. */
  readonly shardSet?: ShardSet | undefined
  /** The address that slaves replicate from. */
  readonly haServerAddress: string
  /** Version of its registered topics. */
  readonly dataVersion: DataVersion
  readonly filterServers: readonly string[]
  /** It expires after this time without a heartbeat, in milliseconds. */
  readonly heartbeatTimeoutMs: number
  /** Time of its last heartbeat or registration by the table's clock, in milliseconds. */
  lastHeardMs: number
  /** When this connection is lost, the broker is removed. */
  readonly owner: BrokerOwner
}

/** A master and its slaves: all brokers of one name (Java: BrokerData). */
export class BrokerGroup {
  /** The cluster of its first member. */
  readonly cluster: string
  readonly brokerName: string
  zoneName: string | undefined
  /** Whether the slave with the lowest id may act as master when the master is gone. */
  enableActingMaster = false
  readonly #members = new Map<number, BrokerMember>()

  constructor(cluster: string, brokerName: string) {
    this.cluster = cluster
    this.brokerName = brokerName
  }

  get size(): number {
    return this.#members.size
  }

  get hasMaster(): boolean {
    return this.#members.has(MASTER_ID)
  }

  get master(): BrokerMember | undefined {
    return this.#members.get(MASTER_ID)
  }

  /** The lowest id in the group; undefined when it is empty. */
  get brokerIdMin(): number | undefined {
    return this.#members.size === 0 ? undefined : Math.min(...this.#members.keys())
  }

  members(): BrokerMember[] {
    return [...this.#members.values()]
  }

  /** Addresses by broker id. */
  addresses(): Map<number, string> {
    return new Map([...this.#members].map(([brokerId, member]) => [brokerId, member.brokerAddress]))
  }

  memberWithId(brokerId: number): BrokerMember | undefined {
    return this.#members.get(brokerId)
  }

  memberAt(clusterName: string, brokerAddress: string): BrokerMember | undefined {
    return this.members().find(
      (member) => member.brokerAddress === brokerAddress && member.clusterName === clusterName,
    )
  }

  /** Adds `member`, or replaces the member with its id. */
  add(member: BrokerMember): void {
    assert(member.brokerName === this.brokerName, 'a member is in the group of its name')
    this.#members.set(member.brokerId, member)
    this.#invariants()
  }

  /** Removes the members with this address, except the one with the id `exceptId`. */
  removeAddress(brokerAddress: string, exceptId?: number): BrokerMember[] {
    const removed = this.members().filter(
      (member) => member.brokerAddress === brokerAddress && member.brokerId !== exceptId,
    )
    for (const { brokerId } of removed) this.#members.delete(brokerId)
    return removed
  }

  /** An address has only one id: a slave that became master lost its old one. */
  #invariants(): void {
    const addresses = new Set(this.addresses().values())
    assert(addresses.size === this.#members.size, 'every member has its own address')
  }
}
