import { ClusterInfo } from '../../protocol/cluster-info.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  type BrokerData,
  GetRouteInfoRequestHeader,
  MASTER_ID,
  TopicRouteData,
} from '../../protocol/topic-route.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { ServerList } from '../../remoting/server-list.ts'
import { ClientError } from '../message/client-error.ts'
import { addNamespaceV2 } from '../message/namespace.ts'
import type { ClientLog } from './client-log.ts'
import { readAnswer, refusal, toClientError } from './remote-failure.ts'
import type { BrokerAddress } from './route-cache.ts'

/** Options of a {@link NameServerClient}. */
export interface NameServerClientOptions {
  readonly remoting: RemotingClient
  readonly addresses: readonly string[]
  readonly timeoutMs: number
  /** Namespace that each request names in its header, unless empty. */
  readonly namespaceV2: string
  readonly log: ClientLog
}

/**
 * Sends requests to one of several name servers, which all have the same routes. It stays with one
 * until that fails, and then takes the next.
 */
export class NameServerClient {
  readonly #options: NameServerClientOptions
  readonly #servers: ServerList
  /** The name server in use. The first is a random one, which spreads the clients. */
  #chosen = ''

  constructor(options: NameServerClientOptions) {
    this.#options = options
    this.#servers = new ServerList(
      () => options.addresses,
      (message) => options.log.warn('address server', message),
    )
  }

  /**
   * The route of `topic`; undefined when the name server has none.
   * @param isWatched whether Agena's name server tells of its next change
   * @throws {ClientError} `CLIENT_NAME_SERVER_UNREACHABLE`, `CLIENT_REQUEST_REFUSED`,
   *   `CLIENT_RESPONSE_INVALID`, `CLIENT_CLOSED`
   */
  async route(topic: string, isWatched = false): Promise<TopicRouteData | undefined> {
    const header = { topic, acceptStandardJsonOnly: true, watch: isWatched || undefined }
    const extFields = encodeHeaderFields(GetRouteInfoRequestHeader, header)
    const { address, response } = await this.ask(RequestCode.GET_ROUTEINFO_BY_TOPIC, extFields)
    if (response.code === ResponseCode.TOPIC_NOT_EXIST) return undefined
    const peer = nameOf(address)
    if (response.code !== ResponseCode.SUCCESS) throw refusal(response, peer)
    return readAnswer(peer, () => decodeBody(TopicRouteData, response.body))
  }

  /** Whether any broker is registered; true also when the name server refuses to answer. */
  async hasBrokers(): Promise<boolean> {
    const brokers = await this.#brokers()
    return brokers === undefined || brokers.length > 0
  }

  /** All masters by name; none when the name server refuses to answer. */
  async masters(): Promise<readonly BrokerAddress[]> {
    const brokers = (await this.#brokers()) ?? []
    const masters = brokers.flatMap(({ brokerAddrs, brokerName }) => {
      const address = brokerAddrs.get(MASTER_ID)
      return address === undefined ? [] : [{ brokerName, brokerId: MASTER_ID, address }]
    })
    return masters.sort((left, right) => (left.brokerName < right.brokerName ? -1 : 1))
  }

  async #brokers(): Promise<readonly BrokerData[] | undefined> {
    const code = RequestCode.GET_BROKER_CLUSTER_INFO
    const { address, response } = await this.ask(code, new Map())
    if (response.code !== ResponseCode.SUCCESS) return undefined
    const info = readAnswer(nameOf(address), () => decodeBody(ClusterInfo, response.body))
    return [...info.brokerAddrTable.values()]
  }

  /**
   * Asks a name server, the next one when it does not answer.
   * @throws {ClientError} `CLIENT_NAME_SERVER_UNREACHABLE`, `CLIENT_CLOSED`
   */
  async ask(
    code: number,
    extFields: Map<string, string>,
  ): Promise<{ readonly address: string; readonly response: RemotingCommand }> {
    const { log, namespaceV2, remoting, timeoutMs } = this.#options
    const tried: string[] = []
    let lastError: unknown
    for await (const address of this.#candidates()) {
      const request = createRequest(code, { extFields })
      addNamespaceV2(request, namespaceV2)
      try {
        const response = await remoting.invoke(address, request, timeoutMs)
        this.#chosen = address
        log.back(nameOf(address))
        return { address, response }
      } catch (error) {
        if (!(error instanceof RemotingError)) throw error
        if (error.code === 'REMOTING_CLOSED') throw toClientError(error, address)
        log.away(nameOf(address), error)
        lastError = error
        tried.push(address)
        this.#leave(address)
      }
    }
    throw this.#unreachable(tried, lastError)
  }

  /**
   * All name servers, also those behind a DNS name or an address server.
   * @throws {ClientError} `CLIENT_NAME_SERVER_UNREACHABLE` if there is none
   */
  async all(): Promise<readonly string[]> {
    const addresses = await this.#servers.refresh()
    if (addresses.length === 0) throw this.#unreachable([], undefined)
    return addresses
  }

  /** The known servers from the chosen one on, then those that a new lookup adds. */
  async *#candidates(): AsyncGenerator<string> {
    const known = await this.#servers.resolve()
    if (!known.includes(this.#chosen)) {
      this.#chosen = known[Math.floor(Math.random() * known.length)] ?? ''
    }
    const first = known.indexOf(this.#chosen)
    yield* [...known.slice(first), ...known.slice(0, first)]
    yield* (await this.#servers.refresh()).filter((address) => !known.includes(address))
  }

  /** Several calls may fail at once: only the first takes the next name server. */
  #leave(failed: string): void {
    if (this.#chosen !== failed) return
    const { addresses } = this.#servers
    this.#chosen = addresses[(addresses.indexOf(failed) + 1) % addresses.length] ?? ''
  }

  #unreachable(tried: readonly string[], cause: unknown): ClientError {
    const message = `no name server responded: ${[...tried, ...this.#servers.failures].join(', ')}`
    return new ClientError('CLIENT_NAME_SERVER_UNREACHABLE', message, { cause })
  }
}

function nameOf(address: string): string {
  return `name server ${address}`
}
