/**
 * Lets the full disks of a group drain. A slave at its limit stops copying the log, and then gets
 * no progress either, so its holds would never end by themselves. Each round of SYNC_TABLES carries:
 *
 *     slave ─▶ master    its oldest segment, if that is held      ─▶ the master asks its own holders
 *                        its shortage                             ─▶ sends stop if they need it
 *     master ─▶ slave    the offset before which nothing is held  ─▶ the slave deletes up to there
 *                        whether sends have stopped               ─▶ it copies beyond its limit
 */
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { MasterRoom, SlaveRoom } from '../../protocol/table-sync.ts'
import type { Copies, CopyRule } from './copy-rule.ts'

type RoomStore = Pick<ThreadedStore, 'log' | 'retention'>

/** Undefined while the slave's disk has room. */
export function slaveRoomOf({ log, retention }: RoomStore): SlaveRoom | undefined {
  const { obstacle } = log
  const shortage = obstacle?.code === 'STORE_SPACE_SHORT' ? obstacle.message : undefined
  const { roomEndOffset: endOffset, wanted } = retention
  return (shortage ?? wanted) === undefined ? undefined : { shortage, endOffset, wanted }
}

export function masterRoomOf({ log, retention }: RoomStore): MasterRoom {
  return { releasedOffset: retention.releasedOffset, isShort: log.obstacle !== undefined }
}

/** Tells the master's retention what the connected slaves have reported. */
export function serveSlaves({ retention }: RoomStore, copies: Copies, rule: CopyRule): void {
  const rooms = [...copies.tableReplicas].flatMap(([id, { connection, room }]) =>
    connection === undefined || room === undefined ? [] : [{ id, ...room }],
  )
  const [wanted] = rooms
    .flatMap((room) => room.wanted ?? [])
    .sort((left, right) => left.endOffset - right.endOffset)
  const short = rooms.filter(({ shortage }) => shortage !== undefined)
  const ids = short.map(({ id }) => id)
  const [first] = short
  if (first === undefined || !rule.needsOneOf(ids, copies)) {
    return retention.serveSlaves({ wanted, full: undefined })
  }
  const reason = `messages cannot be replicated to slave ${first.id}, which has ${first.shortage}`
  const endOffset = Math.min(...short.map((room) => room.endOffset))
  retention.serveSlaves({ wanted, full: { reason, endOffset } })
}
