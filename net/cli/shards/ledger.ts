/**
 * The decisions that all shards share, see `net/broker/sharing/shard-link.ts`. A deleted entry
 * stays without a value, so that no shard brings it back, however old its tables are.
 */
import type {
  Change,
  LedgerEntry,
  Offer,
  OfferedEntry,
  Proposal,
} from '../../broker/sharing/shard-link.ts'

/** What a merge of tables has done, as `table:key`. */
export interface Merged {
  /** Entries that go to shards which lacked them. */
  readonly spread: readonly string[]
}

export class Ledger {
  readonly id: string
  /** By {@link idOf}. */
  readonly #entries = new Map<string, LedgerEntry>()
  readonly #changed = new Set<string>()
  #version: number

  /** @param entries a later one replaces an earlier one */
  constructor(id: string, entries: readonly LedgerEntry[] = []) {
    this.id = id
    for (const entry of entries) this.#entries.set(idOf(entry), entry)
    this.#version = entries.reduce((highest, { version }) => Math.max(highest, version), 0)
  }

  get version(): number {
    return this.#version
  }

  get size(): number {
    return this.#entries.size
  }

  get entries(): LedgerEntry[] {
    return [...this.#entries.values()]
  }

  /** The entries that have to be sent since the last call. */
  takeChanged(): LedgerEntry[] {
    const changed = [...this.#changed].map((id) => this.#entries.get(id)!)
    this.#changed.clear()
    return changed
  }

  /**
   * Takes all changes of a request. Those that a broker makes by itself, such as a topic for its
   * first message, lose against what their shard did not know yet.
   * @returns the disputed entries that a request has settled
   */
  accept({ changes, seenVersion }: Proposal, isRequested: boolean): string[] {
    const settled: string[] = []
    for (const change of changes) {
      const known = this.#entries.get(idOf(change))
      if (change.value !== undefined && change.value === known?.value) continue
      if (known?.isDisputed === true && isRequested) settled.push(idOf(change))
      const isInformed = known === undefined || (known.version <= seenVersion && !known.isDisputed)
      if (isRequested || isInformed) this.put(change)
      // Its shard gets the entry again.
      else this.#changed.add(idOf(change))
    }
    return settled
  }

  put({ table, key, value }: Change, isDisputed = false): void {
    const id = idOf({ table, key })
    this.#version += 1
    const version = this.#version
    const isDeleted = value === undefined && !isDisputed
    const deletedIn = isDeleted ? version : (this.#entries.get(id)?.deletedIn ?? 0)
    this.#entries.set(id, { table, key, value, version, deletedIn, isDisputed })
    this.#changed.add(id)
  }

  /** Adds what only a starting shard has, such as a topic from the moment before it was killed. */
  adopt({ entries, mark, isNew }: Offer): Merged {
    const isTrusted = isNew || mark?.ledgerId === this.id
    const unknown = entries.filter((entry) => !this.#entries.has(idOf(entry)))
    for (const entry of unknown) this.#add(entry, isTrusted || entry.maySpread)
    return { spread: unknown.filter(({ maySpread }) => isTrusted || maySpread).map(idOf) }
  }

  /**
   * Fills a new ledger from the tables of all shards. Nobody knows which of two differing entries
   * is right, or whether a shard lacks a user on purpose, so those are left as they are.
   */
  merge(offers: readonly Offer[]): Merged {
    const used = offers.filter(({ isNew }) => !isNew)
    const voters = used.length > 0 ? used : offers
    const found = new Map<string, OfferedEntry[]>()
    for (const entry of voters.flatMap(({ entries }) => entries)) {
      found.getOrInsert(idOf(entry), []).push(entry)
    }
    const spread: string[] = []
    for (const [id, [first, ...others]] of found) {
      const isPartial = others.length + 1 < voters.length
      const isAgreed = others.every(({ value }) => value === first!.value)
      const isShared = isAgreed && (!isPartial || first!.maySpread)
      this.#add(first!, isShared)
      if (isShared && isPartial) spread.push(id)
    }
    return { spread }
  }

  /** The entries that each shard keeps as it has them. */
  get disputed(): string[] {
    return this.entries.filter(({ isDisputed }) => isDisputed).map(idOf)
  }

  #add(entry: Change, isShared: boolean): void {
    if (isShared) this.put(entry)
    else this.put({ ...entry, value: undefined }, true)
  }
}

function idOf({ table, key }: Pick<Change, 'table' | 'key'>): string {
  return `${table}:${key}`
}
