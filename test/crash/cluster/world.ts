import { setTimeout as sleep } from 'node:timers/promises'
import { messagesIn, type StoredMessage } from '../../../engine/format/stored-message.ts'
import type { AdminClient } from '../../../net/client/admin/index.ts'
import {
  type ClientOptions,
  type Credentials,
  type Message,
  Producer,
  type SendResult,
  silentLogger,
} from '../../../net/client/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { signRequest } from '../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { defaultSubscriptionGroup } from '../../../net/protocol/subscription-group.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../../net/remoting/remoting-command.ts'
import { type Fields, requestOf } from '../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../helpers/running-standalone.ts'
import type { JavaToolbox } from '../../interop/java-toolbox.ts'
import { coalesced } from './coalesced.ts'
import type { Deployment, Term } from './deployment.ts'
import { ABSENT, DecisionTable } from './model/decision-table.ts'
import { attempt, type Findings, Rejection } from './model/findings.ts'
import {
  Ledger,
  type MessageOptions,
  type ModelMessage,
  TopicModel,
  USER_PROPERTIES,
} from './model/topic-model.ts'
import type { Member } from './servers/member.ts'
import { APPLICATION } from './servers/settings.ts'

/** Topics and groups that steps create and delete. They are few, so that steps meet. */
export const TOPICS = ['ShopOrders', 'ShopMails'] as const
export const GROUPS = ['shop-billing', 'shop-search'] as const
/** The receiver of an admin request. A slave has to forward it or reject it. */
export const VIA = ['master', 'master', 'master', 'slave'] as const
/** Topic for messages that the model does not have. */
export const SCRATCH_TOPIC = 'ShopScratch'
/** Topic of the loads, which no step deletes. */
export const LOAD_TOPIC = 'ShopLoad'
/** Group that reads whole queues, and never commits. */
export const AUDIT_GROUP = 'shop-audit'

/** Longer than any freeze, so that a request that has failed cannot take effect much later. */
const REQUEST_TIMEOUT_MS = 20_000
/** Older builds poll the tables of their master once per second. */
const POLLED_MS = 2_500
export const PULL_CODES = [
  ResponseCode.PULL_NOT_FOUND,
  ResponseCode.PULL_RETRY_IMMEDIATELY,
  ResponseCode.PULL_OFFSET_MOVED,
]

type Via = (typeof VIA)[number]
type Change = (address: string) => Promise<unknown>

export interface Acknowledged {
  readonly message: ModelMessage
  readonly result: SendResult
}

export interface RequestOptions {
  readonly body?: Buffer
  /** @default the application's */
  readonly credentials?: Credentials
  /** Response codes besides SUCCESS that are no rejection. @default none */
  readonly accepted?: readonly number[]
}

/** The servers, the clients and the model that all capabilities share. */
export class World<Servers extends Deployment = Deployment> implements AsyncDisposable {
  readonly group: Servers
  readonly admin: AdminClient
  readonly findings: Findings
  readonly java: JavaToolbox | undefined
  readonly ledger: Ledger
  /** The topics that exist. */
  readonly topics = new Map<string, TopicModel>()
  /** Number of queues by topic. */
  readonly topicTable: DecisionTable
  /** `retryMaxTimes` by consumer group. */
  readonly groupTable: DecisionTable
  /** A fault calls this just before it strikes. It runs the hook of all capabilities. */
  beforeFault: () => Promise<void> = async () => undefined
  /** The `load` hooks of all capabilities. */
  loads: readonly (() => Promise<boolean>)[] = []
  /** Suspends the sends that run beside the steps. */
  isQuiet = false
  readonly #client = new RemotingClient()
  readonly #servingTerm = coalesced(() => this.#probeMaster())
  #producer: Promise<Producer> | undefined

  constructor(group: Servers, findings: Findings, java: JavaToolbox | undefined) {
    this.group = group
    this.admin = group.admin
    this.findings = findings
    this.java = java
    this.ledger = new Ledger(findings, group.timeline)
    this.topicTable = new DecisionTable('topic-table', findings)
    this.groupTable = new DecisionTable('group-table', findings)
  }

  get clientOptions(): ClientOptions {
    return {
      nameServers: [this.group.nameServerAddress],
      credentials: APPLICATION,
      routeIntervalMs: 500,
      logger: silentLogger,
    }
  }

  /** Options of a producer that sends each message once. */
  get producerOptions(): ClientOptions & { retryCountMax: number; sendTimeoutMs: number } {
    return { ...this.clientOptions, retryCountMax: 0, sendTimeoutMs: REQUEST_TIMEOUT_MS }
  }

  producer(): Promise<Producer> {
    this.#producer ??= Producer.start({ ...this.producerOptions, group: 'shop-writers' })
    return this.#producer
  }

  /** Creates the application's user, and what the test itself needs. */
  async start(): Promise<void> {
    const { access } = this.admin
    const { accessKey: username, secretKey: password } = APPLICATION
    const entries = [
      { resource: 'Topic:Shop*', actions: ['Pub', 'Sub'], sourceIps: undefined, decision: 'Allow' },
      { resource: 'Group:shop-*', actions: ['Sub'], sourceIps: undefined, decision: 'Allow' },
    ]
    const acl = { subject: `User:${username}`, policies: [{ policyType: 'Custom', entries }] }
    await this.decide('master', async (address) => {
      const user = { username, password, userType: 'Normal', userStatus: 'enable' }
      if ((await access.user(address, username)) === undefined) {
        await access.createUser(address, user)
      }
      await access.createAcl(address, acl)
      await this.#saveTopic(address, SCRATCH_TOPIC, 1)
      await this.admin.groups.save(address, defaultSubscriptionGroup(AUDIT_GROUP))
    })
  }

  /** The receiver of a request about messages or offsets, which shards do not share. */
  ownerFor(via: Via): Via {
    return this.group.sharedReports === undefined ? via : 'master'
  }

  /** Sends one admin request. @returns whether it was acknowledged */
  async tryToDecide(via: Via, change: Change): Promise<boolean> {
    const { master } = await this.group.term()
    const slave = this.group.members.find((member) => member !== master && member.isRunning)
    const receiver = via === 'slave' && !this.group.isMixed ? (slave ?? master) : master
    const result = await attempt(() => change(receiver.address))
    if (result instanceof Error) this.findings.trace(`${receiver.name}: ${result.message}`)
    else if (this.group.isMixed) await sleep(POLLED_MS)
    return !(result instanceof Error)
  }

  /** Repeats an idempotent admin request until it is acknowledged. */
  async decide(via: Via, change: Change): Promise<void> {
    if (await this.tryToDecide(via, change)) return
    await this.findings.insist('admin-request', async () => {
      await change((await this.group.term()).master.address)
      return true
    })
    if (this.group.isMixed) await sleep(POLLED_MS)
  }

  /** A topic, which is created if it does not exist. */
  async topic(name: string, queueCount = 1, via: Via = 'master'): Promise<TopicModel> {
    const existing = this.topics.get(name)
    if (existing !== undefined) return existing
    const topic = this.addTopic(name, queueCount)
    await this.saveTopic(name, queueCount, via)
    return topic
  }

  /** Adds a topic to the model only. */
  addTopic(name: string, queueCount: number): TopicModel {
    const topic = new TopicModel(name, queueCount, this.ledger)
    this.topics.set(name, topic)
    this.topicTable.write(name, `${queueCount}`, true)
    return topic
  }

  async saveTopic(name: string, queueCount: number, via: Via): Promise<void> {
    await this.decide(via, (address) => this.#saveTopic(address, name, queueCount))
    this.topicTable.write(name, `${queueCount}`, true)
  }

  /** For a topic that has no messages in the model. @returns whether it was acknowledged */
  async tryToSaveTopic(name: string, queueCount: number): Promise<boolean> {
    const save = (address: string) => this.#saveTopic(address, name, queueCount)
    const isAcknowledged = await this.tryToDecide('master', save)
    this.topicTable.write(name, `${queueCount}`, isAcknowledged)
    return isAcknowledged
  }

  /** Creates a consumer group if it does not exist. */
  async consumerGroup(name: string): Promise<void> {
    if (this.groupTable.certain(name) === ABSENT) await this.saveGroup(name, 16, 'master')
  }

  async saveGroup(name: string, retryMaxTimes: number, via: Via): Promise<void> {
    const settings = { ...defaultSubscriptionGroup(name), retryMaxTimes }
    await this.decide(via, (address) => this.admin.groups.save(address, settings))
    this.groupTable.write(name, `${retryMaxTimes}`, true)
  }

  /** Sends one message. Unless it is acknowledged, it may or may not be stored. */
  async tryToSend(
    topic: TopicModel,
    options: MessageOptions,
    delay?: Pick<Message, 'delayLevel' | 'deliverAt'>,
  ): Promise<Acknowledged | string> {
    const { queueId } = options
    const message = topic.newMessage(options)
    const knownEnd = topic.queues[queueId]!.end
    const producer = await this.producer()
    const queue = { topic: topic.name, brokerName: this.group.brokerName, queueId }
    const content = {
      topic: topic.name,
      body: message.body,
      keys: message.id,
      properties: USER_PROPERTIES,
      ...delay,
    }
    const result = await attempt(() => producer.send(content, { queue }))
    if (result instanceof Error) return result.message
    const physicalOffset = physicalOffsetOf(result)
    message.fate = 'required'
    message.physicalOffset = physicalOffset
    if (delay !== undefined) return { message, result }
    if (result.queueOffset < knownEnd) {
      const place = `${topic.name} ${queueId}:${result.queueOffset}`
      this.findings.add(
        'send-order',
        `${message.id} is at ${place}, after a send at ${knownEnd - 1}`,
      )
    }
    topic.place(queueId, result.queueOffset, { id: message.id, physicalOffset })
    return { message, result }
  }

  /** Sends messages until one is acknowledged. */
  send(...parameters: Parameters<World['tryToSend']>): Promise<Acknowledged> {
    return this.findings.insist('send', () => this.tryToSend(...parameters))
  }

  /** Sends a signed request to a member. @throws {Rejection} */
  async ask(
    member: Member,
    code: number,
    fields: Fields,
    { body, credentials = APPLICATION, accepted = [] }: RequestOptions = {},
  ): Promise<RemotingCommand> {
    const request = requestOf(code, fields, body)
    signRequest(request, credentials)
    const response = await this.#client.invoke(member.address, request, REQUEST_TIMEOUT_MS)
    if (response.code === ResponseCode.SUCCESS || accepted.includes(response.code)) return response
    throw new Rejection(`${member.name} rejects ${code} with ${response.code}: ${response.remark}`)
  }

  sendToScratch(member: Member, options: RequestOptions = {}): Promise<RemotingCommand> {
    const fields = sendFields(SCRATCH_TOPIC)
    const body = Buffer.from('scratch')
    return this.ask(member, RequestCode.SEND_MESSAGE_V2, fields, { body, ...options })
  }

  async pull(member: Member, topic: string, fields: Fields): Promise<Pulled> {
    const request = pullFields(topic, { consumerGroup: AUDIT_GROUP, maxMsgNums: 1000, ...fields })
    const options = { accepted: PULL_CODES }
    const { body, extFields } = await this.ask(member, RequestCode.PULL_MESSAGE, request, options)
    return { messages: [...messagesIn(body)], next: Number(extFields.get('nextBeginOffset')) }
  }

  /**
   * Reads from the master. The result has everything that was acknowledged before the call: the
   * master has stored and dispatched a later message, and still leads after the read.
   */
  read<T>(read: (master: Member) => Promise<T>): Promise<{ master: Member; found: T }> {
    return this.findings.insist('master-serves', async () => {
      const { master, epoch } = await this.#servingTerm()
      const found = await read(master)
      return (await this.group.term()).epoch === epoch ? { master, found } : 'elections do not end'
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await (await this.#producer)?.destroy(new Error('the run is over'))
    await this.#client.close()
  }

  /** Waits until the master has stored and dispatched a message, or is replaced. */
  async #probeMaster(): Promise<Term> {
    const { master, epoch } = await this.group.term()
    const { extFields } = await this.sendToScratch(master)
    const sentOffset = Number(extFields.get('queueOffset'))
    await this.findings.insist('dispatch', async () => {
      const queue = { topic: SCRATCH_TOPIC, queueId: 0 }
      const end = await attempt(() => this.ask(master, RequestCode.GET_MAX_OFFSET, queue))
      if (!(end instanceof Error) && Number(end.extFields.get('offset')) > sentOffset) return true
      return (await this.group.term()).epoch !== epoch || `${master.name} lacks a message`
    })
    return { master, epoch }
  }

  #saveTopic(address: string, topicName: string, queueCount: number): Promise<void> {
    const queues = { readQueueNums: queueCount, writeQueueNums: queueCount }
    const usual = { perm: 6, topicFilterType: 'SINGLE_TAG', topicSysFlag: 0, order: false }
    return this.admin.topics.save(address, { topicName, ...queues, ...usual })
  }
}

export interface Pulled {
  readonly messages: readonly StoredMessage[]
  /** The offset of the next pull. */
  readonly next: number
}

export function physicalOffsetOf({ offsetMessageId }: Pick<SendResult, 'offsetMessageId'>): number {
  return Number.parseInt(offsetMessageId.slice(-16), 16)
}
