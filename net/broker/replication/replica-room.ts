/**
 * Lets the full disks of a group drain. A slave at its limit stops copying the log, and then gets
 * no progress either, so its holds would never end by themselves. A round of SYNC_TABLES carries:
 *
 *     slave ─▶ master    its oldest segment, if that is held      ─▶ the master asks its holders
 *                        its shortage                             ─▶ sends stop if they need it
 *                        the end of its room                      ─▶ deliveries stop short of it
 *     master ─▶ slave    the offset before which nothing is held  ─▶ the slave deletes up to there
 *                        whether sends have stopped               ─▶ it copies beyond its limit
 *
 * An elected master releases nothing that its slaves have not confirmed, so it must never write
 * more than they can hold. Its deliveries therefore wait until the slaves that it needs report.
 */
import { ROOM_SEGMENTS_MAX } from '../../../workers/retention/holds.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { MasterRoom, SlaveRoom } from '../../protocol/table-sync.ts'

type RoomStore = Pick<ThreadedStore, 'log' | 'retention'>

interface Reporter {
  /** Undefined once it is closed. */
  readonly connection: unknown
  readonly room?: SlaveRoom | undefined
}

/** The members of a `CopyRule` that tell which slaves a master needs. */
interface NeedRule<Copies> {
  absentIds(copies: Copies): readonly number[]
  needsOneOf(slaveIds: readonly number[], copies: Copies): boolean
}

export function slaveRoomOf({ log, retention }: RoomStore): SlaveRoom {
  const { obstacle } = log
  const shortage = obstacle?.code === 'STORE_SPACE_SHORT' ? obstacle.message : undefined
  const { keptEndOffset: endOffset, needsSpace, wanted } = retention
  return { shortage, needsSpace, endOffset, wanted }
}

export function masterRoomOf({ log, retention }: RoomStore): MasterRoom {
  return { releasedOffset: retention.releasedOffset, isShort: log.obstacle !== undefined }
}

/**
 * Whether a slave would accept the sends that this master lacks space for. Replicas have the same
 * log, so equal disks fill together, and would pass the lead around.
 */
export function hasMoreRoom({ log, retention }: RoomStore, room: SlaveRoom | undefined): boolean {
  if (retention.isShortForSlaves) return false
  if (room?.needsSpace !== true || room.endOffset === undefined) return true
  return room.endOffset > retention.roomEndOffset + ROOM_SEGMENTS_MAX * log.segments.segmentBytes
}

/** Tells the master's retention what the connected slaves have reported. */
export function serveSlaves<Copies extends { tableReplicas: ReadonlyMap<number, Reporter> }>(
  { retention }: RoomStore,
  rule: NeedRule<Copies>,
  copies: Copies,
): void {
  const { tableReplicas } = copies
  const rooms = [...tableReplicas].flatMap(([id, { connection, room }]) =>
    connection === undefined || room === undefined ? [] : [{ id, ...room }],
  )
  const [wanted] = rooms
    .flatMap((room) => room.wanted ?? [])
    .sort((left, right) => left.endOffset - right.endOffset)
  const silentIds = rule.absentIds(copies).filter((id) => !tableReplicas.get(id)?.connection)
  const areNeeded = (some: typeof rooms) => {
    const ids = [...silentIds, ...some.map(({ id }) => id)]
    return ids.length > 0 && rule.needsOneOf(ids, copies)
  }
  const short = rooms.filter(({ shortage }) => shortage !== undefined)
  const shortage =
    short.length > 0 && areNeeded(short)
      ? `messages cannot be replicated to slave ${short[0]!.id}, which has ${short[0]!.shortage}`
      : undefined
  // The group goes on without the smallest disks, as long as enough others remain.
  const bySize = rooms
    .filter(({ endOffset }) => endOffset !== undefined)
    .sort((left, right) => left.endOffset! - right.endOffset!)
  const last = bySize.find((_, at) => areNeeded(bySize.slice(0, at + 1)))
  const endOffset = last?.endOffset ?? Infinity
  retention.serveSlaves({ wanted, shortage, endOffset, isUnknown: areNeeded([]) })
}
