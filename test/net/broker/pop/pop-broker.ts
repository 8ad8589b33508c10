/** A broker whose clock only a test moves, and a group that pops a topic with raw requests. */
import { encodeBatch } from '../../../../engine/format/batch-format.ts'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { messagesIn, type StoredMessage } from '../../../../engine/format/stored-message.ts'
import { Broker } from '../../../../net/broker/broker.ts'
import {
  type BrokerOptions,
  parseBrokerConfig,
} from '../../../../net/broker/options/broker-config.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { ConsumeStats } from '../../../../net/protocol/topic-stats.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { ackFields, type Popped, popFields, poppedIn } from '../../../helpers/pop-requests.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import {
  newName,
  pullFields,
  SMALL_STORE,
  sendFields,
} from '../../../helpers/running-standalone.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'

/** Longer than any wait for something that is due. */
export const LONG_POLL_MS = 20_000
const TIMEOUT_MS = 25_000

export type Ask = (code: number, fields: Fields, body?: Buffer) => Promise<RemotingCommand>

export class PopBroker implements AsyncDisposable {
  readonly folder: TemporaryFolder = temporaryFolder('pop')
  readonly log: string[] = []
  readonly client = new RemotingClient()
  nowMs = Date.now()
  broker!: Broker
  readonly #options: BrokerOptions

  static async start(options: BrokerOptions = {}): Promise<PopBroker> {
    const running = new PopBroker(options)
    await running.open()
    return running
  }

  private constructor(options: BrokerOptions) {
    this.#options = options
  }

  /** Starts the broker again, after it was closed. */
  async open(directory: string = this.folder.path): Promise<void> {
    const store = { ...SMALL_STORE, ...this.#options.store }
    const defaults = { waitTimeInSendQueueMs: TIMEOUT_MS, ...this.#options, store }
    const overrides = [`storePathRootDir=${directory}`, 'listenPort=0', 'haListenEnable=false']
    const note = (line: string) => void this.log.push(line)
    const extras = { logger: { info: note, warn: note, error: note }, clock: () => this.nowMs }
    this.broker = await Broker.start(parseBrokerConfig({ defaults, overrides }).config, extras)
  }

  get address(): string {
    return `127.0.0.1:${this.broker.port}`
  }

  readonly ask: Ask = (code, fields, body) =>
    this.client.invoke(this.address, requestOf(code, fields, body), TIMEOUT_MS)

  /** A new group with a new topic. */
  async subscribe(queueCount = 1, more: Fields = {}): Promise<Subscription> {
    const subscription = new Subscription(this.ask)
    await subscription.createTopic(queueCount, more)
    return subscription
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close()
    await this.broker.close()
    this.folder[Symbol.dispose]()
  }
}

export class Subscription {
  readonly ask: Ask
  readonly topic: string
  readonly group: string

  constructor(ask: Ask, topic: string = newName(), group: string = newName('G')) {
    this.ask = ask
    this.topic = topic
    this.group = group
  }

  get retryTopic(): string {
    return `%RETRY%${this.group}_${this.topic}`
  }

  async demand(code: number, fields: Fields, body?: object): Promise<RemotingCommand> {
    const response = await this.ask(code, fields, body && Buffer.from(JSON.stringify(body)))
    checkCode(response, ResponseCode.SUCCESS)
    return response
  }

  async createTopic(queueCount: number, more: Fields = {}): Promise<void> {
    const queues = { readQueueNums: queueCount, writeQueueNums: queueCount, perm: 6 }
    const rest = { defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG', order: false, ...more }
    await this.demand(RequestCode.UPDATE_AND_CREATE_TOPIC, {
      topic: this.topic,
      ...queues,
      ...rest,
    })
  }

  async saveGroup(settings: object): Promise<void> {
    const body = { groupName: this.group, ...settings }
    await this.demand(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body)
  }

  async send(
    bodies: readonly string[],
    { queueId = 0, ...properties }: Readonly<Record<string, string | number>> = {},
  ): Promise<void> {
    const entries = Object.entries(properties).map(([name, value]) => [name, `${value}`] as const)
    const i = encodeProperties(new Map(entries)).toString()
    const fields = sendFields(this.topic, { e: queueId, i })
    for (const body of bodies) {
      const response = await this.ask(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from(body))
      checkCode(response, ResponseCode.SUCCESS)
    }
  }

  /** Sends many messages without properties to queue 0. */
  async sendBatch(count: number): Promise<void> {
    const message = { flag: 0, body: Buffer.from('filler'), properties: new Map<string, string>() }
    const body = encodeBatch(Array.from({ length: count }, () => message))
    const fields = sendFields(this.topic, { m: true })
    const response = await this.ask(RequestCode.SEND_BATCH_MESSAGE, fields, body)
    checkCode(response, ResponseCode.SUCCESS)
  }

  request(more: Fields = {}, code: number = RequestCode.POP_MESSAGE): Promise<RemotingCommand> {
    return this.ask(code, popFields(this.topic, this.group, more))
  }

  async pop(more: Fields = {}): Promise<Popped[]> {
    const response = await this.request(more)
    const isEmpty = response.body.length === 0
    checkCode(response, isEmpty ? ResponseCode.POLLING_TIMEOUT : 0)
    return poppedIn(response, this.topic, this.group)
  }

  /** Pops until it has `count` messages. */
  async take(count: number, more: Fields = {}): Promise<Popped[]> {
    const taken: Popped[] = []
    while (taken.length < count) {
      const maxMsgNums = Math.min(32, count - taken.length)
      const popped = await this.pop({ pollTime: LONG_POLL_MS, maxMsgNums, ...more })
      if (popped.length === 0) throw new Error(`only ${taken.length} of ${count} messages came`)
      taken.push(...popped)
    }
    return taken
  }

  async ack(...messages: readonly Popped[]): Promise<void> {
    for (const one of messages) await this.demand(RequestCode.ACK_MESSAGE, ackFields(one))
  }

  change(message: Popped, invisibleTime: number, more: Fields = {}): Promise<RemotingCommand> {
    const fields = ackFields(message, { invisibleTime, ...more })
    return this.ask(RequestCode.CHANGE_MESSAGE_INVISIBLETIME, fields)
  }

  /** Waits until so many requests wait for all queues. */
  whenWaiting(count: number): Promise<void> {
    return until(async () => {
      const { extFields } = await this.request({}, RequestCode.POLLING_INFO)
      return extFields.get('pollingNum') === String(count)
    })
  }

  /** Lag and messages in flight as tools compute them, including retries. */
  async progress(): Promise<{ lag: number; inFlight: number }> {
    const { body } = await this.demand(RequestCode.GET_CONSUME_STATS, { consumerGroup: this.group })
    const progress = { lag: 0, inFlight: 0 }
    for (const [, offsets] of decodeBody(ConsumeStats, body).offsetTable) {
      progress.lag += offsets.brokerOffset - offsets.consumerOffset
      progress.inFlight += offsets.pullOffset - offsets.consumerOffset
    }
    return progress
  }

  /** Waits until nothing is left or in flight, so that nothing can come again. */
  whenDrained(): Promise<void> {
    return until(async () => (await this.progress()).lag === 0)
  }

  async committedOffset(): Promise<number> {
    const fields = { consumerGroup: this.group, topic: this.topic, queueId: 0 }
    const { extFields } = await this.demand(RequestCode.QUERY_CONSUMER_OFFSET, fields)
    return Number(extFields.get('offset'))
  }

  /** Waits for the group's first dead letter. */
  async deadLetter(): Promise<StoredMessage> {
    let found: StoredMessage | undefined
    await until(async () => {
      const { body } = await this.ask(RequestCode.PULL_MESSAGE, pullFields(`%DLQ%${this.group}`))
      found = [...messagesIn(body)][0]
      return found !== undefined
    })
    return found!
  }
}

export function bodiesOf(messages: readonly Popped[]): string[] {
  return messages.map(({ body }) => body)
}

export function numbered(count: number, prefix = '订单 '): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`)
}

function checkCode({ code, remark }: RemotingCommand, expected: number): void {
  if (code !== expected) throw new Error(`code ${code} instead of ${expected}: ${remark}`)
}
