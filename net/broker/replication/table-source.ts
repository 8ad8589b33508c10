/** The two ways in which a slave gets its master's tables. */
import { createHash } from 'node:crypto'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { decodeTableSync, type KnownTable, TableSyncRequest } from '../../protocol/table-sync.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { ReplicatedTable, TableKeys, TableRound } from '../base/table.ts'
import { type Master, UnknownRequest } from './master.ts'
import { slaveRoomOf } from './replica-room.ts'

/**
 * Time between two polls. Large tables are polled less often, so that they cost the master little.
 */
const POLL_INTERVAL_MS = 1_000
const POLLED_BYTES_PER_MS = 1_000
/** A slave that has changed more keys by itself asks for the whole table. */
const CHANGED_KEYS_MAX = 1_000

export interface TableUpdate {
  readonly table: ReplicatedTable
  readonly version: string
  /** See `TableJournal.adopt`. */
  readonly coveredCount: number
  readonly keys: TableKeys
  readonly snapshot: Buffer
}

export interface FetchedTables extends TableRound {
  readonly updates: readonly TableUpdate[]
  /** See `TableSyncResponse`. */
  readonly term: string
  readonly decision: number
}

export interface TableSource {
  readonly isPolled: boolean
  /** Pause before the next {@link fetch}, in milliseconds. */
  readonly pauseMs: number
  fetch(tables: readonly ReplicatedTable[]): Promise<FetchedTables>
  /** All of a fetch is adopted, and its decisions are saved. */
  acknowledge(fetched: FetchedTables): void
}

export interface TableSourceParts {
  readonly master: Master
  readonly store: Pick<ThreadedStore, 'obstacle' | 'flushedOffset' | 'log' | 'retention'>
  readonly slaveId: number
  /** See `TableSyncRequest`. */
  readonly backlogBytes: () => number
}

/**
 * Introduces the slave to its master, which waits for its tables from then on, if it can.
 * @throws as {@link Master.ask}
 */
export async function connectTables(parts: TableSourceParts): Promise<TableSource> {
  const { master } = parts
  const synced = new SyncedTables(parts)
  const request = synced.request([])
  const response = await master.invoke(request)
  if (response.code === ResponseCode.SUCCESS) {
    master.isAgena = true
    return synced
  }
  await master.settings()
  // With access control, RocketMQ rejects unknown requests with other codes too.
  const isUnknown = !master.isAgena || response.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED
  if (!isUnknown) throw master.refusal(request, response)
  return new PolledTables(master)
}

/** Long-polls SYNC_TABLES, which returns only the entries that have changed. */
class SyncedTables implements TableSource {
  readonly isPolled = false
  readonly pauseMs = 0
  readonly #parts: TableSourceParts
  #acknowledged = { term: '', decision: 0 }

  constructor(parts: TableSourceParts) {
    this.#parts = parts
  }

  request(tables: readonly ReplicatedTable[]): RemotingCommand {
    const { slaveId, store, backlogBytes } = this.#parts
    const body = encodeBody(TableSyncRequest, {
      slaveId,
      canWrite: store.obstacle === undefined,
      flushedOffset: store.flushedOffset,
      backlogBytes: backlogBytes(),
      room: slaveRoomOf(store),
      ...this.#acknowledged,
      tables: new Map(tables.map((table) => [table.name, knownOf(table)])),
    })
    return createRequest(RequestCode.SYNC_TABLES, { body })
  }

  async fetch(tables: readonly ReplicatedTable[]): Promise<FetchedTables> {
    const counts = tables.map(({ journal }) => journal.count)
    const { body } = await this.#parts.master.ask(this.request(tables))
    const { changes, ...position } = decodeTableSync(body)
    const updates = tables.flatMap((table, at) => {
      const change = changes.find(({ name }) => name === table.name)
      return change === undefined ? [] : [{ ...change, table, coveredCount: counts[at]! }]
    })
    return { ...position, updates, isPolled: false }
  }

  acknowledge({ term, decision }: FetchedTables): void {
    this.#acknowledged = { term, decision }
  }
}

function knownOf({ journal }: ReplicatedTable): KnownTable {
  const keys = journal.changesSince(journal.adoptedVersion)
  if (keys === undefined || keys.length > CHANGED_KEYS_MAX) return { version: '', changedKeys: [] }
  return { version: journal.adoptedVersion, changedKeys: [...keys] }
}

/** Polls each table with RocketMQ's requests. The master does not learn what this slave has. */
class PolledTables implements TableSource {
  readonly isPolled = true
  readonly #master: Master
  /** Tables that the master does not have. They stay as they are here. */
  readonly #unknown = new Set<ReplicatedTable>()
  #polledBytes = 0

  constructor(master: Master) {
    this.#master = master
  }

  get pauseMs(): number {
    return Math.max(POLL_INTERVAL_MS, this.#polledBytes / POLLED_BYTES_PER_MS)
  }

  async fetch(tables: readonly ReplicatedTable[]): Promise<FetchedTables> {
    this.#polledBytes = 0
    const updates: TableUpdate[] = []
    for (const table of tables) {
      const coveredCount = table.journal.count
      const snapshot = await this.#poll(table)
      if (snapshot === undefined) continue
      this.#polledBytes += snapshot.length
      const version = createHash('sha256').update(snapshot).digest('base64')
      if (version === table.journal.version) continue
      updates.push({ table, version, coveredCount, keys: undefined, snapshot })
    }
    const logOffset = await this.#master.endOffset()
    return { updates, logOffset, isPolled: true, term: '', decision: 0 }
  }

  acknowledge(): void {
    // RocketMQ has no request for that.
  }

  async #poll(table: ReplicatedTable): Promise<Buffer | undefined> {
    if (this.#unknown.has(table)) return undefined
    try {
      return await table.poll?.(this.#master)
    } catch (error) {
      if (!(error instanceof UnknownRequest)) throw error
      this.#unknown.add(table)
      return undefined
    }
  }
}
