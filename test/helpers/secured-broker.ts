/** A broker with access control, and users that send raw requests to it. */
import type { ConnectionOptions } from 'node:tls'
import type { BrokerOptions } from '../../net/broker/options/broker-config.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { type Credentials, signRequest } from '../../net/protocol/request-signature.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import { createResponse } from '../../net/remoting/remoting-command.ts'
import { type Fields, REQUEST_TIMEOUT_MS, requestOf } from './request-of.ts'
import { pullFields, RunningStandalone, sendFields } from './running-standalone.ts'

export const ROOT: Credentials = { accessKey: 'root', secretKey: 'root-password' }

/** One connection of a user. */
export class SignedClient implements AsyncDisposable {
  readonly credentials: Credentials | undefined
  /** Requests from the broker, oldest first. */
  readonly pushes: RemotingCommand[] = []
  readonly #address: string
  readonly #client: RemotingClient

  /** @param credentials undefined to sign nothing */
  constructor(address: string, credentials: Credentials | undefined, tls?: ConnectionOptions) {
    this.#address = address
    this.credentials = credentials
    const accept = (request: RemotingCommand) => {
      this.pushes.push(request)
      return createResponse(request, 0)
    }
    this.#client = new RemotingClient({ tls: tls && (() => tls) }, { route: () => accept })
  }

  invoke(request: RemotingCommand): Promise<RemotingCommand> {
    if (this.credentials !== undefined) signRequest(request, this.credentials)
    return this.#client.invoke(this.#address, request, REQUEST_TIMEOUT_MS)
  }

  /** @param body text as it is, or an object as JSON */
  ask(code: number, fields: Fields = {}, body: string | object = ''): Promise<RemotingCommand> {
    const text = typeof body === 'string' ? body : JSON.stringify(body)
    return this.invoke(requestOf(code, fields, Buffer.from(text)))
  }

  /** Like {@link ask}, for a request that has to succeed. */
  async demand(code: number, fields: Fields, body?: string | object): Promise<RemotingCommand> {
    const response = await this.ask(code, fields, body)
    if (response.code !== 0) throw new Error(`${response.code}: ${response.remark}`)
    return response
  }

  send(topic: string, body: string, more?: Fields): Promise<RemotingCommand> {
    return this.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic, more), body)
  }

  pull(topic: string, more?: Fields): Promise<RemotingCommand> {
    return this.ask(RequestCode.PULL_MESSAGE, pullFields(topic, more))
  }

  async createTopic(topic: string): Promise<void> {
    const queues = { readQueueNums: 1, writeQueueNums: 1, perm: 6 }
    const rest = { defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG', order: false }
    await this.demand(RequestCode.UPDATE_AND_CREATE_TOPIC, { topic, ...queues, ...rest })
  }

  /** Creates a user whose password is `NAME-password`. */
  async createUser(username: string, userType = 'Normal'): Promise<Credentials> {
    const password = `${username}-password`
    await this.demand(RequestCode.AUTH_CREATE_USER, { username }, { password, userType })
    return { accessKey: username, secretKey: password }
  }

  /** @param policies such as `Allow Pub,Sub Topic:Orders`, which source addresses may follow */
  async grant(username: string, ...policies: readonly string[]): Promise<void> {
    const entries = policies.map((policy) => {
      const [decision, actions = '', resource, ...sourceIps] = policy.split(' ')
      return { resource, actions: actions.split(','), sourceIps, decision }
    })
    const subject = `User:${username}`
    await this.demand(RequestCode.AUTH_CREATE_ACL, { subject }, { policies: [{ entries }] })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#client.destroy(new Error('the test is over'))
  }
}

export class SecuredBroker implements AsyncDisposable {
  readonly running: RunningStandalone
  readonly log: readonly string[]
  readonly root: SignedClient
  readonly #clients: SignedClient[] = []

  static async start(options: BrokerOptions = {}): Promise<SecuredBroker> {
    const log: string[] = []
    const note = (line: string) => void log.push(line)
    const logger = { info: note, warn: note, error: note }
    const all = { accessControl: 'enforce', initAuthenticationUser: ROOT, ...options } as const
    return new SecuredBroker(await RunningStandalone.start(all, { logger }), log)
  }

  private constructor(running: RunningStandalone, log: readonly string[]) {
    this.running = running
    this.log = log
    this.root = this.connect(ROOT)
  }

  connect(credentials?: Credentials): SignedClient {
    const client = new SignedClient(this.running.server.brokerAddress, credentials)
    this.#clients.push(client)
    return client
  }

  /** Creates a Normal user, and connects as it. @param policies see {@link SignedClient.grant} */
  async user(name: string, ...policies: readonly string[]): Promise<SignedClient> {
    const credentials = await this.root.createUser(name)
    if (policies.length > 0) await this.root.grant(name, ...policies)
    return this.connect(credentials)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) await client[Symbol.asyncDispose]()
    await this.running[Symbol.asyncDispose]()
  }
}
