/**
 * Topics that were deleted while the log still contains their messages:
 *
 *   <root>/agena/deleted.json    [["Orders",4096],…]    topic, physical offset
 *
 * Messages of the topic before that offset have no queue any more. Without this file they would get
 * their queues back whenever queues are rebuilt from the log. It is written after the log was
 * flushed up to the offset, so that no other message can get there. Java does not know the file.
 * After a crash it rebuilds the queues of deleted topics (CommitLog.recoverAbnormally), and a new
 * topic of that name contains the old messages.
 */
import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'

export interface TopicDeletion {
  readonly topic: string
  /** Messages before this physical offset are deleted. */
  readonly untilOffset: number
}

export class DeletedTopics {
  readonly #files: FileSystem
  readonly #workDirectory: string
  readonly #untilOffsets: Map<string, number>
  /** Whether the file has to be written again. */
  #isCorrupt: boolean

  /**
   * Loads the file. If it is corrupt, the broker's table of the same deletions replaces it.
   * @throws {StoreError} `STORE_FILE_INVALID` when that cannot be read either
   */
  constructor(files: FileSystem, workDirectory: string) {
    this.#files = files
    this.#workDirectory = workDirectory
    const content = readWholeFile(files, pathIn(workDirectory))
    const own = content === undefined ? [] : rowsOf(parseJson(content))
    const rows = own ?? loadBrokerRows(files, workDirectory)
    if (rows === undefined) {
      const advice = 'restore it from a backup, or remove it and let deleted topics return'
      throw new StoreError('STORE_FILE_INVALID', `${pathIn(workDirectory)} is corrupt: ${advice}`)
    }
    this.#isCorrupt = own === undefined
    this.#untilOffsets = new Map(rows)
  }

  /** All records at or after this physical offset are valid. */
  get endOffset(): number {
    return Math.max(0, ...this.#untilOffsets.values())
  }

  /** Topics that were deleted at a later physical offset. */
  behind(offset: number): string[] {
    const deletions = [...this.#untilOffsets]
    return deletions.filter(([, untilOffset]) => untilOffset > offset).map(([topic]) => topic)
  }

  /** The physical offset before which the messages of a topic are deleted; 0 for none. */
  untilOffsetOf(topic: string): number {
    return this.#untilOffsets.get(topic) ?? 0
  }

  /** Whether the record at a physical offset was deleted with its topic. */
  has(topic: string, physicalOffset: number): boolean {
    return physicalOffset < this.untilOffsetOf(topic)
  }

  /** Adds deletions durably. */
  add(deletions: readonly TopicDeletion[]): void {
    for (const { topic, untilOffset } of deletions) this.#untilOffsets.set(topic, untilOffset)
    this.#save()
  }

  /**
   * Adapts the deletions to the log, durably. Lowers those past its end, since new messages will
   * be written there. Drops those before its start, unless the store has named streams or a
   * tier: what those keep outlives the local log, and may be older than a deletion.
   */
  fit(log: { startOffset: number; endOffset: number }): void {
    const { endOffset } = log
    const has = (name: string) => this.#files.exists(join(this.#workDirectory, name))
    const startOffset = has('streams') || has('tier.json') ? 0 : log.startOffset
    let isChanged = this.#isCorrupt
    for (const [topic, untilOffset] of [...this.#untilOffsets]) {
      if (untilOffset > startOffset && untilOffset <= endOffset) continue
      isChanged = true
      if (untilOffset <= startOffset) this.#untilOffsets.delete(topic)
      else this.#untilOffsets.set(topic, endOffset)
    }
    if (isChanged) this.#save()
  }

  #save(): void {
    const path = pathIn(this.#workDirectory)
    const content = Buffer.from(`${JSON.stringify([...this.#untilOffsets])}\n`)
    replaceSmallFile(this.#files, { path, workDirectory: this.#workDirectory }, content)
    this.#isCorrupt = false
  }
}

function pathIn(workDirectory: string): string {
  return join(workDirectory, 'deleted.json')
}

type Rows = readonly (readonly [topic: string, untilOffset: number])[]

function loadBrokerRows(files: FileSystem, workDirectory: string): Rows | undefined {
  const content = readWholeFile(files, join(workDirectory, 'topic-deletions.json'))
  const table = content && parseJson(content)
  if (typeof table !== 'object' || table === null) return undefined
  const confirmed = Object.entries(table).filter(([, entry]) => entry?.isConfirmed !== false)
  return rowsOf(confirmed.map(([topic, entry]) => [topic, entry?.offset]))
}

function rowsOf(value: unknown): Rows | undefined {
  const isRow = (row: unknown): boolean =>
    Array.isArray(row) && typeof row[0] === 'string' && Number.isSafeInteger(row[1]) && row[1] >= 0
  return Array.isArray(value) && value.every(isRow) ? value : undefined
}

/** Undefined for anything but JSON. The decoder drops the byte order mark of an editor. */
function parseJson(content: Buffer): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(content))
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
