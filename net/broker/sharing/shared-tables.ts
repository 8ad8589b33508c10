import type { SharedTable } from '../base/keyed-table.ts'
import type { Change, LedgerEntry, OfferedEntry } from './shard-link.ts'

/** The shared tables of a shard. It tells their own changes from those that the ledger causes. */
export class SharedTables {
  readonly #tables = new Map<string, SharedTable>()
  /** The keys of own changes that were not taken yet. */
  readonly #changed = new Map<SharedTable, Set<string>>()
  readonly #onChange: () => void
  /** All that a deletion takes with it is deleted by the other shards themselves. */
  #isRemoving = false
  #written: Change | undefined

  /** @param onChange called when {@link takeChanges} begins to have something */
  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  watch(tables: readonly SharedTable[]): void {
    for (const table of tables) {
      this.#tables.set(table.name, table)
      table.journal.onKey((key) => this.#note(table, key))
    }
  }

  offer(): OfferedEntry[] {
    return [...this.#tables.values()].flatMap((table) =>
      changesOf(table, table.keys())
        .filter(({ value }) => value !== undefined)
        .map((entry) => {
          return { ...entry, maySpread: table.maySpread?.(entry.key) ?? true }
        }),
    )
  }

  takeChanges(): Change[] {
    const changes = [...this.#changed].flatMap(([table, keys]) => changesOf(table, keys))
    this.#changed.clear()
    return changes
  }

  /**
   * Deletes what the ledger lacks, and what it has deleted after a version.
   * @returns whether there was any
   */
  removeDeleted(entries: readonly LedgerEntry[], seenVersion: number): boolean {
    let hasRemoved = false
    this.#isRemoving = true
    try {
      for (const [table, { key, value, deletedIn }] of this.#known(entries)) {
        const isSurplus = value === undefined && table.read(key) !== undefined
        if (deletedIn <= seenVersion && (!isSurplus || table.isLocal?.(key) === true)) continue
        table.remove(key)
        hasRemoved = true
      }
    } finally {
      this.#isRemoving = false
    }
    return hasRemoved
  }

  async writeChanged(entries: readonly LedgerEntry[]): Promise<void> {
    for (const [table, entry] of this.#known(entries)) {
      if (entry.value === undefined || entry.value === table.read(entry.key)) continue
      this.#written = entry
      try {
        // Entries that are written without a pause are saved together.
        const writing = table.write(entry.key, entry.value)
        if (writing !== undefined) await writing
      } finally {
        this.#written = undefined
      }
    }
  }

  /** A ledger also has the command's own tables, and perhaps some of a later release. */
  *#known(entries: readonly LedgerEntry[]): Generator<[SharedTable, LedgerEntry]> {
    for (const entry of entries) {
      const table = this.#tables.get(entry.table)
      if (table !== undefined && !entry.isDisputed) yield [table, entry]
    }
  }

  #note(table: SharedTable, key: string): void {
    const isWritten = this.#written?.table === table.name && this.#written.key === key
    if (this.#isRemoving || isWritten) return
    if (this.#changed.size === 0) this.#onChange()
    this.#changed.set(table, (this.#changed.get(table) ?? new Set<string>()).add(key))
  }
}

function changesOf(table: SharedTable, keys: Iterable<string>): Change[] {
  return [...keys]
    .map((key) => ({ table: table.name, key, value: table.read(key) }))
    .filter(({ key, value }) => value === undefined || table.isLocal?.(key) !== true)
}
