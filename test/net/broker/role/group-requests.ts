/** Raw requests to the members of an elected group. */
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

export const NAMES = ['one', 'two', 'three']
/** With these, a busy machine causes no elections, and drops nobody from the set. */
export const CALM = [
  'minInSyncReplicas=2',
  'controllerHeartBeatTimeoutMills=20000',
  'haMaxTimeSlaveNotCatchup=1500',
  'waitTimeMillsInSendQueue=10000',
  'slaveTimeout=9000',
]

export class Trio implements AsyncDisposable {
  readonly group: BrokerGroup
  readonly #settings: readonly string[]

  static async start(settings: readonly string[] = []): Promise<Trio> {
    return new Trio(await BrokerGroup.start(NAMES, [...CALM, ...settings]), [...CALM, ...settings])
  }

  private constructor(group: BrokerGroup, settings: readonly string[]) {
    this.group = group
    this.#settings = settings
  }

  get master(): string {
    const { leaders } = this.group
    if (leaders.length !== 1) throw new Error(`the masters are [${leaders.join()}]`)
    return leaders[0]!
  }

  get slaves(): string[] {
    return [...this.group.brokers.keys()].filter((name) => name !== this.master)
  }

  broker(name = this.master) {
    return this.group.brokers.get(name)!
  }

  /** Sends a request to the master, and expects a success. */
  async ask(code: number, fields: Fields, body?: Buffer, name = this.master) {
    let response!: Awaited<ReturnType<BrokerGroup['ask']>>
    // A master lists a slave a moment before that slave forwards requests.
    await until(async () => {
      response = await this.group.ask(name, code, fields, body)
      return response.remark?.includes('has no master at present') !== true
    })
    if (response.code !== 0) throw new Error(`${response.code}: ${response.remark}`)
    return response
  }

  send(topic: string, body: string, properties: Record<string, string> = {}, fields: Fields = {}) {
    const i = encodeProperties(new Map(Object.entries(properties))).toString()
    const all = sendFields(topic, { i, ...fields })
    return this.ask(RequestCode.SEND_MESSAGE_V2, all, Buffer.from(body))
  }

  /** The bodies in queue 0, once the master has confirmed its whole log. */
  async read(topic: string): Promise<string[]> {
    const { store } = this.broker()
    const end = store.maxQueueOffset(topic, 0)
    await store.progress.whenBuilt(store.log.appendedOffset)
    const bodies: string[] = []
    const first = store.minQueueOffset(topic, 0)
    while (first + bodies.length < end) {
      const fields = pullFields(topic, {
        consumerGroup: 'anybody',
        queueOffset: first + bodies.length,
      })
      const { body } = await this.ask(RequestCode.PULL_MESSAGE, fields)
      bodies.push(...Array.from(messagesIn(body), (message) => message.body.toString()))
    }
    return bodies
  }

  /** The offset of a group in queue 0; undefined without one. */
  async offsetOf(consumerGroup: string, topic: string, name = this.master) {
    const fields = { consumerGroup, topic, queueId: 0, setZeroIfNotFound: false }
    const { extFields } = await this.group.ask(name, RequestCode.QUERY_CONSUMER_OFFSET, fields)
    return extFields.has('offset') ? Number(extFields.get('offset')) : undefined
  }

  async commit(consumerGroup: string, topic: string, commitOffset: number, name = this.master) {
    await this.ask(
      RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG,
      { group: consumerGroup },
      undefined,
      name,
    )
    const fields = { consumerGroup, topic, queueId: 0, commitOffset }
    await this.ask(RequestCode.UPDATE_CONSUMER_OFFSET, fields, undefined, name)
  }

  /** Kills the master, and waits for the next. @returns the name of the killed one */
  async failOver(): Promise<string> {
    const { master } = this
    await this.group.kill(master)
    await until(() => this.group.leaders.length === 1)
    return master
  }

  /** Starts a member again, and waits until it is in sync. */
  async bringBack(name: string, settings: readonly string[] = []): Promise<void> {
    await this.group.startBroker(name, [...this.#settings, ...settings])
    await this.whenWhole()
  }

  async whenWhole(): Promise<void> {
    await until(() => this.group.leaders.length === 1 && this.broker().slaveIds.length === 2)
    await this.group.whole(NAMES.length)
  }

  /** Hands the group over to a member, as `mqadmin electMaster` does. */
  async elect(name: string): Promise<void> {
    if (this.master !== name) await this.group.elect(this.broker(name).config.brokerId)
    await until(() => this.group.leaders.join() === name)
    await this.whenWhole()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.group[Symbol.asyncDispose]()
  }
}
