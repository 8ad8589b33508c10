/**
 * Messages that were cancelled while they waited at a delay level. Their levels skip them.
 *
 * `agena/cancelled-delays` has a line for each, with its level, queue offset and store time:
 *
 *     5 1042 1767225600000
 *
 * The commit log has no place for this. RocketMQ would deliver a tombstone in a level's queue as a
 * message, and one elsewhere would have to be found before its message is due, whichever of the two
 * is read first. RocketMQ ignores this file: when it takes over the store, it delivers the
 * cancelled messages that still wait.
 */
import { fdatasync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { unlessFull } from '../../../engine/file/disk-reserve.ts'
import { type FileSystem, readWholeFile, writeFully } from '../../../engine/file/file-system.ts'
import { replaceSmallFile } from '../../../engine/file/replace-small-file.ts'
import { storeDisk } from '../../../engine/file/store-writes.ts'
import type { TableKeys } from '../base/table.ts'
import { TableJournal } from '../base/table-journal.ts'

const NAME = 'cancelled-delays'
const LINE = /^(\d+) (\d+) (\d+)$/

const syncFile = promisify(fdatasync)

/** A message of the schedule topic. The store time tells it from a later one at its offset. */
export interface DelayedPosition {
  readonly queueOffset: number
  readonly storeTimestampMs: number
}

interface Cancellation extends DelayedPosition {
  readonly level: number
}

export class CancelledDelays {
  /** By line. */
  readonly journal = new TableJournal()
  readonly #files: FileSystem
  readonly #directory: string
  readonly #path: string
  readonly #deliveredOffset: (level: number) => number
  /** By line. */
  readonly #cancelled = new Map<string, Cancellation>()
  /** Adopted lines that the file lacks. */
  #unsaved: string[] = []
  #fd: number | undefined
  #writtenBytes = 0

  /**
   * @param directory the store's folder for files that RocketMQ does not know
   * @param deliveredOffset the queue offset up to which a level is delivered, as saved
   */
  constructor(directory: string, deliveredOffset: (level: number) => number) {
    this.#files = storeDisk(directory)
    this.#directory = directory
    this.#path = join(directory, NAME)
    this.#deliveredOffset = deliveredOffset
    const content = readWholeFile(this.#files, this.#path)
    if (content === undefined) return
    this.#note(content)
    // Removes the lines of messages that are delivered, and a last one without its end.
    const rest = this.snapshot(undefined)
    const place = { path: this.#path, workDirectory: directory }
    const isReplaced = unlessFull(() => replaceSmallFile(this.#files, place, rest))
    this.#writtenBytes = isReplaced ? rest.length : content.lastIndexOf('\n') + 1
  }

  has(level: number, position: DelayedPosition): boolean {
    return this.#cancelled.size > 0 && this.#cancelled.has(lineOf(level, position))
  }

  /**
   * Cancels a message at once. Resolves when that is on the disk.
   * @throws the system's error. The message is not cancelled when its line could not be written
   */
  async add(level: number, { queueOffset, storeTimestampMs }: DelayedPosition): Promise<void> {
    const line = lineOf(level, { queueOffset, storeTimestampMs })
    const fd = this.#append([line])
    this.#cancelled.set(line, { level, queueOffset, storeTimestampMs })
    this.journal.note(line)
    await syncFile(fd)
  }

  /** These lines, or all, as in the file. */
  snapshot(lines: TableKeys): Buffer {
    const known = lines?.filter((line) => this.#cancelled.has(line)) ?? this.#cancelled.keys()
    return contentOf([...known])
  }

  /**
   * Adds the lines of a master. Those that it lacks stay: it forgets the messages that it has
   * passed, and this broker may be behind it when it takes its place.
   */
  adopt(snapshot: Buffer): void {
    this.#unsaved = this.#unsaved.concat(this.#note(snapshot))
  }

  /** Writes the adopted lines. @returns false when that failed */
  async save(logger: Logger): Promise<boolean> {
    const lines = this.#unsaved
    if (lines.length === 0) return true
    this.#unsaved = []
    try {
      await syncFile(this.#append(lines))
      return true
    } catch (error) {
      this.#unsaved = lines.concat(this.#unsaved)
      logger.error(`cannot save ${this.#path}: ${describeError(error)}`)
      return false
    }
  }

  /** Forgets messages that no restart will read again. @param offsets by level */
  forgetBefore(offsets: ReadonlyMap<number, number>): void {
    if (this.#cancelled.size === 0) return
    for (const [line, { level, queueOffset }] of this.#cancelled) {
      if (queueOffset < (offsets.get(level) ?? 0)) this.#cancelled.delete(line)
    }
    if (this.#cancelled.size > 0 || this.#fd === undefined) return
    this.#files.setLength(this.#fd, 0)
    this.#writtenBytes = 0
  }

  close(): void {
    if (this.#fd !== undefined) this.#files.close(this.#fd)
    this.#fd = undefined
  }

  /** After an error, the next lines replace what was written of these. @returns the file */
  #append(lines: readonly string[]): number {
    const content = contentOf(lines)
    this.#fd ??= this.#open()
    const range = { start: 0, lengthBytes: content.length, position: this.#writtenBytes }
    writeFully(this.#files, this.#fd, content, range)
    this.#writtenBytes += content.length
    return this.#fd
  }

  #open(): number {
    this.#files.makeDirectory(this.#directory)
    const fd = this.#files.open(this.#path, 'create')
    this.#files.syncDirectory(this.#directory)
    return fd
  }

  /** @returns the lines that are new, and whose messages are not delivered */
  #note(content: Buffer): string[] {
    return content
      .toString('latin1')
      .split('\n')
      .filter((line) => {
        const [level, queueOffset, storeTimestampMs] = (LINE.exec(line) ?? []).slice(1).map(Number)
        if (level === undefined || queueOffset === undefined) return false
        if (queueOffset < this.#deliveredOffset(level) || this.#cancelled.has(line)) return false
        this.#cancelled.set(line, { level, queueOffset, storeTimestampMs: storeTimestampMs! })
        return true
      })
  }
}

function contentOf(lines: readonly string[]): Buffer {
  return Buffer.from(lines.map((line) => `${line}\n`).join(''))
}

function lineOf(level: number, { queueOffset, storeTimestampMs }: DelayedPosition): string {
  return `${level} ${queueOffset} ${storeTimestampMs}`
}
