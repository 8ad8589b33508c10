/**
 * Opens RocketMQ's files for messages with a delivery time, and saves how far the broker has come.
 *
 *   timerlog     complete up to the last message that was entered, even after a kill
 *   timerwheel   as of the last save. The records after it are entered again
 *   timercheck   written last, when the other two are on the disk
 *
 * If the wheel is missing or ahead of the timer log, it is rebuilt from it.
 */
import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { systemClock } from '../base/real-timers.ts'
import { type FileSystem, readWholeFile, writeFully } from '../file/file-system.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { isOffset } from '../format/segment-name.ts'
import {
  createTimerRecord,
  encodeTimerCheck,
  readTimerCheck,
  TIMER_WHEEL_BYTES,
  type TimerCheck,
  type TimerRecord,
} from '../format/timer-format.ts'
import { TimerLog } from './timer-log.ts'
import { TimerWheel } from './timer-wheel.ts'

export interface TimerFilesPlace {
  readonly files: FileSystem
  readonly layout: Pick<StoreLayout, 'root' | 'config' | 'work'>
  readonly logFileBytes?: number | undefined
}

/** What the timer files refer to. */
export interface TimedLog {
  /** End of the commit log. */
  readonly endOffset: number
  /** The queue offset of a message; undefined when the commit log no longer has it. */
  readonly queueOffsetOf: (record: Readonly<TimerRecord>) => number | undefined
}

export class TimerFiles {
  readonly wheel = new TimerWheel()
  readonly log: TimerLog
  /** As of the last save; undefined when there was none. */
  readonly saved: TimerCheck | undefined
  /** The next message of the timer topic to enter. */
  readonly queueOffset: number
  /** The earliest slot of the records that the wheel did not know; infinite when there are none. */
  #firstSlotMs = Number.POSITIVE_INFINITY
  /**
   * The last slot with a message that is due earlier: it was entered after the clock was set back.
   */
  earlySlotMs = 0
  #savedCheck: Buffer | undefined
  readonly #files: FileSystem
  readonly #wheelFd: number
  readonly #checkFd: number
  /** The timer log is on the disk up to here. */
  #syncedPosition: number
  /** A sync up to here may have failed, in this process or an earlier one. */
  #attemptedPosition: number

  /** @throws {StoreError} `STORE_FORM_UNSUPPORTED`, `STORE_FILE_INVALID`, or a system error */
  constructor({ files, layout, logFileBytes }: TimerFilesPlace, commitLog: TimedLog) {
    this.#files = files
    const check = readWholeFile(files, checkPath(layout)) ?? Buffer.alloc(0)
    this.saved = readTimerCheck(check)
    if (this.saved !== undefined) {
      if (!isOffset(this.saved.nextSlotMs)) {
        const message = `${checkPath(layout)} has an invalid time`
        throw new StoreError('STORE_FILE_INVALID', message)
      }
      this.#savedCheck = check
    }
    this.log = new TimerLog(files, {
      directory: join(layout.root, 'timerlog'),
      workDirectory: layout.work,
      fileBytes: logFileBytes,
    })
    const wheelPath = join(layout.root, 'timerwheel')
    // With `timerWheelSnapshotFlush`, RocketMQ writes other files and leaves this one as it was.
    const hasSnapshots = files.list(layout.root).some((name) => /^timerwheel\.\d+$/.test(name))
    const hasFile = files.exists(wheelPath)
    const hasWheel = hasFile && !hasSnapshots
    if (!hasFile) makeWheelFile(files, wheelPath, layout.work)
    this.#wheelFd = files.open(wheelPath, 'write')
    if (hasWheel) this.wheel.load(files, this.#wheelFd)
    this.queueOffset = this.#recover(commitLog, hasWheel)
    this.#attemptedPosition = this.log.writtenPosition
    this.#syncedPosition = Math.min(this.saved?.logPosition ?? 0, this.#attemptedPosition)
    files.makeDirectory(layout.config)
    this.#checkFd = files.open(checkPath(layout), 'create')
  }

  /** The content of `config/timercheck`; undefined before the first save. */
  get savedCheck(): Buffer | undefined {
    return this.#savedCheck
  }

  /** The first slot that may have undelivered messages. */
  nextSlotMs(nowMs: number): number {
    // A process that ended before its first save may have left messages.
    return this.saved?.nextSlotMs ?? Math.min(this.#firstSlotMs, nowMs)
  }

  /**
   * Writes the wheel, and again everything of a save that did not get to its check.
   * @returns the descriptors to sync before {@link writeCheck}
   */
  write(): number[] {
    this.log.write()
    this.wheel.write(this.#files, this.#wheelFd)
    this.log.rewrite(this.#syncedPosition, this.#attemptedPosition)
    this.#attemptedPosition = this.log.writtenPosition
    return [...this.log.fdsFrom(this.#syncedPosition), this.#wheelFd]
  }

  /** Writes how far the broker has come. @returns the descriptor to sync */
  writeCheck(check: Readonly<TimerCheck>): number {
    this.#syncedPosition = this.#attemptedPosition
    this.wheel.noteSynced()
    const bytes = encodeTimerCheck(check, systemClock())
    const range = { start: 0, lengthBytes: bytes.length, position: 0 }
    writeFully(this.#files, this.#checkFd, bytes, range)
    this.#savedCheck = bytes
    return this.#checkFd
  }

  close(): void {
    this.log.close()
    this.#files.close(this.#wheelFd)
    this.#files.close(this.#checkFd)
  }

  /** Enters the records that the wheel does not know. @returns the queue offset to continue at */
  #recover({ endOffset, queueOffsetOf }: TimedLog, hasWheel: boolean): number {
    const { log, wheel, saved } = this
    const newest = createTimerRecord()
    let isFound = false
    const enter = (record: TimerRecord, position: number): boolean => {
      // After a power loss the timer log may know messages that the commit log has lost.
      if (record.physicalOffset >= endOffset) return false
      wheel.enter(record, position)
      Object.assign(newest, record)
      isFound = true
      const isEarly = !record.isRoll && record.dueMs > 0 && record.dueMs <= record.slotMs
      if (isEarly) this.earlySlotMs = Math.max(this.earlySlotMs, record.slotMs)
      this.#firstSlotMs = Math.min(this.#firstSlotMs, record.slotMs)
      return true
    }
    log.recover(hasWheel ? (saved?.logPosition ?? 0) : 0, enter)
    if (hasWheel && wheel.leadsBeyond(log.writtenPosition)) {
      wheel.clear()
      log.recover(0, enter)
    }
    const next = isFound ? (queueOffsetOf(newest) ?? -1) + 1 : 0
    return Math.max(next, saved?.queueOffset ?? 0)
  }
}

function checkPath(layout: Pick<StoreLayout, 'config'>): string {
  return join(layout.config, 'timercheck')
}

/** The file gets its name when it has its full length, which RocketMQ requires. */
function makeWheelFile(files: FileSystem, path: string, workDirectory: string): void {
  files.makeDirectory(workDirectory)
  const unfinished = join(workDirectory, 'timerwheel')
  const fd = files.open(unfinished, 'create')
  try {
    files.setLength(fd, TIMER_WHEEL_BYTES)
  } finally {
    files.close(fd)
  }
  files.rename(unfinished, path)
}
