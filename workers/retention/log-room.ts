/**
 * The room that is left for the log, and whether sends may use it. Sends stop at the first of these
 * limits. The writes that release a hold go on, up to {@link LogRoom.endOffset}.
 *
 *   the disk      its percentage in use, or its minimum of free space
 *   a hold        on a small disk, also of a slave, the last segments are kept for its release
 *   the slaves    sends would wait for slaves whose disks are full
 */
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import { lastRoomError } from '../../engine/store/retention.ts'
import {
  describeHold,
  type Hold,
  type Holds,
  KEPT_SEGMENTS,
  ROOM_SEGMENTS_MAX,
  roomSegmentsOf,
} from './holds.ts'

export interface LogRoomParts {
  readonly store: { readonly log: CommitLog; readonly holds: Holds }
  readonly logger: Logger
  /** Refused appends may succeed now, or waiting ones are refused from now on. */
  readonly onRoomChange: () => void
}

interface DiskRoom {
  readonly leftBytes: number
  /** Whether a segment is due whenever little room is left. */
  readonly keepsRoom: boolean
  readonly shortage: StoreError | undefined
}

interface SlavesRoom {
  readonly endOffset: number
  /** Why sends would wait for slaves in vain. */
  readonly shortage: string | undefined
}

export class LogRoom {
  /** The log can grow up to this physical offset, as of the last check. */
  endOffset = 0
  /** Whether sends are rejected. */
  isShort = false
  /** Whether the disks of the slaves reject them, whatever room this one has. */
  isShortForSlaves = false
  /** Has parts of the log that were cut off, which retention never deletes. */
  folderOfCuts: string | undefined
  readonly #parts: LogRoomParts
  /** For the hold of the oldest segment. They stay free while its owner uses them. */
  #keptSegments = 0

  constructor(parts: LogRoomParts) {
    this.#parts = parts
  }

  /** @param hold of a segment that is due here, or on a slave */
  update(disk: DiskRoom, hold: Hold | undefined, slaves: SlavesRoom): void {
    const { holds, log } = this.#parts.store
    const { segmentBytes } = log.segments
    const slavesLeftBytes = Math.max(0, slaves.endOffset - log.writtenOffset)
    // Between two held segments, sends would take the room that the second one needs.
    const leftBytes = Math.min(disk.keepsRoom ? disk.leftBytes : Infinity, slavesLeftBytes)
    const isOver = hold === undefined && leftBytes >= this.#keptSegments * segmentBytes
    if (isOver || !holds.wantsRoom) this.#keptSegments = 0
    else if (hold?.reason !== undefined) this.#keptSegments = roomSegmentsOf(hold)
    const ifLast = (bytes: number, segmentCount: number, whose: string) =>
      bytes < segmentCount * segmentBytes ? lastRoomError(bytes, whose) : undefined
    const own = disk.shortage ?? ifLast(disk.leftBytes, this.#keptSegments, 'the log')
    // Deliveries always leave room to slaves, and must not stop before sends.
    const slavesKept = this.#keptSegments > 0 ? ROOM_SEGMENTS_MAX : KEPT_SEGMENTS
    const ofSlaves = ifLast(slavesLeftBytes, slavesKept, "the slaves' logs")
    const last = own ?? ofSlaves
    this.endOffset = log.writtenOffset + disk.leftBytes
    this.isShortForSlaves = slaves.shortage !== undefined || ofSlaves !== undefined
    if (last !== undefined) this.#report(this.explain(last))
    else if (slaves.shortage === undefined) this.#report(undefined)
    else this.#report(new StoreError('STORE_SPACE_SHORT', slaves.shortage))
  }

  /** Adds to a shortage of space why retention does not end it. */
  explain(shortage: StoreError): StoreError {
    const hold = this.#parts.store.holds.local
    const cuts = this.folderOfCuts
    const reasons = [
      hold && describeHold(hold),
      cuts && `removed parts of the log take space: if you do not need them, run rm ${cuts}/cut-*`,
    ].filter((reason) => reason !== undefined)
    if (reasons.length === 0) return shortage
    const { code, message, cause } = shortage
    return new StoreError(code, [message, ...reasons].join('; '), { cause })
  }

  #report(shortage: StoreError | undefined): void {
    const { store, logger, onRoomChange } = this.#parts
    store.log.reportShortage(shortage)
    const isShort = shortage !== undefined
    if (isShort === this.isShort) return
    this.isShort = isShort
    if (shortage === undefined) logger.warn('there is enough free disk space again')
    else logger.error(`rejecting messages for now: ${describeError(shortage)}`)
    onRoomChange()
  }
}
