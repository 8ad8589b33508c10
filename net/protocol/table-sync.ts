/**
 * SYNC_TABLES, which RocketMQ does not have: a slave tells the versions of its tables, and its
 * master responds with what has changed. The next request acknowledges the response.
 *
 *     body of the response
 *     ┌──────────────┬──────────────────────┬────────────────────────────────┐
 *     │ length int32 │ JSON of that length  │ the snapshots, one after another │
 *     └──────────────┴──────────────────────┴────────────────────────────────┘
 */
import { I32_BYTES } from '../../engine/base/units.ts'
import {
  boolean,
  decodeBody,
  encodeBody,
  int32,
  int64,
  list,
  object,
  optional,
  text,
  textMap,
} from './json-shape.ts'

/** The state of a table on the slave. */
export interface KnownTable {
  /** Empty to ask for the whole table. */
  readonly version: string
  /** Keys that the slave has changed since. */
  readonly changedKeys: string[]
}

/** The disk of a slave. */
export interface SlaveRoom {
  /** Why it does not copy sends; undefined while it does. */
  readonly shortage: string | undefined
  /** It would soon reject sends, unless a segment is deleted. */
  readonly needsSpace: boolean
  /** Its log can grow up to this physical offset, if it keeps room for the release of holds. */
  readonly endOffset: number | undefined
  /** Its oldest segment, if it keeps that only for the consumers of its master. */
  readonly wanted: { readonly endOffset: number; readonly isExpired: boolean } | undefined
}

/** The answer to {@link SlaveRoom}. */
export interface MasterRoom {
  /** The master's consumers need nothing before this physical offset. */
  readonly releasedOffset: number
  /** It rejects sends, so it writes only what releases segments. */
  readonly isShort: boolean
}

export interface TableSyncRequest {
  readonly slaveId: number
  /** Whether the slave's store accepts messages, and has no overdue flush. */
  readonly canWrite: boolean
  readonly flushedOffset: number
  /** Bytes of its log from which it has yet to build queues, index and timer. */
  readonly backlogBytes: number
  readonly room?: SlaveRoom | undefined
  /** `term` and `decision` of the last response that the slave has adopted and saved. */
  readonly term: string
  readonly decision: number
  /** The wanted tables by name. A request without any introduces the slave. */
  readonly tables: Map<string, KnownTable>
}

export const TableSyncRequest = object<TableSyncRequest>({
  slaveId: int64,
  canWrite: boolean,
  flushedOffset: int64,
  backlogBytes: int64,
  room: optional(
    object<SlaveRoom>({
      shortage: optional(text),
      needsSpace: boolean,
      endOffset: optional(int64),
      wanted: optional(object({ endOffset: int64, isExpired: boolean })),
    }),
  ),
  term: text,
  decision: int64,
  tables: textMap(object<KnownTable>({ version: text, changedKeys: list(text) })),
})

export interface TableChange {
  readonly name: string
  readonly version: string
  /** The keys that the snapshot replaces; undefined for all. */
  readonly keys: string[] | undefined
  readonly snapshot: Buffer
}

export interface TableSyncResponse {
  /** Identifies the master and its epoch. */
  readonly term: string
  /** Number of the master's latest decision. */
  readonly decision: number
  /** End of the master's log. */
  readonly logOffset: number
  /** Earlier releases do not send it. */
  readonly room?: MasterRoom | undefined
  readonly changes: readonly TableChange[]
}

const ResponseHead = object({
  term: text,
  decision: int64,
  logOffset: int64,
  room: optional(object<MasterRoom>({ releasedOffset: int64, isShort: boolean })),
  changes: list(object({ name: text, version: text, keys: optional(list(text)), bytes: int32 })),
})

export function encodeTableSync({ changes, room, ...position }: TableSyncResponse): Buffer {
  const heads = changes.map(({ snapshot, ...change }) => ({ ...change, bytes: snapshot.length }))
  const head = encodeBody(ResponseHead, { ...position, room, changes: heads })
  const length = Buffer.alloc(I32_BYTES)
  length.writeInt32BE(head.length)
  return Buffer.concat([length, head, ...changes.map(({ snapshot }) => snapshot)])
}

/** @throws as `decodeBody` */
export function decodeTableSync(body: Buffer): TableSyncResponse {
  let at = I32_BYTES + body.readInt32BE(0)
  const { changes: heads, ...position } = decodeBody(ResponseHead, body.subarray(I32_BYTES, at))
  const changes = heads.map(({ bytes, ...change }) => {
    at += bytes
    return { ...change, snapshot: body.subarray(at - bytes, at) }
  })
  return { ...position, changes }
}
