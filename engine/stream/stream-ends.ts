/**
 * Where the deleted events of each stream end. The log no longer tells that, so this file is not
 * derived: a backup has it, and it is written before a segment is deleted. It exists from the first
 * use of streams on, and is a sequence of blocks with checksums:
 *
 *     root/agena/stream-ends
 *     ┌────────────────────────────────────────────────────────────────────────┐ 0
 *     │ physical offset before which the events are deleted            float64 │
 *     │ 2 in the last block for that offset, otherwise 0               uint8   │
 *     ├────────────────────────────────────────────────────────────────────────┤ 9, each stream:
 *     │ offset after its deleted events                                uint48  │
 *     │ length of the topic; 0 for that of the entry before            uint16  │
 *     │ length of the escaped name                                     uint16  │
 *     │ topic, name                                                            │
 *     └────────────────────────────────────────────────────────────────────────┘
 *
 * Little-endian. A deletion appends the streams that it concerns. When the file has doubled, it is
 * replaced. The file and the saved table are two copies: a start restores either from the other.
 * Lite topics have no entry: one without events is as good as released.
 */
import { join } from 'node:path'
import { assert } from '../base/assert.ts'
import { KIB } from '../base/units.ts'
import { type FileSystem, openIfExists } from '../file/file-system.ts'
import { BlockFile, replaceBlockFile } from './checked-blocks.ts'
import { STEP_COUNT, type Steps } from './stream-steps.ts'
import type { StreamTable, StreamTopic } from './stream-table.ts'

const IS_LAST_AT = 8
const LAST = 2
/** Instead of {@link LAST}, from a release whose replay could skip the first events of a stream. */
const SUSPECT_LAST = 1
const ENTRIES_AT = 9
const END_BYTES = 6
const TOPIC_LENGTH_AT = 6
const NAME_LENGTH_AT = 8
const TOPIC_AT = 10
/** A block ends after this many bytes, and the longest entry fits behind them. */
const BLOCK_BYTES = 64 * KIB
const REPLACED_BYTES_MIN = 64 * KIB

export function streamEndsPath(work: string): string {
  return join(work, 'stream-ends')
}

/** The most bytes that the ends of all streams of a table can take. */
export function endsBytesMax({ count, nameEnd, topics }: StreamTable): number {
  const longest = topics.reduce((most, { name }) => Math.max(most, Buffer.byteLength(name)), 0)
  return nameEnd + count * TOPIC_AT + longest * (topics.length > 1 ? count : 1)
}

/** An entry of the file. Mutable, and valid during one call. */
export interface StreamEnd {
  /** The physical offset of its block. */
  startOffset: number
  topic: string
  /** The escaped name is a range of these. */
  readonly bytes: Buffer
  nameStart: number
  nameEnd: number
  end: number
}

export class StreamEnds {
  /** The file has all ends of a log that starts here. */
  completeOffset = 0
  /** It has some of a log that starts here. */
  latestOffset = 0
  /** Whether the file is intact, and lacks only what the next {@link save} is told. */
  isCurrent = false
  /** Whether the loaded ends may lie after events that the log still has. */
  isSuspect = false
  readonly #place: { readonly files: FileSystem; readonly work: string }
  readonly #path: string
  #sizeBytes = 0
  /** Its size when it was last replaced. */
  #baseBytes = 0

  constructor(files: FileSystem, work: string) {
    this.#place = { files, work }
    this.#path = streamEndsPath(work)
  }

  /** Checks the file, and visits the entries of all intact blocks. @returns false if any is not */
  *load(visit?: (entry: StreamEnd) => void): Steps<boolean> {
    const { files } = this.#place
    this.completeOffset = 0
    this.latestOffset = 0
    this.isCurrent = false
    this.isSuspect = false
    const fd = openIfExists(files, this.#path, 'read')
    if (fd === undefined) return true
    try {
      this.#sizeBytes = files.sizeBytes(fd)
      const isIntact = yield* this.#read(new BlockFile(files, fd), visit)
      this.isCurrent = isIntact && this.#sizeBytes > 0 && this.latestOffset === this.completeOffset
      return isIntact
    } finally {
      files.close(fd)
    }
  }

  /**
   * Saves the oldest offsets of the table, durably.
   * @param changed 1 for each stream whose offset the file lacks. @default unknown
   */
  *save(table: StreamTable, startOffset: number, changed?: Uint8Array): Steps {
    assert(
      changed === undefined || (this.#sizeBytes > 0 && startOffset > this.latestOffset),
      'changed ends follow the saved ones of an earlier start of the log',
    )
    const isSmall = this.#sizeBytes < Math.max(2 * this.#baseBytes, REPLACED_BYTES_MIN)
    this.isCurrent = false
    if (changed !== undefined && isSmall) yield* this.#append(table, startOffset, changed)
    else {
      const fill = (file: BlockFile) => writeEnds(file, table, startOffset)
      this.#sizeBytes = yield* replaceBlockFile(this.#place, this.#path, fill)
      this.#baseBytes = this.#sizeBytes
    }
    this.completeOffset = startOffset
    this.latestOffset = startOffset
    this.isCurrent = true
  }

  *#append(table: StreamTable, startOffset: number, changed: Uint8Array): Steps {
    const { files } = this.#place
    const fd = files.open(this.#path, 'write')
    try {
      const file = new BlockFile(files, fd, this.#sizeBytes)
      yield* writeEnds(file, table, startOffset, changed)
      yield { kind: 'sync', fd }
      this.#sizeBytes = file.position
    } catch (error) {
      // The next start would read these ends from the page cache, and take them for durable.
      files.setLength(fd, this.#sizeBytes)
      throw error
    } finally {
      files.close(fd)
    }
  }

  *#read(file: BlockFile, visit: ((entry: StreamEnd) => void) | undefined): Steps<boolean> {
    const bytes = Buffer.alloc(2 * BLOCK_BYTES)
    const entry = { startOffset: 0, topic: '', bytes, nameStart: 0, nameEnd: 0, end: 0 }
    let isIntact = true
    this.#baseBytes = 0
    while (file.position < this.#sizeBytes) {
      const { position } = file
      const block = file.read(bytes)
      if (file.position === position) return false
      isIntact &&= block !== undefined
      if (block === undefined) continue
      entry.startOffset = block.readDoubleLE(0)
      this.latestOffset = entry.startOffset
      this.isSuspect ||= block[IS_LAST_AT] === SUSPECT_LAST
      if (isIntact && block[IS_LAST_AT] !== 0) {
        this.completeOffset = entry.startOffset
        this.#baseBytes ||= file.position
      }
      if (visit !== undefined) visitEntries(block, entry, visit)
      yield
    }
    return isIntact
  }
}

function visitEntries(block: Buffer, entry: StreamEnd, visit: (entry: StreamEnd) => void): void {
  for (let at = ENTRIES_AT; at < block.length; at = entry.nameEnd) {
    const topicBytes = block.readUInt16LE(at + TOPIC_LENGTH_AT)
    entry.end = block.readUIntLE(at, END_BYTES)
    entry.nameStart = at + TOPIC_AT + topicBytes
    entry.nameEnd = entry.nameStart + block.readUInt16LE(at + NAME_LENGTH_AT)
    if (topicBytes > 0) entry.topic = block.toString('utf8', at + TOPIC_AT, entry.nameStart)
    visit(entry)
  }
}

function* writeEnds(
  file: BlockFile,
  table: StreamTable,
  startOffset: number,
  changed?: Uint8Array,
): Steps {
  const block = Buffer.alloc(2 * BLOCK_BYTES)
  block.writeDoubleLE(startOffset, 0)
  let at = ENTRIES_AT
  let latest: StreamTopic | undefined
  const count = changed?.length ?? table.count
  for (let id = 0; id < count; id += 1) {
    if (id % (16 * STEP_COUNT) === 0) yield
    if (changed?.[id] === 0 || table.first(id) === 0 || table.isLite(id)) continue
    const topic = table.topicOf(id)
    const topicBytes = topic === latest ? 0 : block.write(topic.name, at + TOPIC_AT)
    latest = topic
    block.writeUIntLE(table.first(id), at, END_BYTES)
    block.writeUInt16LE(topicBytes, at + TOPIC_LENGTH_AT)
    block.writeUInt16LE(table.nameBytes(id), at + NAME_LENGTH_AT)
    at = table.copyName(id, block, at + TOPIC_AT + topicBytes)
    if (at < BLOCK_BYTES) continue
    file.write(block.subarray(0, at))
    at = ENTRIES_AT
    latest = undefined
  }
  block[IS_LAST_AT] = LAST
  file.write(block.subarray(0, at))
}
