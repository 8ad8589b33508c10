/** Finds the masters of other brokers by their names, and connects to them for a client. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance, timeoutSignal } from '../../../engine/base/real-timers.ts'
import type { Cluster, PeerAddress } from '../../grpc/operations.ts'
import { ClusterInfo } from '../../protocol/cluster-info.ts'
import { GetGrpcPortResponseHeader } from '../../protocol/grpc-port.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { Health } from '../../protocol/health.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { parseAddress } from '../../remoting/address.ts'
import { lookup } from '../../remoting/host-lookup.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { connectSecurely } from '../../remoting/tls/secure-socket.ts'
import { needsToConsume, needToSend } from '../base/permissions.ts'
import { checkGroup, checkTopic } from './failures.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { codeOf, type GrpcCaller } from './grpc-caller.ts'
import { getsTickets, type Ticket, type Tickets } from './tickets.ts'

/** For each server that is asked. Clients wait 3 s in all. */
const TIMEOUT_MS = 1000
/** Name servers are asked again after this time. */
const VALID_MS = 1000
/** Name servers may not have seen all shards of a command yet. */
const SHARD_NUMBER = /(-\d{1,2})+$/

/** What one name server has told. It is kept while that does not respond. */
interface Listing {
  /** By broker name. */
  readonly masters: Map<string, string | undefined>
  validUntilMs: number
  asking?: Promise<void> | undefined
}

/** All times are by `performance.now()`. */
export class GrpcCluster implements Cluster {
  readonly ownName: string
  readonly isLeading: () => boolean
  readonly #parts: GatewayParts
  readonly #tickets: Tickets
  readonly #log: LimitedLogger
  /** By the address of the name server. */
  readonly #listings = new Map<string, Listing>()
  /** When each broker of this broker's cluster was last listed. */
  readonly #listedMs = new Map<string, number>()
  #expected: { readonly names: Promise<string[] | undefined>; readonly atMs: number } | undefined

  constructor(parts: GatewayParts, tickets: Tickets) {
    this.ownName = parts.config.brokerName
    this.isLeading = parts.isLeading
    this.#parts = parts
    this.#tickets = tickets
    this.#log = new LimitedLogger(parts.logger)
  }

  authorize(caller: GrpcCaller, method: string, topics: readonly string[], group?: string): void {
    for (const topic of topics) checkTopic(topic)
    if (group !== undefined) checkGroup(group)
    const needs = group === undefined ? topics.map(needToSend) : needsToConsume(group, topics)
    caller.authorize(codeOf(method), needs)
  }

  async otherNames(): Promise<string[]> {
    await Promise.all(this.#parts.nameServers.addresses.map((one) => this.#refresh(one)))
    return [...this.#listedMs.keys()].filter((name) => name !== this.ownName || !this.isLeading())
  }

  masterOf(brokerName: string): string | Promise<string | undefined> {
    const nowMs = performance.now()
    return this.#listedMaster(brokerName, nowMs) ?? this.#askForMaster(brokerName, nowMs)
  }

  async isUnknown(brokerName: string): Promise<boolean> {
    const [stem, ownStem] = [brokerName, this.ownName].map((one) => one.replace(SHARD_NUMBER, ''))
    if (stem === ownStem || this.#listedMs.has(brokerName)) return false
    if ((await this.masterOf(brokerName)) !== undefined) return false
    const atMs = performance.now()
    if (this.#expected === undefined || atMs - this.#expected.atMs > VALID_MS) {
      this.#expected = { names: this.#askForExpected(), atMs }
    }
    return (await this.#expected.names)?.includes(brokerName) === false
  }

  async connect(master: string, name: string, client: PeerAddress): Promise<Socket | undefined> {
    const { tls } = this.#parts
    const ticket =
      (await this.#tickets.requestAsShard(master, name, client)) ??
      (getsTickets(this.#parts) ? await this.#tickets.request(master, client) : undefined)
    return connectWith(ticket ?? { port: await this.#portOf(master), preface: '' }, master, tls)
  }

  #listedMaster(brokerName: string, validMs: number): string | undefined {
    for (const { masters, validUntilMs } of this.#listings.values()) {
      const master = validUntilMs > validMs ? masters.get(brokerName) : undefined
      if (master !== undefined) return master
    }
    return undefined
  }

  /** The first name server that knows it decides: another may be frozen, or have just started. */
  async #askForMaster(brokerName: string, startMs: number): Promise<string | undefined> {
    const { addresses } = this.#parts.nameServers
    for (const address of this.#listings.keys()) {
      if (!addresses.includes(address)) this.#listings.delete(address)
    }
    const found = Promise.withResolvers<void>()
    const asked = addresses.map(async (address) => {
      await this.#refresh(address)
      if (this.#listedMaster(brokerName, startMs) !== undefined) found.resolve()
    })
    await Promise.race([found.promise, Promise.all(asked)])
    return this.#listedMaster(brokerName, startMs) ?? this.#listedMaster(brokerName, 0)
  }

  async #portOf(master: string): Promise<number> {
    const request = createRequest(RequestCode.GET_GRPC_PORT)
    const { code, extFields, remark } = await this.#parts.client.invoke(master, request, TIMEOUT_MS)
    if (code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) return 0
    if (code !== ResponseCode.SUCCESS) throw new Error(remark ?? `response code ${code}`)
    return decodeHeader(GetGrpcPortResponseHeader, extFields).port
  }

  /** Undefined unless all name servers tell them, which those of RocketMQ do not. */
  async #askForExpected(): Promise<string[] | undefined> {
    const asked = this.#parts.nameServers.addresses.map(async (address) => {
      return decodeBody(Health, await this.#demand(address, RequestCode.GET_HEALTH)).expected
    })
    try {
      return (await Promise.all(asked)).flat().map(({ brokerName }) => brokerName)
    } catch (error) {
      this.#log.warn('expected', `no list of expected brokers: ${describeError(error)}`)
      return undefined
    }
  }

  async #demand(address: string, requestCode: number): Promise<Buffer> {
    const request = createRequest(requestCode)
    const { code, body, remark } = await this.#parts.client.invoke(address, request, TIMEOUT_MS)
    if (code !== ResponseCode.SUCCESS) throw new Error(remark ?? `response code ${code}`)
    return body
  }

  #refresh(address: string): Promise<void> {
    const listing = this.#listings.getOrInsertComputed(address, () => ({
      masters: new Map(),
      validUntilMs: 0,
    }))
    listing.asking ??= this.#ask(address, listing).finally(() => (listing.asking = undefined))
    return listing.asking
  }

  async #ask(address: string, listing: Listing): Promise<void> {
    try {
      this.#adopt(listing, await this.#demand(address, RequestCode.GET_BROKER_CLUSTER_INFO))
    } catch (error) {
      this.#log.warn(address, `no list of brokers from ${address}: ${describeError(error)}`)
    }
  }

  #adopt(listing: Listing, body: Buffer): void {
    const { clusterName, grpcAbsentBrokerMs } = this.#parts.config
    const { brokerAddrTable } = decodeBody(ClusterInfo, body)
    const nowMs = performance.now()
    listing.validUntilMs = nowMs + VALID_MS
    listing.masters.clear()
    for (const [name, atMs] of this.#listedMs) {
      if (nowMs - atMs >= grpcAbsentBrokerMs) this.#listedMs.delete(name)
    }
    for (const [name, { brokerAddrs, cluster }] of brokerAddrTable) {
      listing.masters.set(name, brokerAddrs.get(MASTER_ID))
      if (cluster === clusterName) this.#listedMs.set(name, nowMs)
    }
  }
}

/** @returns undefined for a master without a gRPC port */
export async function connectWith(
  { port, preface }: Ticket,
  master: string,
  tls: GatewayParts['tls'],
): Promise<Socket | undefined> {
  if (port === 0) return undefined
  const address = { ...parseAddress(master), port }
  const options = tls.client?.()
  const socket =
    options === undefined
      ? connect({ ...address, lookup, noDelay: true })
      : connectSecurely(address, { ...options, ALPNProtocols: ['h2'] })
  // A socket that fails is closed, too.
  socket.on('error', () => undefined)
  try {
    const signal = timeoutSignal(TIMEOUT_MS)
    await once(socket, options === undefined ? 'connect' : 'secureConnect', { signal })
    // A link writes to the descriptor, and would pass a write in progress.
    if (preface !== '') await new Promise((resolve) => socket.write(preface, resolve))
    return socket
  } catch (error) {
    socket.destroy()
    throw error
  }
}
