/**
 * The tables of a broker. Each declares its kind, which decides how replicas get it:
 *
 *   decisions   topics, users, offset resets. Acknowledged when every electable replica has them
 *   progress    offsets. May lag; a replica adopts it when its log has what it refers to
 *   local       belongs to one broker, or is derived from its log. Not replicated
 */
import type { JsonShape } from '../../protocol/json-shape.ts'
import type { MasterRoom } from '../../protocol/table-sync.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import type { TableJournal, TableKeys } from './table-journal.ts'

export type Table = LocalTable | ReplicatedTable

interface SavedTable {
  /** Writes all changes to the disk. @returns false when that failed, which is logged */
  save(): Promise<boolean>
}

export interface LocalTable extends SavedTable {
  readonly kind: 'local'
}

export type { TableKeys }

export interface ReplicatedTable extends SavedTable {
  readonly kind: 'decisions' | 'progress'
  /** Identifies the table among replicas, also of other releases. */
  readonly name: string
  /** The table notes each change here. */
  readonly journal: TableJournal
  /** Encodes the entries with these keys. It may include others. */
  snapshot(keys: TableKeys): Buffer
  /** Replaces the entries with these keys: those that the snapshot lacks are deleted. */
  adopt(snapshot: Buffer, keys: TableKeys): void
  /** Whether the sender of a request may have the table. @default any slave may */
  isReadable?(request: RemotingCommand, connection: Connection): boolean
  /**
   * Fetches a whole snapshot from a master that only answers RocketMQ's requests.
   * @returns undefined when there is nothing to adopt
   */
  poll?(master: PolledMaster): Promise<Buffer | undefined>
  /** Whether {@link poll} copies the table from this master. @default true */
  isPolledFrom?(master: PolledMaster): boolean
}

/** How the entries of a table are written as one JSON document. */
export interface TableFormat<Entry, Document> {
  readonly shape: JsonShape<Document>
  readonly pack: (entries: Map<string, Entry>) => Document
  readonly unpack: (document: Document) => Iterable<readonly [string, Entry]>
}

/** A master of RocketMQ, or of Agena before it synchronized tables. */
export interface PolledMaster {
  readonly isAgena: boolean
  /** @throws unless the response is a success */
  ask(request: RemotingCommand): Promise<RemotingCommand>
}

/** A round in which a slave has adopted its master's tables. */
export interface TableRound {
  /** End of the master's log at the end of the round. */
  readonly logOffset: number
  /** Whether the master is a {@link PolledMaster}. */
  readonly isPolled: boolean
  /** Undefined for a master of RocketMQ or of an earlier release. */
  readonly room?: MasterRoom | undefined
}

export function isReplicated(table: Table): table is ReplicatedTable {
  return table.kind !== 'local'
}

/** The entries of a map with these keys, for {@link ReplicatedTable.snapshot}. */
export function entriesOf<T>(table: ReadonlyMap<string, T>, keys: TableKeys): Map<string, T> {
  if (keys === undefined) return new Map(table)
  return new Map(keys.flatMap((key) => (table.has(key) ? [[key, table.get(key)!] as const] : [])))
}

/** Replaces the entries of a map with these keys, for {@link ReplicatedTable.adopt}. */
export function replaceEntries<T>(
  table: Map<string, T>,
  adopted: ReadonlyMap<string, T>,
  keys: TableKeys,
): void {
  for (const key of keys ?? [...table.keys()]) if (!adopted.has(key)) table.delete(key)
  for (const [key, value] of adopted) table.set(key, value)
}
