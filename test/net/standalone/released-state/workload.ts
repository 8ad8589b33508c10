/** The users and messages that the generator of the fixture creates. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { AclInfo } from '../../../../net/client/admin/index.ts'
import {
  type Credentials,
  type Message,
  type SendResult,
  type TransactionDecision,
  TransactionProducer,
} from '../../../../net/client/index.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { until } from '../../../helpers/until.ts'
import type { Deployment } from './deployment.ts'
import {
  type ExpectedMessage,
  type MessageState,
  OLD_PASSWORD,
  sha256,
  TOPICS,
  TRANSACTION_GROUP,
  USERS,
} from './fixture.ts'

const HOUR_MS = 3_600_000
/** Brokers save their tables and progress, and slaves copy them, within this time. */
const SAVED_MS = 12_000
const TWO_HOURS_LEVEL = 18
const TAGS = ['paid', '已发货', 'REFUND_REQUESTED_BY_CUSTOMER', undefined]
const ADDRESSES = ['浙江省杭州市西湖区文三路 90 号', '上海', '香港九龍彌敦道 100 號 🏠']
const STATES = { commit: 'committed', rollback: 'rolledBack', unknown: 'open' } as const

type AclEntry = AclInfo['policies'][number]['entries'][number]
type Timing = Pick<Message, 'delayLevel' | 'delayMs'> & { readonly deliverAt?: number }

export class Workload {
  readonly messages: ExpectedMessage[] = []
  readonly #deployment: Deployment
  readonly #random = new SeededRandom(1)

  constructor(deployment: Deployment) {
    this.#deployment = deployment
  }

  async createTopicsAndUsers(): Promise<void> {
    const { access, topics } = this.#deployment.admin
    const master = await this.#deployment.master()
    const config = { readQueueNums: 2, writeQueueNums: 2, perm: 6, topicSysFlag: 0, order: false }
    for (const topicName of TOPICS) {
      await topics.save(master, { ...config, topicName, topicFilterType: 'SINGLE_TAG' })
    }
    const create = async (user: Credentials, userType: string, entries: readonly AclEntry[]) => {
      const { accessKey: username, secretKey: password } = user
      await access.createUser(master, { username, password, userType, userStatus: undefined })
      if (entries.length === 0) return
      const policies = [{ policyType: 'Custom', entries }]
      await access.createAcl(master, { subject: `User:${username}`, policies })
    }
    const sendOrders = allow('Topic:Order*', 'Pub')
    const noAudit = { ...allow('Topic:OrderAudit', 'Pub'), decision: 'Deny' }
    await create(USERS.operator, 'Super', [])
    await create({ ...USERS.shop, secretKey: OLD_PASSWORD }, 'Normal', [sendOrders, noAudit])
    await create(USERS.billing, 'Normal', [allow('Topic:Orders', 'Sub'), allow('Group:*', 'Sub')])
    await create(USERS.remote, 'Normal', [
      { ...allow('Topic:Orders', 'Pub'), sourceIps: ['10.0.0.0/8'] },
      { ...allow('Topic:Payroll', 'Pub'), sourceIps: ['127.0.0.0/8', '192.168.1.7'] },
    ])
    await create(USERS.disabled, 'Normal', [sendOrders])
    await create(USERS.deleted, 'Normal', [sendOrders])
    const unchanged = { password: undefined, userType: undefined, userStatus: undefined }
    const { disabled, deleted, shop } = USERS
    await access.updateUser(master, {
      ...unchanged,
      username: shop.accessKey,
      password: shop.secretKey,
    })
    await access.updateUser(master, {
      ...unchanged,
      username: disabled.accessKey,
      userStatus: 'disable',
    })
    await access.deleteUser(master, deleted.accessKey)
  }

  /** Sends messages that end in every state, and waits until the brokers have saved that. */
  async sendAllKinds(): Promise<void> {
    await using producer = await this.#startProducer()
    for (let count = 0; count < 12; count += 1) await this.#send(producer, 'stored')
    await this.#send(producer, 'delivered', { delayMs: 300 })
    await this.#send(producer, 'delivered', { deliverAt: Date.now() + 1_200 })
    await this.#send(producer, 'delivered', { delayLevel: 1 })
    await this.#send(producer, 'waiting', { delayMs: 5 * HOUR_MS })
    await this.#send(producer, 'waiting', { deliverAt: Date.now() + 26 * HOUR_MS })
    // Beyond timerRollWindowSlot, so the broker stores it again before it is due.
    await this.#send(producer, 'waiting', { deliverAt: Date.now() + 70 * HOUR_MS })
    await this.#send(producer, 'waiting', { delayLevel: TWO_HOURS_LEVEL })
    for (const delayMs of [3_000, 3 * HOUR_MS, 60 * HOUR_MS]) await this.#recall(producer, delayMs)
    for (const timing of [{ delayLevel: TWO_HOURS_LEVEL }, { delayMs: 9 * HOUR_MS }]) {
      const { messageId } = await this.#send(producer, 'cancelled', timing)
      await this.#deployment.run(['timer', 'cancel', messageId])
    }
    const decisions = ['commit', 'unknown', 'rollback', 'commit', 'rollback', 'unknown'] as const
    for (const decision of decisions) await this.#transact(producer, decision)
    await sleep(SAVED_MS)
  }

  /** Sends messages that no saved progress covers if the brokers are killed next. */
  async sendLast(): Promise<void> {
    await using producer = await this.#startProducer()
    await this.#send(producer, 'stored')
    await this.#send(producer, 'waiting', { deliverAt: Date.now() + 2 * HOUR_MS })
    await this.#recall(producer, 4 * HOUR_MS)
    await this.#transact(producer, 'unknown')
    const last = await this.#transact(producer, 'commit')
    await until(async () => (await this.#deployment.readAll()).some((m) => m.messageId === last))
  }

  #startProducer(): Promise<TransactionProducer> {
    return TransactionProducer.start({
      ...this.#deployment.clientOptions(USERS.shop),
      group: TRANSACTION_GROUP,
      sendTimeoutMs: 10_000,
      checkTransaction: () => 'unknown',
    })
  }

  async #send(
    producer: TransactionProducer,
    state: MessageState,
    timing?: Timing,
  ): Promise<SendResult> {
    const message = this.#message(timing === undefined ? 'Orders' : 'OrderReminders')
    const result = await producer.send({ ...message, ...timing })
    this.#note(state, message, result, timing?.deliverAt)
    return result
  }

  async #recall(producer: TransactionProducer, delayMs: number): Promise<void> {
    const { recallHandle } = await this.#send(producer, 'recalled', { delayMs })
    await producer.recall('OrderReminders', recallHandle!)
  }

  async #transact(producer: TransactionProducer, decision: TransactionDecision): Promise<string> {
    const message = this.#message('OrderPayments')
    const result = await producer.sendInTransaction(message, async () => decision)
    this.#note(STATES[decision], message, result)
    return result.messageId
  }

  #message(topic: string) {
    const random = this.#random
    const orderId = String(9_007_199_254_740_993n + BigInt(random.below(2 ** 30)) * 1_000_003n)
    const address = random.pick(ADDRESSES)
    const all = { orderId, 收货地址: address, extra: '{"备注":"请放\\"门口\\"\n","dir":"C:\\\\"}' }
    const properties = Object.fromEntries(Object.entries(all).slice(0, 1 + random.below(3)))
    const items = '龙井茶 250 g, '.repeat(random.pick([1, 3, 20, 90, 400]))
    const keys = [`订单-${orderId}`, `u${random.below(100_000)}`].slice(0, 1 + random.below(2))
    const body = JSON.stringify({ orderId, address, items })
    return { topic, tags: random.pick(TAGS), keys, properties, body }
  }

  #note(
    state: MessageState,
    message: Message & { readonly keys: string[]; readonly properties: Record<string, string> },
    { messageId, recallHandle }: SendResult,
    deliverAtMs?: number,
  ): void {
    const { topic, tags, keys, properties, body } = message
    const content = { topic, messageId, tags, keys, properties, bodySha256: sha256(body) }
    this.messages.push({ state, content, deliverAtMs, recallHandle })
  }
}

function allow(resource: string, action: string): AclEntry {
  return { resource, actions: [action], sourceIps: undefined, decision: 'Allow' }
}
