import { performance } from '../../../engine/base/real-timers.ts'
import { Recent } from '../../../engine/base/recent.ts'
import type { Caller, PeerAddress } from '../operations.ts'
import { Client, type ClientParts } from './client.ts'
import { ClientMemory } from './client-memory.ts'
import type { TelemetryStream } from './telemetry-stream.ts'

/** The heap of a client, without its key and its renewals. */
const CLIENT_BYTES = 1536
/** A stream that comes later after a termination is that of a new client with the same id. */
const LATE_STREAM_MS = 10_000
/** Bound the memory for terminated clients. The ids of the official ones are much shorter. */
const TERMINATED_COUNT_MAX = 1024
const TERMINATED_KEY_CHARS_MAX = 512

/** Who has made a call. */
export interface Origin {
  readonly caller: Caller
  readonly address: PeerAddress
  readonly clientId: string
}

/** The clients by their user and id, so that no user can act for the client of another one. */
export class Clients {
  readonly #parts: ClientParts
  readonly #clients = new Map<string, Client>()
  /** When the last clients have terminated, by their keys. The oldest comes first. */
  readonly #terminated = new Recent<string, number>(TERMINATED_COUNT_MAX)
  readonly #memory: ClientMemory
  /** The calls of a read mostly have one client, and a `Map` compares their keys byte by byte. */
  #found: { readonly key: string; readonly client: Client | undefined } | undefined

  constructor(parts: ClientParts, memory = new ClientMemory()) {
    this.#memory = memory
    this.#parts = parts
  }

  find(origin: Origin): Client | undefined {
    const key = keyOf(origin)
    if (this.#found?.key !== key) this.#found = { key, client: this.#clients.get(key) }
    return this.#found.client
  }

  /** Finds or adds the client of a call that the broker has authorized. */
  admit(origin: Origin): Client {
    const client = this.find(origin) ?? this.#add(origin)
    client.noteCall(origin.caller)
    return client
  }

  /** Whether a push consumer may get further messages. */
  hasRoomFor(origin: Origin): boolean {
    const { leftBytes, usedBytes } = this.#memory
    return usedBytes <= leftBytes || (this.find(origin)?.renewals.heapBytes ?? 0) <= leftBytes
  }

  /** A client without messages is not kept for its return: streams could be opened without end. */
  detach(origin: Origin, stream: TelemetryStream): void {
    const client = this.find(origin)
    if (client === undefined) return
    client.detach(stream)
    const { renewals, streams, waits } = client
    if (streams.size + waits.size + renewals.count > 0) return
    client.end('left')
    this.#delete(keyOf(origin))
  }

  remove(origin: Origin): void {
    const key = keyOf(origin)
    if (key.length <= TERMINATED_KEY_CHARS_MAX) this.#terminated.set(key, performance.now())
    this.find(origin)?.end('left')
    this.#delete(key)
  }

  /**
   * Whether a new telemetry stream is the first after its client has terminated. Java's client
   * replaces a broken stream after 1 s, also while it closes, and then waits for the stream's end.
   */
  isLateStream(origin: Origin): boolean {
    const key = keyOf(origin)
    const terminatedMs = this.#terminated.peek(key)
    this.#terminated.delete(key)
    return terminatedMs !== undefined && performance.now() - terminatedMs < LATE_STREAM_MS
  }

  /** @param nowMs by `performance.now()` */
  everySecond(nowMs: number): void {
    for (const [key, client] of this.#clients) {
      if (client.isGone(nowMs)) {
        client.end('lost')
        this.#delete(key)
      } else {
        client.everySecond(nowMs)
      }
    }
  }

  #add(origin: Origin): Client {
    const key = keyOf(origin)
    const client = new Client(this.#parts, origin.caller, this.#memory)
    this.#clients.set(key, client)
    this.#found = undefined
    this.#memory.usedBytes += CLIENT_BYTES + key.length
    return client
  }

  #delete(key: string): void {
    this.#found = undefined
    this.#clients.get(key)?.unconfirmed.clear()
    if (this.#clients.delete(key)) this.#memory.usedBytes -= CLIENT_BYTES + key.length
  }
}

/** The calls of a read mostly have one client, and a `Map` hashes each new string again. */
let last = { name: '', clientId: '', key: '\n' }

export function keyOf({ caller: { name }, clientId }: Origin): string {
  // Headers contain no line breaks.
  if (name !== last.name || clientId !== last.clientId) {
    last = { name, clientId, key: `${name}\n${clientId}` }
  }
  return last.key
}
