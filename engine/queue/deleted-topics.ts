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
import {
  fieldsOf,
  isCount,
  isFlag,
  isObject,
  listOf,
  orMissing,
  parseJson,
} from '../base/json-checks.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { corruptJson, type JsonOf, loadJson, saveJson } from '../file/json-files.ts'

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
  #isCorrupt = false

  /**
   * Loads the file. If it is corrupt, the broker's table of the same deletions replaces it.
   * @throws {StoreError} `STORE_FILE_INVALID` when that cannot be read either
   */
  constructor(files: FileSystem, workDirectory: string) {
    this.#files = files
    this.#workDirectory = workDirectory
    const rows = loadJson(files, workDirectory, 'deleted.json', () => {
      this.#isCorrupt = true
      return loadBrokerRows(files, workDirectory)
    })
    this.#untilOffsets = new Map(rows)
  }

  /** All records at or after this physical offset are valid. */
  get endOffset(): number {
    return [...this.#untilOffsets.values()].reduce((last, one) => Math.max(last, one), 0)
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
   * Adapts the deletions to the log, durably. Drops those that have expired, and lowers those past
   * its end, since new messages will be written there.
   */
  fit({ startOffset, endOffset }: { startOffset: number; endOffset: number }): void {
    const expired = this.expire(startOffset)
    const cut = this.behind(endOffset)
    for (const topic of cut) this.#untilOffsets.set(topic, endOffset)
    if (this.#isCorrupt || expired.length + cut.length > 0) this.#save()
  }

  /**
   * Drops and returns the deletions before the start of the log, unless the store has
   * named streams or a tier: what those keep outlives the local log, and may be older than a
   * deletion. It writes nothing, because the disk may be full.
   */
  expire(logStartOffset: number): TopicDeletion[] {
    const has = (name: string) => this.#files.exists(join(this.#workDirectory, name))
    const startOffset = has('streams') || has('tier.json') ? 0 : logStartOffset
    const expired = [...this.#untilOffsets]
      .filter(([, untilOffset]) => untilOffset <= startOffset)
      .map(([topic, untilOffset]) => ({ topic, untilOffset }))
    for (const { topic } of expired) this.#untilOffsets.delete(topic)
    return expired
  }

  #save(): void {
    saveJson(this.#files, this.#workDirectory, 'deleted.json', [...this.#untilOffsets])
    this.#isCorrupt = false
  }
}

const areBrokerEntries = listOf(fieldsOf({ offset: isCount, isConfirmed: orMissing(isFlag) }))

function loadBrokerRows(files: FileSystem, workDirectory: string): JsonOf<'deleted.json'> {
  const content = readWholeFile(files, join(workDirectory, 'topic-deletions.json'))
  const table = content && parseJson(content, isObject)
  const entries = table && Object.values(table)
  if (table === undefined || !areBrokerEntries(entries))
    throw corruptJson(workDirectory, 'deleted.json')
  return Object.keys(table).flatMap((topic, at) => {
    const { offset, isConfirmed = true } = entries[at]!
    return isConfirmed ? [[topic, offset] as const] : []
  })
}
