/** A user with its own topics and groups, whose messages a ledger follows. */
import { KIB } from '../../engine/base/units.ts'
import { defaultSubscriptionGroup } from '../../net/protocol/subscription-group.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import type { Outgoing, Resolution } from '../interop/grpc/requests.ts'
import { type Client, credentialsOf, type Group, type Send } from './clients.ts'
import type { Deployment } from './deployment.ts'
import { type Entry, type Fate, hasDelay, Ledger, type Stream } from './ledger.ts'
import type { Broker } from './servers.ts'

const TRACED_DELAY_MS = 3_000
/** Far above the traffic. */
const RATE_LIMIT = 50_000
const FILLER = new SeededRandom().bytes(8 * KIB).toString('base64')

export interface Topic {
  readonly name: string
  readonly type: 'NORMAL' | 'FIFO' | 'DELAY' | 'TRANSACTION' | 'LITE'
  readonly queueCount: number
  /** 1: only the elected group has it; 2: the second master too; 3: also the one that is added. */
  readonly masterCount: 1 | 2 | 3
}

export interface Draft extends Omit<Outgoing, 'body'> {
  /** @default prompt */
  readonly fate?: Fate
  readonly resolution?: Resolution
  /** @default 1 KiB */
  readonly bodyBytes?: number
}

export abstract class Tenant {
  readonly name: string
  readonly ledger = new Ledger()
  protected readonly deployment: Deployment
  protected abstract readonly topics: readonly Topic[]
  protected abstract readonly groups: Readonly<Record<string, Group>>
  #send: Send | undefined

  constructor(name: string, deployment: Deployment) {
    this.name = name
    this.deployment = deployment
  }

  abstract start(): Promise<void>

  /** Creates its user, groups and topics on a master. Can be repeated. */
  async provision(master: Broker): Promise<void> {
    const { admin, clientAddress, single, added } = this.deployment
    const { address } = master
    const username = this.name
    const resource = `User:${username}`
    if (!(await admin.access.users(address)).some((user) => user.username === username)) {
      const password = credentialsOf(username).secretKey
      await admin.access.createUser(address, {
        username,
        password,
        userType: 'Normal',
        userStatus: 'enable',
      })
    }
    const entries = Object.entries({ Topic: ['Pub', 'Sub'], Group: ['Sub'] }).map(
      ([kind, actions]) => ({
        resource: `${kind}:${username}-*`,
        actions,
        sourceIps: [clientAddress],
        decision: 'Allow',
      }),
    )
    await admin.access.createAcl(address, {
      subject: resource,
      policies: [{ policyType: 'Custom', entries }],
    })
    await admin.rateLimits.save(address, {
      resource,
      direction: 'send',
      messagesPerSecond: RATE_LIMIT,
    })
    for (const { group, isOrdered, topics, liteTopics } of Object.values(this.groups)) {
      const wildcard = liteTopics?.length === 0 ? ',+lite.sub.wildcard=true' : ''
      await admin.groups.save(address, {
        ...defaultSubscriptionGroup(group),
        consumeMessageOrderly: isOrdered,
        attributeChanges: liteTopics && `+lite.bind.topic=${topics[0]}${wildcard}`,
      })
    }
    const rank = [single, added].indexOf(master) + 2
    const configs = this.topics
      .filter((one) => one.masterCount >= rank)
      .map(({ name, type, queueCount }) => ({
        ...{ topicName: name, readQueueNums: queueCount, writeQueueNums: queueCount },
        ...{ perm: 6, order: false, topicFilterType: 'SINGLE_TAG', topicSysFlag: 0 },
        attributes: new Map([['+message.type', type]]),
      }))
    if (configs.length > 0) await admin.topics.saveAll(address, configs)
  }

  /** Waits for the acknowledged messages that match. The ledger has those that never come. */
  async whenConsumed(matches: (entry: Entry) => boolean): Promise<void> {
    await this.deployment.site.findings.eventually(`delivery to ${this.name}`, async () => {
      const missing = this.ledger.missing.filter(matches)
      const some = missing
        .slice(0, 5)
        .map(({ id, fate, stream }) => `${id} (${stream.name}, ${fate})`)
      return missing.length === 0 || `${missing.length} are missing: ${some.join(', ')}`
    })
  }

  protected async startProducer(client: Client): Promise<void> {
    const names = this.topics.map(({ name }) => name)
    const isCommitted = (body: string) => this.#entryOf(body).fate !== 'unwanted'
    this.#send = await this.restarting(() => client.producer(names, isCommitted))
  }

  /** On a busy machine, a new JVM exceeds its own timeouts. An application then starts again. */
  protected async restarting<T>(start: () => Promise<T>): Promise<T> {
    const once = () => start().then((started) => ({ started }), String)
    return (await this.deployment.site.findings.insist(`start of ${this.name}`, once)).started
  }

  protected async send(stream: Stream, draft: Draft): Promise<void> {
    const { fate = 'prompt', resolution, bodyBytes = KIB, ...message } = draft
    const entry = this.ledger.open(stream, fate, performance.now())
    try {
      const body = `${entry.id} `.padEnd(bodyBytes, FILLER)
      await this.#send!({ tag: 'wanted', ...message, body }, resolution)
      entry.acknowledgedMs = performance.now()
    } catch (error) {
      entry.isRejected = true
      const [reason] = String(error).split('\n')
      this.deployment.site.findings.trace(`${this.name} cannot send to ${draft.topic}: ${reason}`)
    }
  }

  /** Sends as fast as 16 senders can. */
  protected async sendMany(count: number, stream: Stream, draft: Draft): Promise<void> {
    let leftCount = count
    const sender = async () => {
      while (leftCount-- > 0) await this.send(stream, draft)
    }
    await Promise.all(Array.from({ length: 16 }, sender))
  }

  protected readonly listener = (body: string): boolean => {
    const [entry, nowMs] = [this.#entryOf(body), performance.now()]
    const delayMs = Math.round(nowMs - entry.sentMs)
    if (hasDelay(entry) && entry.consumedMs.length === 0 && delayMs > TRACED_DELAY_MS) {
      const late = `${entry.id} (${entry.stream.name}) after ${delayMs} ms`
      this.deployment.site.findings.trace(`${this.name} gets ${late}`)
    }
    return this.ledger.deliver(entry, nowMs)
  }

  #entryOf(body: string): Entry {
    const entry = this.ledger.entries[Number.parseInt(body, 10)]
    if (entry === undefined) throw new Error(`${this.name} has never sent ${body.slice(0, 40)}`)
    return entry
  }
}
