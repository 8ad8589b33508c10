/**
 * A load balancer can bring a client's calls to any broker, while only one has its telemetry
 * stream: its home. The others need its heartbeats, or they would give its messages back. They
 * also need a way to ask a producer about its transactions.
 *
 *     heartbeat elsewhere   goes to all brokers, with the name of the one that lacks a stream
 *     heartbeat at home     goes to those that lack one, as far as the home knows of them
 *     termination           goes to all brokers
 *     broadcasting consumer its settings go to all brokers
 *     producer              its home opens a stream to each of those, and passes their checks on
 *
 * So the heartbeats of a client with a stream to each broker are not forwarded.
 */

import { isDeepStrictEqual } from 'node:util'
import { within } from '../../../engine/base/within.ts'
import type { ClientParts } from '../clients/client.ts'
import type { Clients, Origin } from '../clients/clients.ts'
import type { TelemetryStream } from '../clients/telemetry-stream.ts'
import { nameOf, type Resource, type Settings } from '../protocol/messages.ts'
import { resolved } from '../protocol/namespaces.ts'
import { Code, type Status } from '../protocol/status.ts'
import type { Call } from '../transport/call.ts'
import { LENGTH_AT, PREFIX_BYTES } from '../transport/message-prefix.ts'
import { noteOf } from './link.ts'
import {
  decodeResponse,
  encodeRequest,
  type ForwardedCall,
  type ForwardOptions,
  type Links,
  type ResponseSink,
  STREAM_BYTES,
} from './links.ts'

/** A broker that is down must not make these calls miss their deadline of 3 s. */
export const TIMEOUT_MS = 1500
/** Clients choose the names. */
const BROKER_COUNT_MAX = 256

type Parts = ClientParts & { readonly clients: Clients; readonly links: Links }
type CallContext = Origin & { readonly call: Call }
type OfMember = { readonly group: Resource | null }

interface Home {
  /** Of the telemetry stream. */
  readonly context: CallContext
  settings: Settings
  /** The topics of its forwarded transactions, which its settings need not have. */
  readonly topics: Set<string>
  /** The brokers that may lack a stream, each with the last one that was opened for it. */
  readonly brokers: Map<string, ForwardedCall | undefined>
}

interface Command {
  readonly recoverOrphanedTransactionCommand: { readonly message: { topic: Resource } } | null
}

export class SpreadClients {
  readonly #parts: Parts
  readonly #homes = new WeakMap<TelemetryStream, Home>()
  readonly #atEndpoint = new WeakMap<Call['connection'], Set<string>>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  noteSettings(stream: TelemetryStream, context: CallContext, settings: Settings): void {
    if (noteOf(context.call) !== undefined) return
    const known = this.#homes.get(stream)
    const home = known ?? { context, settings, topics: new Set<string>(), brokers: new Map() }
    this.#homes.set(stream, home)
    if (known === undefined) context.call.onClose(() => endStreams(home))
    // The next heartbeat opens them again.
    if (!isDeepStrictEqual(settings, home.settings)) endStreams(home)
    home.settings = settings
  }

  /** A route has named the client's endpoint for this broker. */
  noteAtEndpoint({ call }: CallContext, brokerName: string): void {
    if (brokerName === this.#parts.broker.cluster.ownName) return
    this.#atEndpoint.set(call.connection, (this.atEndpoint(call) ?? new Set()).add(brokerName))
  }

  /** The other brokers whose calls come on this connection; undefined if it never had any. */
  atEndpoint({ connection }: Call): Set<string> | undefined {
    return this.#atEndpoint.get(connection)
  }

  /** Another broker has stored a half message, and may have to ask the producer about it. */
  noteTransaction(context: CallContext, brokerName: string, topic: string): void {
    const home = this.#homeOf(context)
    if (home === undefined) return
    add(home, brokerName)
    if (!home.topics.has(topic)) endStreams(home)
    home.topics.add(topic)
  }

  /** The client uses another broker through this one. */
  noteBroker(context: CallContext, brokerName: string): void {
    const home = this.#homeOf(context)
    if (home !== undefined) add(home, brokerName)
  }

  /** @returns whether another broker has the client's stream, and has accepted the heartbeat */
  async passHeartbeat(context: CallContext, request: OfMember): Promise<boolean> {
    const { cluster } = this.#parts.broker
    const home = this.#homeOf(context)
    const sender = noteOf(context.call)
    if (home === undefined) {
      const options = { timeoutMs: TIMEOUT_MS, note: cluster.isLeading() ? cluster.ownName : '' }
      return (await this.askAll(context, request, options)).some(({ code }) => code === Code.OK)
    }
    if (sender === undefined) {
      if (!cluster.isLeading()) add(home, cluster.ownName)
      for (const name of this.atEndpoint(context.call) ?? []) add(home, name)
      const names = [...home.brokers.keys()]
      await Promise.all(names.map((name) => this.#passFromHome(home, name, context, request)))
    } else if (sender !== '') {
      add(home, sender)
      this.#openStream(home, sender)
    }
    return false
  }

  /** A slow broker still gets the request after the client has its response. */
  async notifyAll(context: CallContext, member: OfMember, request: object): Promise<void> {
    const names = await this.#otherMasters(context, member)
    const notices = names.map((name) => this.#parts.links.notify(name, context.call, request))
    await within(TIMEOUT_MS, Promise.all(notices))
  }

  /** Repeats a call that names no broker at all other masters. */
  async askAll(
    context: CallContext,
    request: OfMember,
    options?: ForwardOptions,
  ): Promise<Status[]> {
    const names = await this.#otherMasters(context, request)
    const asked = names.map((name) => this.#parts.links.ask(name, context.call, request, options))
    return (await Promise.all(asked)).flatMap((response) => response?.status ?? [])
  }

  /** Authorizes the call for them. There are none for a call that comes from one. */
  async #otherMasters({ call, caller }: CallContext, { group }: OfMember): Promise<string[]> {
    const { cluster } = this.#parts.broker
    const names = noteOf(call) === undefined ? await cluster.otherNames() : []
    if (names.length > 0)
      cluster.authorize(caller, call.method.name, [], nameOf(group) || undefined)
    return names
  }

  #homeOf(context: CallContext): Home | undefined {
    const stream = this.#parts.clients.find(context)?.streamOn(context.address)
    return stream && this.#homes.get(stream)
  }

  async #passFromHome(home: Home, name: string, { call }: CallContext, request: object) {
    const response = await this.#parts.links.ask(name, call, request, { timeoutMs: TIMEOUT_MS })
    const code = response?.status.code
    if (code === Code.UNRECOGNIZED_CLIENT_TYPE) this.#openStream(home, name)
    // The client has a stream of its own there.
    else if (code === Code.OK && home.brokers.get(name)?.isOpen !== true) remove(home, name)
  }

  #openStream(home: Home, name: string): void {
    const { brokers, context, settings } = home
    const { call } = context
    const isMissing = brokers.has(name) && brokers.get(name)?.isOpen !== true
    if (!isMissing || settings.subscription !== null || !call.isOpen) return
    const used = [...home.topics].map((topic) => ({ name: topic }))
    const publishing = { topics: [...(settings.publishing?.topics ?? []), ...used] }
    const request = encodeRequest(call, { settings: { ...settings, publishing } })
    const sink = eachResponse((command) => this.#passCheck(context, command))
    brokers.set(name, this.#parts.links.start(name, call, request, sink))
  }

  /** A check for which there is no room is repeated later. */
  #passCheck({ call, caller }: CallContext, command: Buffer): void {
    const { cluster, namespaces } = this.#parts.broker
    const check = (decodeResponse(call, command) as Command).recoverOrphanedTransactionCommand
    if (check === null || !call.connection.account.mayRead) return
    const topic = nameOf(resolved(namespaces, call.namespace, check.message.topic))
    cluster.authorize(caller, 'EndTransaction', [topic])
    call.writeFramed([command])
  }
}

function add({ brokers, context }: Home, name: string): void {
  if (brokers.has(name) || brokers.size >= BROKER_COUNT_MAX) return
  brokers.set(name, undefined)
  context.call.holdHeap(STREAM_BYTES + 2 * name.length)
}

function remove({ brokers, context }: Home, name: string): void {
  if (brokers.delete(name)) context.call.holdHeap(-STREAM_BYTES - 2 * name.length)
}

function endStreams({ brokers }: Home): void {
  for (const stream of brokers.values()) stream?.cancel()
}

/** @param onResponse gets each with its prefix */
function eachResponse(onResponse: (response: Buffer) => void): ResponseSink {
  let pieces: Buffer[] = []
  let missingBytes = PREFIX_BYTES
  const sizeOf = (bytes: Buffer): number =>
    PREFIX_BYTES + (bytes.length < PREFIX_BYTES ? 0 : bytes.readUInt32BE(LENGTH_AT))
  return {
    onData(bytes, start, end) {
      pieces.push(Buffer.from(bytes.subarray(start, end)))
      missingBytes -= end - start
      if (missingBytes > 0) return
      let rest = Buffer.concat(pieces)
      for (; rest.length >= sizeOf(rest); rest = rest.subarray(sizeOf(rest))) {
        onResponse(rest.subarray(0, sizeOf(rest)))
      }
      pieces = [Buffer.from(rest)]
      missingBytes = sizeOf(rest) - rest.length
    },
  }
}
