/**
 * Lets the full disks of a group drain. A slave at its limit stops copying the log, and then gets
 * no progress either, so its holds would never end by themselves. A round of SYNC_TABLES carries:
 *
 *     slave ─▶ master    its oldest segment, if that is held      ─▶ the master asks its holders
 *                        its shortage                             ─▶ sends stop if they need it
 *                        the end of its room                      ─▶ deliveries stop short of it
 *     master ─▶ slave    the offset before which nothing is held  ─▶ the slave deletes up to there
 *                        whether sends have stopped               ─▶ it copies beyond its limit
 */
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { MasterRoom, SlaveRoom } from '../../protocol/table-sync.ts'

type RoomStore = Pick<ThreadedStore, 'log' | 'retention'>

interface Reporter {
  /** Undefined once it is closed. */
  readonly connection: unknown
  readonly room?: SlaveRoom | undefined
}

export function slaveRoomOf({ log, retention }: RoomStore): SlaveRoom {
  const { obstacle } = log
  const shortage = obstacle?.code === 'STORE_SPACE_SHORT' ? obstacle.message : undefined
  return { shortage, endOffset: retention.keptEndOffset, wanted: retention.wanted }
}

export function masterRoomOf({ log, retention }: RoomStore): MasterRoom {
  return { releasedOffset: retention.releasedOffset, isShort: log.obstacle !== undefined }
}

/**
 * Tells the master's retention what the connected slaves have reported.
 * @param needsOneOf whether no message can be confirmed without these slaves
 */
export function serveSlaves(
  { retention }: RoomStore,
  slaves: ReadonlyMap<number, Reporter>,
  needsOneOf: (slaveIds: readonly number[]) => boolean,
): void {
  const rooms = [...slaves].flatMap(([id, { connection, room }]) =>
    connection === undefined || room === undefined ? [] : [{ id, ...room }],
  )
  const [wanted] = rooms
    .flatMap((room) => room.wanted ?? [])
    .sort((left, right) => left.endOffset - right.endOffset)
  const areNeeded = (some: typeof rooms) => some.length > 0 && needsOneOf(some.map(({ id }) => id))
  const short = rooms.filter(({ shortage }) => shortage !== undefined)
  const shortage = areNeeded(short)
    ? `messages cannot be replicated to slave ${short[0]!.id}, which has ${short[0]!.shortage}`
    : undefined
  // The group goes on without the smallest disks, as long as enough others remain.
  const bySize = rooms
    .filter(({ endOffset }) => endOffset !== undefined)
    .sort((left, right) => left.endOffset! - right.endOffset!)
  const last = bySize.find((_, at) => areNeeded(bySize.slice(0, at + 1)))
  retention.serveSlaves({ wanted, shortage, endOffset: last?.endOffset ?? Infinity })
}
