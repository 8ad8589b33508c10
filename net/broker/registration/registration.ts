import { Lifecycle } from '../../../engine/base/lifecycle.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import type { ServerList } from '../../remoting/server-list.ts'
import { type Periodic, startPeriodic } from '../base/periodic.ts'
import { startHeartbeats } from './heartbeats.ts'
import type { NameServerLinkParts } from './name-server-link.ts'
import { NameServerLink } from './name-server-link.ts'
import type { MasterAddresses, RegistrationSource } from './registration-requests.ts'
import { RegistrationRequests } from './registration-requests.ts'

/** Longest wait for the name servers at the start, in milliseconds. */
const START_WAIT_MS = 3_000
/** Longest wait for them after a change, in milliseconds. */
const SETTLE_WAIT_MS = 3_000
/** Longest wait for them when the broker closes, in milliseconds. */
const CLOSE_WAIT_MS = 2_000
/** Interval at which the links follow the list of name servers, in milliseconds. */
const FOLLOW_MS = 1_000

export interface RegistrationParts extends RegistrationSource {
  readonly client: RemotingClient
  readonly nameServers: ServerList
  readonly logger: Logger
  /** Called with the addresses of the master, if a name server knows one. @default ignored */
  readonly onMaster?: (addresses: MasterAddresses) => void
  /** Called when a broker was forgotten. The name server waits for it. @default ignored */
  readonly onForgotten?: () => Promise<void>
}

/**
 * Keeps the broker registered with every name server: at the start, in intervals, after changes of
 * topics and after a lost connection. A name server that is down or slow does not delay the others.
 */
export class Registration extends Lifecycle {
  readonly #parts: NameServerLinkParts
  readonly #onForgotten: RegistrationParts['onForgotten']
  readonly #links = new Map<string, NameServerLink>()
  readonly #nameServers: ServerList
  /** The entry of `namesrvAddr` that each link comes from. */
  #sources: ReadonlyMap<string, string> = new Map()
  readonly #following: Periodic
  readonly #heartbeats: Periodic | undefined
  #isChangePending = false
  /** Topics that were added or changed in this tick; undefined when anything else has changed. */
  #changedTopics: Set<string> | undefined = new Set()
  /**
   * Resolves when the name servers know of the last change, or when telling them failed or was
   * postponed.
   */
  #told: Promise<void> = Promise.resolve()

  /** Resolves after the first attempt with every name server, or after three seconds. */
  static async start(parts: RegistrationParts): Promise<Registration> {
    const registration = new Registration(parts)
    registration.markOpen()
    parts.topics.onChange((name) => {
      const isDeleted = parts.topics.find(name) === undefined
      registration.changed(isDeleted ? undefined : name)
    })
    await within(START_WAIT_MS, registration.#registerAll())
    return registration
  }

  private constructor(parts: RegistrationParts) {
    super()
    this.#parts = { ...parts, requests: new RegistrationRequests(parts) }
    this.#nameServers = parts.nameServers
    this.#onForgotten = parts.onForgotten
    const follow = () => this.#follow()
    this.#following = startPeriodic('looking up name servers', FOLLOW_MS, follow, parts.logger)
    if (parts.config.enableSlaveActingMaster) this.#heartbeats = startHeartbeats(parts)
  }

  /** Why each name server does not know this broker, empty for those that do. */
  get failures(): readonly string[] {
    const ofLinks = [...this.#links.values()].map(({ failure }) => failure)
    return [...ofLinks, ...this.#nameServers.failures]
  }

  /** Handles the requests that name servers send over the broker's own connections. */
  route(code: number): RequestHandler | undefined {
    if (code !== RequestCode.FORGET_MISSING_BROKERS) return undefined
    return async (request) => {
      this.#parts.requests.keepSeen(request)
      await this.#onForgotten?.()
      return createResponse(request, ResponseCode.SUCCESS)
    }
  }

  /**
   * Tells the name servers at the end of the event-loop tick what has changed.
   * @param topic the only one that was added or changed. @default anything may differ, and the
   *   broker registers again
   */
  changed(topic?: string): void {
    if (topic === undefined) this.#changedTopics = undefined
    else this.#changedTopics?.add(topic)
    if (this.#isChangePending) return
    this.#isChangePending = true
    this.#told = this.#tellAtTurnEnd()
  }

  /**
   * Resolves when the name servers know of all changes so far, or after three seconds. So a client
   * that makes a topic finds its route afterwards, as with Java's broker.
   */
  settled(): Promise<void> {
    return within(SETTLE_WAIT_MS, this.#told)
  }

  async #tellAtTurnEnd(): Promise<void> {
    await nextTurn()
    this.#isChangePending = false
    const topics = this.#changedTopics
    this.#changedTopics = new Set()
    if (this.status !== 'open') return
    // Name servers take single topics for the master's. A slave registers as one.
    const isMaster = this.#parts.config.brokerId === MASTER_ID
    if (topics === undefined || !isMaster) return this.#registerAll()
    await Promise.all([...this.#links.values()].map((link) => link.registerTopics([...topics])))
  }

  protected override async drain(): Promise<void> {
    void this.#following.stop()
    void this.#heartbeats?.stop()
    await Promise.all([...this.#links.values()].map((link) => link.close(CLOSE_WAIT_MS)))
  }

  protected override async abort(): Promise<void> {
    void this.#following.stop()
    void this.#heartbeats?.stop()
    for (const link of this.#links.values()) link.abort()
  }

  async #registerAll(): Promise<void> {
    await this.#nameServers.resolve()
    this.#updateLinks()
    await Promise.all([...this.#links.values()].map((link) => link.register()))
  }

  /** Registers with name servers that have appeared behind a DNS name or an address server. */
  async #follow(): Promise<void> {
    const hasFailure = this.failures.some((failure) => failure !== '')
    await (hasFailure ? this.#nameServers.refresh() : this.#nameServers.resolve())
    for (const link of this.#updateLinks()) void link.register()
  }

  /** @returns the new links */
  #updateLinks(): readonly NameServerLink[] {
    if (this.status !== 'open') return []
    const { sources } = this.#nameServers
    for (const [address, link] of this.#links) {
      if (sources.has(address)) continue
      this.#links.delete(address)
      // A server that a lookup no longer lists may still be one of the others under another name,
      // or still have clients. Its registration expires.
      const isConfigured = this.#parts.config.namesrvAddresses.includes(this.#sources.get(address)!)
      if (isConfigured) link.abort()
      else void link.close(CLOSE_WAIT_MS)
    }
    this.#sources = sources
    const added = [...sources.keys()].filter((address) => !this.#links.has(address))
    return added.map((address) => {
      const link = new NameServerLink(address, this.#parts)
      this.#links.set(address, link)
      return link
    })
  }
}
