import type { BrokerConfig } from '../options/broker-options.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'

const MASTER_ID = 0

/** Tells consumers which broker of a master and its slaves to read from next. */
export interface ReaderAdvice {
  /** Readers that find nothing here go back to the master, and do not wait. */
  readonly isSendingBack: boolean
  /** Readers may rightly ask for messages that are not here yet. */
  readonly isBehind: boolean
  /** The id of the broker that keeps the readers' positions: the master, unless that is away. */
  readonly keeperId: number
  /** The id of the broker to read from next. @param isFarBehind see `QueueRecords` */
  brokerFor(group: string, isFarBehind: boolean): number
}

/** A master keeps its readers, or lets slaves serve what is not in memory (`slaveReadEnable`). */
export class MasterAdvice implements ReaderAdvice {
  readonly isSendingBack = false
  readonly keeperId = MASTER_ID
  readonly #config: Pick<BrokerConfig, 'slaveReadEnable'>
  readonly #groups: SubscriptionGroups
  readonly #mayLackMessages: () => boolean

  constructor(parts: {
    readonly config: Pick<BrokerConfig, 'slaveReadEnable'>
    readonly groups: SubscriptionGroups
    readonly mayLackMessages: () => boolean
  }) {
    this.#config = parts.config
    this.#groups = parts.groups
    this.#mayLackMessages = parts.mayLackMessages
  }

  get isBehind(): boolean {
    return this.#mayLackMessages()
  }

  brokerFor(group: string, isFarBehind: boolean): number {
    if (!this.#config.slaveReadEnable) return MASTER_ID
    const config = this.#groups.get(group)
    return (isFarBehind ? config?.whichBrokerWhenConsumeSlowly : config?.brokerId) ?? MASTER_ID
  }
}

/** A slave serves readers while its master is away, and those that are far behind. */
export class SlaveAdvice implements ReaderAdvice {
  readonly isBehind = true
  readonly #brokerId: number
  readonly #master: { readonly isConnected: boolean }

  constructor(brokerId: number, master: { readonly isConnected: boolean }) {
    this.#brokerId = brokerId
    this.#master = master
  }

  get isSendingBack(): boolean {
    return this.#master.isConnected
  }

  get keeperId(): number {
    return this.#master.isConnected ? MASTER_ID : this.#brokerId
  }

  brokerFor(_group: string, isFarBehind: boolean): number {
    return isFarBehind ? this.#brokerId : this.keeperId
  }
}

/** Follows the role of the broker, which an election can change. */
export class RoleAdvice implements ReaderAdvice {
  #role: ReaderAdvice | undefined

  set role(role: ReaderAdvice) {
    this.#role = role
  }

  get isSendingBack(): boolean {
    return this.#role?.isSendingBack === true
  }

  get isBehind(): boolean {
    return this.#role?.isBehind === true
  }

  get keeperId(): number {
    return this.#role?.keeperId ?? MASTER_ID
  }

  brokerFor(group: string, isFarBehind: boolean): number {
    return this.#role?.brokerFor(group, isFarBehind) ?? MASTER_ID
  }
}
