/**
 * The lite topics of each client, in `agena/lite-subscriptions.json`. The next master starts with
 * them, because Apache's clients repeat theirs only every 30 s, and not at every address. What the
 * table lacks returns with that repetition.
 *
 * An entry has a few of a client's names, so that replicas get little for a change of one.
 */
import { join } from 'node:path'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { int64, object } from '../../protocol/json-shape.ts'
import { objectFormat, SavedMap } from '../base/saved-map.ts'
import type { ReplicatedTable } from '../base/table.ts'
import { NameSet } from './evictions.ts'

const ENTRY_NAMES_MAX = 32
/** The JSON of an entry, beside its client's key and its names. */
const ENTRY_BYTES = 48
/** Saves and new replicas take the whole table at once, on the thread that serves clients. */
export const SAVED_BYTES_MAX = 8 * MIB
/** A larger table is written only with all others. */
const SMALL_BYTES_MAX = 256 * KIB

interface Entry {
  readonly names: Set<string>
  /** The client's last request, in ms since 1970. Its latest entry counts. */
  seenAtMs: number
}

const Entry = object<Entry>({ names: NameSet, seenAtMs: int64 })

/** By the number of the entry among its client's, a space, and `clientKeyOf`. */
export class SavedSubscriptions extends SavedMap<Entry> implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'lite-subscriptions'
  readonly #log: LimitedLogger
  /** On a master. Empty entries keep their number, but are not in the table. */
  readonly #byClient = new Map<string, Entry[]>()
  #bytes = 0
  #hasRemovals = false

  constructor(work: string, logger: Logger) {
    const path = join(work, 'lite-subscriptions.json')
    super({ path, format: objectFormat(Entry), isDisposable: true, logger })
    this.#log = new LimitedLogger(logger)
  }

  /** Whether a subscription has ended, which a crash would bring back, and a save costs little. */
  get isSaveDue(): boolean {
    return this.#hasRemovals && this.#bytes <= SMALL_BYTES_MAX
  }

  /** Empties the table. @returns all that it had of each client */
  takeAll(): Map<string, Entry> {
    const clients = new Map<string, Entry>()
    for (const [key, entry] of this.byKey) {
      const clientKey = key.slice(key.indexOf(' ') + 1)
      const client = clients.get(clientKey) ?? { names: new Set(), seenAtMs: 0 }
      for (const name of entry.names) client.names.add(name)
      client.seenAtMs = Math.max(client.seenAtMs, entry.seenAtMs)
      clients.set(clientKey, client)
      this.setEntry(key, undefined)
    }
    this.#byClient.clear()
    this.#bytes = 0
    return clients
  }

  /** Call {@link noteSeen} afterwards. */
  add(clientKey: string, name: string): void {
    if (this.#bytes >= SAVED_BYTES_MAX) {
      const rest = 'after a restart or failover, further ones resume when their clients repeat them'
      this.#log.warn('full', `too many lite subscriptions to save: ${rest}`)
      return
    }
    const entries = this.#byClient.get(clientKey) ?? []
    this.#byClient.set(clientKey, entries)
    let at = entries.findIndex(({ names }) => names.size < ENTRY_NAMES_MAX)
    if (at < 0) at = entries.push({ names: new Set(), seenAtMs: 0 }) - 1
    const entry = entries[at]!
    this.#bytes += bytesOf(name, entry, clientKey)
    entry.names.add(name)
    this.#put(clientKey, at, entry)
  }

  /** Call {@link noteSeen} afterwards. */
  remove(clientKey: string, name: string): void {
    const entries = this.#byClient.get(clientKey) ?? []
    const at = entries.findIndex(({ names }) => names.has(name))
    if (at < 0) return
    const entry = entries[at]!
    entry.names.delete(name)
    this.#bytes -= bytesOf(name, entry, clientKey)
    this.#hasRemovals = true
    this.#put(clientKey, at, entry)
    if (!entries.some(hasNames)) this.#byClient.delete(clientKey)
  }

  /** @param seenAtMs the client's last request, in ms since 1970 */
  noteSeen(clientKey: string, seenAtMs: number): void {
    const entries = this.#byClient.get(clientKey)
    if (entries === undefined) return
    const at = entries.findIndex(hasNames)
    const entry = entries[at]!
    entry.seenAtMs = seenAtMs
    this.#put(clientKey, at, entry)
  }

  /** A failure is only logged: it must not stall the replication of the other tables. */
  override async save(): Promise<boolean> {
    this.#hasRemovals = false
    await super.save()
    return true
  }

  #put(clientKey: string, at: number, entry: Entry): void {
    this.setEntry(`${at} ${clientKey}`, hasNames(entry) ? entry : undefined)
  }
}

function hasNames({ names }: Entry): boolean {
  return names.size > 0
}

/** What a name adds to an entry that lacks it. */
function bytesOf(name: string, entry: Entry, clientKey: string): number {
  return name.length + '"",'.length + (hasNames(entry) ? 0 : ENTRY_BYTES + clientKey.length)
}
