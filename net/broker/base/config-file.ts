/**
 * A table that the broker keeps as a file in RocketMQ's format in `config/` (ConfigManager). It is
 * read at start and replaced as a whole after changes; `.bak` holds the previous file. Changed
 * entries of a large table are written into the file, see `table-room.ts`.
 */
import { readFileSync } from 'node:fs'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { renameStoreFile, replaceStoreFile } from '../../../engine/file/store-writes.ts'
import { decodeFile } from '../../protocol/json-file.ts'
import { encodeBody, type JsonShape } from '../../protocol/json-shape.ts'
import { ConfigFileError } from './config-file-error.ts'
import { type TableAdditions, TableRoom } from './table-room.ts'

const BACKUP_SUFFIX = '.bak'
/** An unreadable file is renamed to this, so that nothing in it is lost. */
const BROKEN_SUFFIX = '.broken'

export interface ConfigFileParts<T> {
  readonly path: string
  readonly shape: JsonShape<T>
  /** The present table, or its JSON. Only one in pieces gets room for {@link additions}. */
  readonly content: () => T | Buffer | Buffer[]
  /**
   * The present version and these entries of the table's last member, which may have thousands.
   * @default the file is replaced for every change
   */
  readonly additions?: (names: readonly string[]) => TableAdditions
  /** Whether the file is created only for the first change. @default false */
  readonly isOptional?: boolean
  readonly logger: Logger
}

export class ConfigFile<T> {
  readonly #parts: ConfigFileParts<T>
  /** The table has changes that neither the file nor a save in progress has. */
  #isStale: boolean
  /** The save in progress. */
  #saving: Promise<boolean> | undefined
  /** The save that begins when {@link #saving} has ended. */
  #next: Promise<boolean> | undefined
  /** Room in the file for further entries. */
  #room: TableRoom | undefined
  /** The entries that the next save has to write; undefined when it has to write everything. */
  #changedEntries: Set<string> | undefined

  constructor(parts: ConfigFileParts<T>) {
    this.#parts = parts
    this.#isStale = parts.isOptional !== true
  }

  /**
   * Reads the file, or its backup when the file is missing, empty or broken. Returns undefined when
   * there is neither.
   * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` when only broken files are there. A table
   *   that began empty would soon replace them. Also when the system cannot read a file.
   */
  load(): T | undefined {
    const { path, logger } = this.#parts
    const own = this.#read(path)
    if (own.table !== undefined) {
      this.#isStale = false
      return own.table
    }
    const backup = this.#read(`${path}${BACKUP_SUFFIX}`)
    if (backup.table === undefined) {
      const problems = [own.problem, backup.problem].filter((problem) => problem !== undefined)
      if (problems.length === 0) return undefined
      throw new ConfigFileError('BROKER_TABLE_UNREADABLE', problems.join('; '))
    }
    logger.warn(`${own.problem ?? `${path} is missing or empty`}: its backup is used`)
    this.#isStale = true
    // The next save backs up the file at this path, which must not be the broken one.
    if (pathExists(path)) renameStoreFile(path, `${path}${BROKEN_SUFFIX}`)
    return backup.table
  }

  /**
   * Marks the table as changed.
   * @param entry name of the only entry that was added or changed. @default anything may differ
   */
  noteChange(entry?: string): void {
    if (entry === undefined) this.#changedEntries = undefined
    else this.#changedEntries?.add(entry)
    this.#isStale = true
  }

  /**
   * Writes all changes so far to the disk. Calls that come while a save is in progress share the
   * next one.
   * @returns false when that failed, which is logged. The next call tries again.
   */
  save(): Promise<boolean> {
    if (!this.#isStale) return this.#saving ?? Promise.resolve(true)
    this.#next ??= this.#saveAfter(this.#saving)
    return this.#next
  }

  async #saveAfter(before: Promise<boolean> | undefined): Promise<boolean> {
    // Changes of one event-loop tick are saved together, and so are those that come during a save.
    await before
    const own = this.#next
    this.#saving = own
    this.#next = undefined
    const isSaved = await this.#saveOnce()
    if (this.#saving === own) this.#saving = undefined
    return isSaved
  }

  async #saveOnce(): Promise<boolean> {
    const { path, logger } = this.#parts
    const changed = this.#changedEntries
    this.#isStale = false
    this.#changedEntries = new Set()
    try {
      if (changed === undefined || !(await this.#add([...changed]))) await this.#replace()
      return true
    } catch (error) {
      this.#isStale = true
      this.#changedEntries = undefined
      logger.error(`cannot save ${path}: ${describeError(error)}`)
      return false
    }
  }

  /** Writes entries into the room of the file. @returns false when the file has to be replaced */
  async #add(names: readonly string[]): Promise<boolean> {
    const { path, additions, logger } = this.#parts
    if (this.#room === undefined || additions === undefined) return false
    try {
      return await this.#room.add(additions(names))
    } catch (error) {
      logger.warn(`cannot add to ${path}, so it is replaced: ${describeError(error)}`)
      return false
    }
  }

  async #replace(): Promise<void> {
    const { path, shape, content, additions } = this.#parts
    const present = content()
    const table =
      Buffer.isBuffer(present) || isPieces(present) ? present : encodeBody(shape, present)
    const made =
      additions !== undefined && isPieces(table) ? TableRoom.make(path, table) : undefined
    this.#room = undefined
    await replaceStoreFile(path, made?.contents ?? table)
    this.#room = made?.room
  }

  /** Returns neither a table nor a problem for a missing or empty file. */
  #read(path: string): { readonly table?: T; readonly problem?: string } {
    const body = readTable(path)
    if (body.length === 0) return {}
    try {
      const misspelt: string[] = []
      const table = decodeFile(this.#parts.shape, body, misspelt)
      for (const sentence of misspelt) this.#parts.logger.warn(`${path}: ${sentence}`)
      return { table }
    } catch (error) {
      return { problem: `cannot read ${path}: ${describeError(error)}` }
    }
  }
}

function isPieces(content: unknown): content is Buffer[] {
  return Array.isArray(content) && Buffer.isBuffer(content[0])
}

/** A failed read does not show that the file is broken, and its backup lacks the last change. */
function readTable(path: string): Buffer {
  try {
    return pathExists(path) ? readFileSync(path) : Buffer.alloc(0)
  } catch (cause) {
    const message = `cannot read ${path}: ${describeError(cause)}. If that lasts, move it away`
    throw new ConfigFileError('BROKER_TABLE_UNREADABLE', message, { cause })
  }
}
