/**
 * A table of decisions that is declared once, as entries with keys. All its copies follow:
 *
 *   replicas   snapshots of the changed keys        `replication/`
 *   shards     a text for each entry in the ledger  `sharing/`
 *   tier       its file, as in a backup             `engine/file/store-files.ts`
 */
import { isDeepStrictEqual } from 'node:util'
import { STORE_FILES } from '../../../engine/file/store-files.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import type { SavedMap } from './saved-map.ts'
import type { ReplicatedTable, Table, TableFormat } from './table.ts'
import type { TableJournal, TableKeys } from './table-journal.ts'

type Rows = typeof STORE_FILES
type TableRow = { kind: 'decision'; table: string; isInTier?: true; isInBackup?: true }
/** The files of the catalogue that have a table's name, and go to the tier and into backups. */
type TableFile = { [Path in keyof Rows]: Rows[Path] extends TableRow ? Path : never }[keyof Rows]

export interface TableDeclaration<Entry, Snapshot>
  extends Pick<ReplicatedTable, 'journal' | 'save' | 'poll' | 'isPolledFrom' | 'isReadable'> {
  readonly file: TableFile
  readonly keys: () => Iterable<string>
  readonly get: (key: string) => Entry | undefined
  /** Adds, replaces or deletes an entry, and notes its key in the journal. */
  readonly set: (key: string, entry: Entry | undefined) => void
  readonly replicas: TableFormat<Entry, Snapshot> & {
    /** The keys that a snapshot replaces. @default those that came with it */
    readonly replacedKeys?: (snapshot: Snapshot, keys: TableKeys) => TableKeys
    /** Takes over what a snapshot has beside its entries. */
    readonly onAdopted?: (snapshot: Snapshot) => void
  }
  readonly shards: Pick<SharedTable, 'isLocal' | 'maySpread' | 'addFirstEntries'> & {
    /** The same text for equal entries; undefined for one that counts as deleted. */
    readonly format: (entry: Entry, key: string) => string | undefined
    readonly parse: (text: string, key: string) => Entry
    /** Replaces `set` where a master has to do more than a slave, which gets the consequences. */
    readonly put?: (key: string, entry: Entry) => void | Promise<void>
    /** The same for a deletion. */
    readonly remove?: (key: string) => void
    /** What the ledger has for this table beside its entries. */
    readonly extras?: readonly SharedTable[]
  }
}

export interface KeyedTable extends ReplicatedTable {
  readonly shared: readonly SharedTable[]
}

export function keyedTable<Entry, Snapshot>(table: TableDeclaration<Entry, Snapshot>): KeyedTable {
  const { file, keys: allKeys, get, set, replicas, shards, ...replicated } = table
  const { format, parse, put = set, extras = [], ...rules } = shards
  const name = STORE_FILES[file].table
  const shared: SharedTable = {
    name,
    journal: table.journal,
    keys: allKeys,
    read(key) {
      const entry = get(key)
      return entry === undefined ? undefined : format(entry, key)
    },
    write: (key, text) => put(key, parse(text, key)),
    remove: (key) => set(key, undefined),
    ...rules,
  }
  return {
    ...replicated,
    kind: 'decisions',
    name,
    shared: [shared, ...extras],
    snapshot(keys) {
      const entries = new Map<string, Entry>()
      for (const key of keys ?? allKeys()) {
        const entry = get(key)
        if (entry !== undefined) entries.set(key, entry)
      }
      return encodeBody(replicas.shape, replicas.pack(entries))
    },
    adopt(bytes, keys) {
      const snapshot = decodeBody(replicas.shape, bytes)
      const adopted = new Map(replicas.unpack(snapshot))
      const replaced = replicas.replacedKeys ? replicas.replacedKeys(snapshot, keys) : keys
      for (const key of replaced ?? [...allKeys()]) {
        if (!adopted.has(key) && get(key) !== undefined) set(key, undefined)
      }
      for (const [key, entry] of adopted) if (!isDeepStrictEqual(get(key), entry)) set(key, entry)
      replicas.onAdopted?.(snapshot)
    },
  }
}

/** The members of a declaration whose entries are those of `map`. */
export function savedIn<Entry, Document>(
  map: SavedMap<Entry, Document>,
): Pick<TableDeclaration<Entry, Document>, 'journal' | 'keys' | 'get' | 'set' | 'save'> {
  return {
    journal: map.journal,
    keys: () => map.byKey.keys(),
    get: (key) => map.byKey.get(key),
    set: (key, entry) => map.setEntry(key, entry),
    save: () => map.save(),
  }
}

export function isKeyed(table: Table): table is KeyedTable {
  return 'shared' in table
}

/** A table as the shards' ledger sees it. */
export interface SharedTable {
  /** Identifies the table in the shards' ledger, also in later releases. */
  readonly name: string
  /** The table notes the key of each entry that it adds, changes or deletes. */
  readonly journal: TableJournal
  keys(): Iterable<string>
  /** An entry as a text that is the same for equal entries; undefined when there is none. */
  read(key: string): string | undefined
  /** Adds or replaces an entry. */
  write(key: string, value: string): void | Promise<void>
  /** Deletes an entry with all that depends on it, even if this shard does not have the entry. */
  remove(key: string): void
  /** Whether an existing entry belongs to this shard alone. Its deletion is shared. @default no */
  isLocal?(key: string): boolean
  /**
   * Whether an entry that was never shared may go to the shards that lack it, without a request.
   * @default yes
   */
  maySpread?(key: string): boolean
  /** Adds the entries that every start of a broker creates, also if they were deleted. */
  addFirstEntries?(): void
}

/** The same map in the order of its keys, for {@link SharedTable.read}. */
export function sortedByKey<T>(map: ReadonlyMap<string, T>): Map<string, T> {
  return new Map([...map].sort(([left], [right]) => (left < right ? -1 : 1)))
}
