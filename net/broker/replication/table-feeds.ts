/**
 * The master's side of SYNC_TABLES. It holds a slave's request until there is a new decision, or
 * until progress is due, and knows which decisions each slave has.
 */

import { randomUUID } from 'node:crypto'
import { assert } from '../../../engine/base/assert.ts'
import { nextTurn } from '../../../engine/base/real-timers.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  encodeTableSync,
  type KnownTable,
  type SlaveRoom,
  type TableChange,
  TableSyncRequest,
} from '../../protocol/table-sync.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { Peer } from '../../remoting/peer.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { BrokerError } from '../base/broker-error.ts'
import { Conditions } from '../base/conditions.ts'
import { currentSigner } from '../base/connection-state.ts'
import type { Decisions } from '../base/decisions.ts'
import type { Route } from '../base/routes.ts'
import type { ReplicatedTable } from '../base/table.ts'
import { masterRoomOf } from './replica-room.ts'

/** Slaves get the progress this often. */
const PROGRESS_INTERVAL_MS = 250

export interface TableFeedsParts {
  readonly store: ThreadedStore
  readonly decisions: Decisions
  readonly guard: Pick<AccessGuard, 'recheck'>
  readonly tables: readonly ReplicatedTable[]
  /** Called when a slave has acknowledged decisions, or is gone. */
  readonly onAcknowledged: () => void
}

/** A slave that synchronizes tables. Those of RocketMQ only poll. */
export interface TableReplica {
  /** The latest decision that it has saved; 0 before the first of this term. */
  readonly decision: number
  readonly canWrite: boolean
  readonly flushedOffset: number
  readonly backlogBytes: number
  readonly room?: SlaveRoom | undefined
  /** Undefined once it is closed. */
  readonly connection: Connection | undefined
}

export class TableFeeds {
  readonly routes: readonly Route[] = [
    [RequestCode.SYNC_TABLES, (request, connection) => this.#sync(request, connection)],
  ]
  readonly #parts: TableFeedsParts
  readonly #replicas = new Map<number, TableReplica>()
  readonly #held = new Conditions()
  #term = randomUUID()

  constructor(parts: TableFeedsParts) {
    this.#parts = parts
    parts.decisions.onChange(() => this.#held.recheck())
  }

  /** By slave id. */
  get replicas(): ReadonlyMap<number, TableReplica> {
    return this.#replicas
  }

  /** What slaves have acknowledged counts no more. */
  restart(): void {
    this.#term = randomUUID()
    for (const [id, replica] of this.#replicas) this.#replicas.set(id, { ...replica, decision: 0 })
    this.#held.recheck()
  }

  connectionClosed(connection: Peer): void {
    for (const [id, replica] of this.#replicas) {
      if (replica.connection !== connection) continue
      this.#replicas.set(id, { ...replica, connection: undefined })
    }
  }

  /** Forgets slaves that have neither this connection nor one for the log. */
  forgetAbsent(isFed: (slaveId: number) => boolean): void {
    for (const [id, { connection }] of this.#replicas) {
      if (connection === undefined && !isFed(id)) this.#replicas.delete(id)
    }
  }

  async #sync(request: RemotingCommand, connection: Connection): Promise<RemotingCommand> {
    const { decisions, guard, store, tables, onAcknowledged } = this.#parts
    const sender = { connection, signer: currentSigner(connection) }
    const asked = decodeBody(TableSyncRequest, request.body)
    const term = this.#term
    const decision = asked.term === term ? Math.min(asked.decision, decisions.latest) : 0
    const { slaveId, canWrite, flushedOffset, backlogBytes, room } = asked
    const replica = { decision, canWrite, flushedOffset, backlogBytes, room, connection }
    this.#replicas.set(slaveId, replica)
    onAcknowledged()
    const isDue = () => decisions.latest > decision || this.#term !== term || undefined
    await this.#held.until(isDue, PROGRESS_INTERVAL_MS)
    // A request changes several tables in one tick. The slave gets all of that or nothing.
    await nextTurn()
    const rejection = guard.recheck(sender, request.code, [])
    if (rejection !== undefined) throw new BrokerError(ResponseCode.NO_PERMISSION, rejection)
    const changes = tables
      .filter((table) => table.isReadable?.(request, connection) !== false)
      .flatMap((table) => changeOf(table, asked.tables.get(table.name)) ?? [])
    assert(decision <= decisions.latest, 'a slave has no decision that its master lacks')
    const position = { decision: decisions.latest, logOffset: store.log.writtenOffset }
    const body = encodeTableSync({
      term: this.#term,
      ...position,
      room: masterRoomOf(store),
      changes,
    })
    return createResponse(request, ResponseCode.SUCCESS, { body })
  }
}

/** Undefined when the slave is up to date, or does not want the table. */
function changeOf(table: ReplicatedTable, known: KnownTable | undefined): TableChange | undefined {
  if (known === undefined) return undefined
  const { name, journal } = table
  const { version } = journal
  if (known.version === version && known.changedKeys.length === 0) return undefined
  const changed = journal.changesSince(known.version)
  const keys = changed && [...new Set([...changed, ...known.changedKeys])]
  const snapshot = table.snapshot(keys)
  assert(journal.version === version, 'a snapshot does not change its table')
  return { name, version, keys, snapshot }
}
