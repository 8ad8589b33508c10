/**
 * The room that is left for the log, and whether sends may use it. Sends stop at the first of these
 * limits. The writes that release a hold go on, up to {@link LogRoom.endOffset}.
 *
 *   the disk      its percentage in use, or its minimum of free space
 *   a hold        on a small disk, the last segments are kept for its release
 *   the slaves    sends would wait for slaves whose disks are full
 */
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import { lastRoomError } from '../../engine/store/retention.ts'
import { describeHold, type Hold, type Holds, roomSegmentsOf } from './holds.ts'

export interface LogRoomParts {
  readonly store: { readonly log: CommitLog; readonly holds: Holds }
  readonly logger: Logger
  /** Refused appends may succeed now, or waiting ones are refused from now on. */
  readonly onRoomChange: () => void
}

export class LogRoom {
  /** The log can grow up to this physical offset, as of the last check. */
  endOffset = 0
  /** Whether sends are rejected. */
  isShort = false
  readonly #parts: LogRoomParts
  /** For the hold of the oldest segment. They stay free while its owner uses them. */
  #keptSegments = 0

  constructor(parts: LogRoomParts) {
    this.#parts = parts
  }

  /**
   * @param hold of a segment that is due
   * @param slavesShortage why sends would wait for slaves in vain
   */
  update(
    disk: { readonly leftBytes: number; readonly shortage: StoreError | undefined },
    hold: Hold | undefined,
    slavesShortage: string | undefined,
  ): void {
    const { holds, log } = this.#parts.store
    if (hold === undefined || !holds.wantsRoom) this.#keptSegments = 0
    else if (hold.reason !== undefined) this.#keptSegments = roomSegmentsOf(hold)
    const isLast = disk.leftBytes < this.#keptSegments * log.segments.segmentBytes
    const own = disk.shortage ?? (isLast ? lastRoomError(disk.leftBytes) : undefined)
    this.endOffset = log.writtenOffset + disk.leftBytes
    if (own !== undefined) this.#report(this.explain(own))
    else if (slavesShortage === undefined) this.#report(undefined)
    else this.#report(new StoreError('STORE_SPACE_SHORT', slavesShortage))
  }

  /** Adds to a shortage of space why retention does not end it. */
  explain(shortage: StoreError): StoreError {
    const hold = this.#parts.store.holds.local
    if (hold === undefined) return shortage
    return new StoreError(shortage.code, `${shortage.message}; ${describeHold(hold)}`, {
      cause: shortage.cause,
    })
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
