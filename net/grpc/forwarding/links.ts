/**
 * Repeats a client's calls at other brokers, in the order of their arrival. Clients of one host
 * share a link to each master, as they would behind a proxy.
 *
 *     call ─▶ waits for the master's address ─▶ waits for its link ─▶ stream on that link
 *
 * Most calls wait for neither: their request is copied from the input to the link's output, and
 * they need no promise and no timer of their own.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LinkedList, type Link as Place, unlink } from '../../../engine/base/linked-list.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { KIB } from '../../../engine/base/units.ts'
import type { Stream } from '../http2/stream.ts'
import type { Cluster } from '../operations.ts'
import { loadService } from '../protocol/definitions.ts'
import { Code, type Status, StatusError } from '../protocol/status.ts'
import { type Call, GrpcStatus } from '../transport/call.ts'
import { PREFIX_BYTES } from '../transport/message-prefix.ts'
import { Link, type LinkHost, type LinkRequest } from './link.ts'

/** Longer than the wait of a receive. */
const TIMEOUT_MS_MAX = 70_000
/** The client learns of a failure this much before its deadline, unless that is very near. */
const DEADLINE_MARGIN_MS = 100
/** The least time between two searches for late calls. */
const EXPIRY_MS = 20
/** An estimate of the objects of a call to another broker. */
export const STREAM_BYTES = KIB
const REASON_CHARS_MAX = 1024
/** Notices outlast their calls, so the budget of a connection does not bound them. */
const NOTICE_COUNT_MAX = 4096
const NOTICE_MS = 30_000
export const NO_GRPC = 'it serves no gRPC'
const NO_MASTER = 'the name servers know no master of that name now'
const CANCELLED = 'the call is cancelled'
const NOTHING = new Uint8Array(0)

export interface ForwardOptions {
  /** Without one, the stream of requests stays open. */
  readonly timeoutMs?: number
  readonly note?: string
}

export interface ResponseSink {
  /** A part of the responses with their prefixes, valid until it returns. It may throw. */
  onData?(bytes: Buffer, start: number, end: number): void
  /** @param why of a failure, after which the call may still have had its effect */
  onEnd?(why: string | undefined): void
}

/** Gets the bytes of all responses, or the reason of a failure. */
type OnOutcome = (outcome: Buffer[] | string) => void

/** By the client's host: the link for new calls, or the calls that wait for it. */
type LinksByHost = Map<string, Link | Set<ForwardedCall>>

export class Links {
  readonly #cluster: Pick<Cluster, 'connect' | 'masterOf'>
  readonly #host: LinkHost
  /** By the name of the broker whose master they wait for. */
  readonly #lookups = new Map<string, Set<ForwardedCall>>()
  /** By the master's address. */
  readonly #current = new Map<string, LinksByHost>()
  /** Also those that only finish their calls. */
  readonly #links = new Set<Link>()
  readonly #calls = new LinkedList<ForwardedCall>()
  #timer: NodeJS.Timeout | undefined
  /** When the timer is due, by `performance.now()`. */
  #timerMs = Number.POSITIVE_INFINITY
  #noticeCount = 0

  constructor(cluster: Pick<Cluster, 'connect' | 'masterOf'>, host: LinkHost) {
    this.#cluster = cluster
    this.#host = host
  }

  /**
   * Starts the same method at a master, and logs a failure. The sink may end before this returns.
   * @param message without its prefix; it is copied
   */
  start(
    brokerName: string,
    call: Call,
    message: Uint8Array,
    sink: ResponseSink,
    options: ForwardOptions = {},
  ): ForwardedCall {
    const forwarded = new ForwardedCall(this, brokerName, call, message, sink, options)
    forwarded.place = this.#calls.add(forwarded)
    this.#expireAt(forwarded.untilMs)
    const master = this.#lookups.get(brokerName) ?? this.#cluster.masterOf(brokerName)
    if (typeof master === 'string') this.#sendTo(master, forwarded)
    else if (master instanceof Set) forwarded.waitIn(master)
    else void this.#lookUp(master, forwarded)
    return forwarded
  }

  /** Like {@link start}, within the deadline and the memory of the client's call. */
  exchange(
    brokerName: string,
    call: Call,
    message: Uint8Array,
    onOutcome: OnOutcome,
    { timeoutMs = TIMEOUT_MS_MAX, note = '' }: ForwardOptions = {},
  ): ForwardedCall {
    const { leftMs } = call
    const marginMs = Math.min(DEADLINE_MARGIN_MS, Math.floor(leftMs / 2))
    const limitMs = Math.max(1, Math.min(timeoutMs, leftMs - marginMs))
    const sink = new Responses(call, onOutcome)
    const forwarded = this.start(brokerName, call, message, sink, { timeoutMs: limitMs, note })
    call.holdHeap(STREAM_BYTES)
    call.onClose(() => forwarded.cancel())
    return forwarded
  }

  /**
   * Like {@link exchange}, for one decoded response. A failure becomes its status.
   * @returns undefined from a broker that serves no gRPC
   */
  async ask<More extends object>(
    brokerName: string,
    call: Call,
    request: object,
    options?: ForwardOptions,
  ): Promise<({ readonly status: Status } & Partial<More>) | undefined> {
    type Response = { readonly status: Status } & Partial<More>
    const outcome = await new Promise<Buffer[] | string>((resolve) => {
      this.exchange(brokerName, call, encodeRequest(call, request), resolve, options)
    })
    if (outcome === NO_GRPC) return undefined
    if (typeof outcome !== 'string') return decodeResponse(call, Buffer.concat(outcome)) as Response
    return { status: notForwarded(brokerName, outcome).status } as Response
  }

  /** Repeats a call whose response does not matter, and goes on after its end. */
  async notify(brokerName: string, call: Call, request: object): Promise<void> {
    if (this.#noticeCount >= NOTICE_COUNT_MAX) {
      this.#warn(brokerName, 'too many calls are in progress')
      return
    }
    const message = encodeRequest(call, request)
    this.#noticeCount += 1
    await new Promise((onEnd) => {
      this.start(brokerName, call, message, { onEnd }, { timeoutMs: NOTICE_MS })
    })
    this.#noticeCount -= 1
  }

  onCallEnded(forwarded: ForwardedCall, why: string | undefined): void {
    unlink(forwarded.place)
    if (why === undefined || why === CANCELLED || why === NO_GRPC) return
    this.#warn(forwarded.brokerName, why)
  }

  everySecond(): void {
    for (const link of this.#links) link.everySecond()
    for (const [master, { size }] of this.#current) if (size === 0) this.#current.delete(master)
  }

  /** Further calls get new links. */
  renew(): void {
    this.#current.clear()
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#current.clear()
    for (const forwarded of this.#calls) forwarded.cancel()
    for (const link of this.#links) link.close()
  }

  async #lookUp(lookup: Promise<string | undefined>, first: ForwardedCall): Promise<void> {
    const waiting = first.waitIn(new Set())
    this.#lookups.set(first.brokerName, waiting)
    const master = await lookup
    this.#lookups.delete(first.brokerName)
    for (const forwarded of waiting) {
      if (master === undefined) forwarded.onAborted(NO_MASTER)
      else this.#sendTo(master, forwarded)
    }
  }

  #sendTo(master: string, forwarded: ForwardedCall): void {
    const link = this.#current.get(master)?.get(forwarded.call.peer.remoteHost)
    if (link instanceof Set) forwarded.waitIn(link)
    else if (link?.takesRequests === true) forwarded.sendOn(link)
    else void this.#connect(master, forwarded)
  }

  async #connect(master: string, first: ForwardedCall): Promise<void> {
    const { peer } = first.call
    const { remoteHost } = peer
    const waiting = first.waitIn(new Set())
    const byHost: LinksByHost = this.#current.get(master) ?? new Map()
    this.#current.set(master, byHost.set(remoteHost, waiting))
    try {
      const socket = await this.#cluster.connect(master, first.brokerName, peer)
      if (socket === undefined) throw new Error(NO_GRPC)
      const link = new Link(socket, remoteHost, this.#host)
      this.#links.add(link)
      byHost.set(remoteHost, link)
      socket.once('close', () => {
        this.#links.delete(link)
        if (byHost.get(remoteHost) === link) byHost.delete(remoteHost)
      })
      // All links were renewed or closed meanwhile.
      if (this.#current.get(master) !== byHost) link.close()
      for (const forwarded of waiting) this.#sendTo(master, forwarded)
    } catch (error) {
      byHost.delete(remoteHost)
      for (const forwarded of waiting) forwarded.onAborted(describeError(error))
    }
  }

  /** One timer serves all calls. It is not cleared when they end in time. */
  #expireAt(untilMs: number): void {
    if (untilMs + EXPIRY_MS >= this.#timerMs) return
    const nowMs = performance.now()
    clearTimeout(this.#timer)
    this.#timerMs = Math.max(untilMs, nowMs + EXPIRY_MS)
    this.#timer = setTimeout(() => this.#expire(), Math.ceil(this.#timerMs - nowMs)).unref()
  }

  #expire(): void {
    const nowMs = performance.now()
    let nextMs = Number.POSITIVE_INFINITY
    this.#timerMs = nextMs
    for (const forwarded of this.#calls) {
      if (forwarded.untilMs > nowMs) nextMs = Math.min(nextMs, forwarded.untilMs)
      else forwarded.onAborted(`no response in ${forwarded.timeoutMs} ms`)
    }
    this.#expireAt(nextMs)
  }

  #warn(brokerName: string, why: string): void {
    this.#host.log.warn('forward', notForwarded(brokerName, why).message)
  }
}

/** A call to another broker. It ends once, and then holds nothing in a queue or on a link. */
export class ForwardedCall implements LinkRequest {
  readonly brokerName: string
  readonly call: Call
  readonly note: string
  readonly timeoutMs: number
  /** By `performance.now()`. */
  readonly untilMs: number
  /** Among all open calls. */
  place: Place<ForwardedCall> | undefined
  readonly #links: Links
  /** Borrowed, unless the call has waited. */
  #message: Uint8Array
  #sink: ResponseSink | undefined
  #queue: Set<ForwardedCall> | undefined
  #link: Link | undefined
  #stream: Stream | undefined

  constructor(
    links: Links,
    brokerName: string,
    call: Call,
    message: Uint8Array,
    sink: ResponseSink,
    { note = '', timeoutMs = Number.POSITIVE_INFINITY }: ForwardOptions,
  ) {
    this.brokerName = brokerName
    this.call = call
    this.note = note
    this.timeoutMs = timeoutMs
    this.untilMs = performance.now() + timeoutMs
    this.#links = links
    this.#message = message
    this.#sink = sink
  }

  get isOpen(): boolean {
    return this.#sink !== undefined
  }

  waitIn(queue: Set<ForwardedCall>): Set<ForwardedCall> {
    if (this.#queue === undefined) this.#message = Buffer.from(this.#message)
    else this.#queue.delete(this)
    this.#queue = queue
    return queue.add(this)
  }

  sendOn(link: Link): void {
    const hasWaited = this.#queue?.delete(this) === true
    const leftMs = hasWaited ? Math.floor(this.untilMs - performance.now()) : this.timeoutMs
    try {
      this.#stream = link.send(this, this.#message, Math.max(1, leftMs))
      this.#link = link
      this.#message = NOTHING
    } catch (error) {
      this.#end(describeError(error))
    }
  }

  cancel(): void {
    this.#end(CANCELLED)
  }

  onData(bytes: Buffer, start: number, end: number): void {
    try {
      this.#sink?.onData?.(bytes, start, end)
    } catch (error) {
      this.#end(describeError(error))
    }
  }

  onEnd(trailers: readonly unknown[]): void {
    const details = trailers[1]
    if (trailers[0] === GrpcStatus.OK) this.#end(undefined)
    else this.#end(typeof details === 'string' ? details : 'the response has no status')
  }

  onAborted(why: string): void {
    this.#end(why)
  }

  #end(why: string | undefined): void {
    const sink = this.#sink
    if (sink === undefined) return
    this.#sink = undefined
    this.#message = NOTHING
    this.#queue?.delete(this)
    this.#link?.http2.cancel(this.#stream!)
    this.#links.onCallEnded(this, why)
    sink.onEnd?.(why)
  }
}

/** Collects them, so that the client gets either all or a status. Meanwhile, they count as its. */
class Responses implements ResponseSink {
  readonly #call: Call
  readonly #onOutcome: OnOutcome
  readonly #pieces: Buffer[] = []
  #heldBytes = 0

  constructor(call: Call, onOutcome: OnOutcome) {
    this.#call = call
    this.#onOutcome = onOutcome
  }

  onData(bytes: Buffer, start: number, end: number): void {
    const piece = Buffer.allocUnsafe(end - start)
    this.#heldBytes += bytes.copy(piece, 0, start, end)
    this.#pieces.push(piece)
    this.#call.hold(piece.length)
    // The reset must precede the confirmation of their arrival, so that messages return at once.
    if (!this.#call.isOpen) throw new Error(CANCELLED)
  }

  onEnd(why: string | undefined): void {
    this.#call.hold(-this.#heldBytes)
    this.#onOutcome(why ?? this.#pieces)
  }
}

export function notForwarded(brokerName: string, why: string): StatusError {
  const message = `cannot forward the call to ${brokerName}: ${why}`
  return new StatusError(Code.HA_NOT_AVAILABLE, message.slice(0, REASON_CHARS_MAX))
}

export function encodeRequest({ method }: Call, request: object): Uint8Array {
  return loadService().methods[method.name]!.resolvedRequestType!.encode(request).finish()
}

/** @param bytes one response with its prefix */
export function decodeResponse({ method }: Call, bytes: Buffer): object {
  const type = loadService().methods[method.name]!.resolvedResponseType!
  return type.decode(bytes.subarray(PREFIX_BYTES))
}
