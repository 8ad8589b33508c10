import type { Broker } from '../../net/broker/broker.ts'
import type { GroupState } from '../../net/controller/group-state.ts'
import type { Control } from '../../scripts/replicas/elections.ts'
import type { Settings } from '../../scripts/replicas/replica-group.ts'
import { LiveController } from '../net/controller/live-controller.ts'
import { MemoryGroupStore } from '../net/controller/memory-group-store.ts'
import { LocalGroup } from './replicas/local-group.ts'
import { until } from './until.ts'

export const NAMES = ['one', 'two', 'three']
const GROUP = 'g'
/** A busy machine causes no election and no timeout. A killed master is replaced at once. */
const CALM = [
  'minInSyncReplicas=2',
  'controllerHeartBeatTimeoutMills=20000',
  'haMaxTimeSlaveNotCatchup=1500',
  'waitTimeMillsInSendQueue=10000',
  'slaveTimeout=15000',
]

/** A group with elections, all in this process: its controller needs no etcd. */
export class BrokerGroup extends LocalGroup {
  readonly #control: Control & { controller?: string }
  #store = new MemoryGroupStore()
  #live: LiveController | undefined

  /** Resolves when these members are in sync. Their ids follow the order of their names. */
  static async start<G extends BrokerGroup>(
    this: new (
      settings: Settings,
      nameServer?: string,
    ) => G,
    settings: Settings = [],
    { names = NAMES, nameServer }: { names?: readonly string[]; nameServer?: string } = {},
  ): Promise<G> {
    const group = new this(settings, nameServer)
    try {
      await group.restartController()
      for (const name of names) await group.startBroker(name)
      if (names.length > 0) await group.whenWhole()
    } catch (error) {
      await group[Symbol.asyncDispose]()
      throw error
    }
    return group
  }

  constructor(settings: Settings, nameServer?: string) {
    const control = { nameServer }
    super({ control, brokerName: GROUP, clusterName: 'c', settings: [...CALM, ...settings] })
    this.#control = control
  }

  /** Names of the brokers that are masters by their own opinion. */
  get leaders(): string[] {
    return [...this.brokers].flatMap(([name, broker]) =>
      broker.isLeading && broker.store.status === 'open' ? [name] : [],
    )
  }

  get master(): string {
    const { leaders } = this
    if (leaders.length !== 1) throw new Error(`the masters are [${leaders.join()}]`)
    return leaders[0]!
  }

  get slaves(): string[] {
    return [...this.brokers.keys()].filter((name) => name !== this.master)
  }

  /** The group as the controller has stored it. */
  get stored(): GroupState {
    return this.#store.state(GROUP)!
  }

  get controllerAddress(): string {
    return this.#live!.address
  }

  broker(name = this.master): Broker {
    return this.brokers.get(name)!
  }

  /** Waits until the running members are in sync, and all follow the elected one. */
  async whenWhole(): Promise<void> {
    await until(async () => {
      const { name } = (await this.whenInSync()).master
      const slaveCount = this.brokers.size - 1
      return this.leaders.join() === name && this.broker().slaveIds.length === slaveCount
    })
  }

  /** Kills the master, and waits for the next. @returns the name of the killed one */
  async failOver(): Promise<string> {
    const { master } = this
    await this.kill(master)
    await until(() => this.leaders.length === 1)
    return master
  }

  /** Starts a member again, and waits until it is in sync. */
  async bringBack(name: string, settings: Settings = []): Promise<void> {
    await this.startBroker(name, settings)
    await this.whenWhole()
  }

  /** Hands over to a member, and waits until the others follow it. */
  async elect(name: string): Promise<void> {
    await this.handOverTo(this.member(name))
    await this.whenWhole()
  }

  async stopController(): Promise<void> {
    await this.#live?.[Symbol.asyncDispose]()
  }

  /** Starts a controller that knows nothing, for brokers that start later. */
  replaceController(): Promise<void> {
    this.#store = new MemoryGroupStore()
    return this.restartController()
  }

  /** Starts another controller on the same state, for brokers that start later. */
  async restartController(): Promise<void> {
    await this.stopController()
    this.#live = await LiveController.start(this.#store)
    this.#control.controller = this.#live.address
    this.#live.onNotice = ({ address, request }) => {
      // A broker that was killed gets no notice.
      this.client.invokeOneway(address, request).catch(() => undefined)
    }
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.stopController()
    await super[Symbol.asyncDispose]()
  }
}
