import type { RequestCode } from '../../protocol/request-code.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { ClientInstance } from '../instance/client-instance.ts'
import {
  CLIENT_DEFAULTS,
  type ClientOptions,
  parseClientOptions,
} from '../instance/client-options.ts'
import { ClientError } from '../message/client-error.ts'
import { AccessAdmin } from './access.ts'
import { AdminCalls, type BrokerTarget, type RequestContent } from './admin-calls.ts'
import { BrokerAdmin } from './brokers.ts'
import { type ClusterBroker, isMaster } from './cluster-brokers.ts'
import { ControllerAdmin } from './controllers.ts'
import { GroupAdmin } from './groups.ts'
import { MessageAdmin } from './messages.ts'
import { NameServerAdmin } from './name-servers.ts'
import { OffsetAdmin } from './offsets.ts'
import { ProducerAdmin } from './producers.ts'
import { RateLimitAdmin } from './rate-limits.ts'
import { TopicAdmin } from './topics.ts'

/** Response of a broker to `ask`. */
export type BrokerResponse = RemotingCommand

/**
 * Administers a cluster of Agena's or Apache RocketMQ's brokers.
 */
export class AdminClient implements AsyncDisposable {
  /** Clusters and brokers: addresses, state, settings. */
  readonly brokers: BrokerAdmin
  /** Topics: names, routes, settings, offsets. */
  readonly topics: TopicAdmin
  /** Consumer groups: settings, progress, members. */
  readonly groups: GroupAdmin
  /** Offsets of queues, and of groups in them. */
  readonly offsets: OffsetAdmin
  /** Connected producers. */
  readonly producers: ProducerAdmin
  /** Messages by id, by key and by offset. */
  readonly messages: MessageAdmin
  /** Settings and tables of the name servers. */
  readonly nameServers: NameServerAdmin
  /** Users and their permissions. */
  readonly access: AccessAdmin
  /** Rate limits of topics, groups and users. */
  readonly rateLimits: RateLimitAdmin
  /** Controllers, which elect masters. */
  readonly controllers: ControllerAdmin
  readonly #instance: ClientInstance
  readonly #calls: AdminCalls

  /** @throws {ClientError} `CLIENT_OPTION_INVALID` */
  constructor(options: ClientOptions) {
    const config = parseClientOptions(options, CLIENT_DEFAULTS)
    this.#instance = new ClientInstance(config, { producerGroups: [], acceptsStaticTopics: true })
    this.#calls = new AdminCalls(this.#instance)
    this.brokers = new BrokerAdmin(this.#calls)
    this.topics = new TopicAdmin(this.#calls)
    this.groups = new GroupAdmin(this.#calls)
    this.producers = new ProducerAdmin(this.#calls)
    this.nameServers = new NameServerAdmin(this.#calls)
    this.access = new AccessAdmin(this.#calls)
    this.rateLimits = new RateLimitAdmin(this.#calls)
    this.controllers = new ControllerAdmin(this.#calls)
    this.messages = new MessageAdmin(this.#instance, this.#calls)
    this.offsets = new OffsetAdmin(this.#instance, this.#calls)
  }

  /**
   * All masters by name.
   * @throws {ClientError} `CLIENT_BROKER_NOT_FOUND` when there is none, and as any request
   */
  async masters(): Promise<readonly ClusterBroker[]> {
    const masters = (await this.brokers.list()).filter(isMaster)
    if (masters.length > 0) {
      return masters.toSorted((left, right) => (left.brokerName < right.brokerName ? -1 : 1))
    }
    throw new ClientError('CLIENT_BROKER_NOT_FOUND', 'the name server knows no broker')
  }

  /**
   * Sends any request to one broker.
   * @throws {ClientError} `CLIENT_REQUEST_REFUSED`, and as any request
   */
  ask(
    broker: BrokerTarget,
    code: RequestCode,
    content: RequestContent = {},
  ): Promise<BrokerResponse> {
    return this.#calls.broker(broker, code, content)
  }

  /** Ends the connections. */
  close(): Promise<void> {
    return this.#instance.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
