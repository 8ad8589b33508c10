/**
 * The ledger in `agena/shard-ledger.jsonl` of the data directory. The first line has its id, and
 * each save appends a line with the changed entries. Only its owner may read it: it has passwords.
 */
import { randomUUID } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { changeStoreFile, replaceStoreFile } from '../../../engine/file/store-writes.ts'
import type { LedgerEntry } from '../../broker/sharing/shard-link.ts'
import { ShardError } from './errors.ts'
import { Ledger } from './ledger.ts'
import { holdsFirstStore, ledgerPath, shardDirectory } from './shard-directories.ts'

const FILE_MODE = 0o600
/** The file is rewritten when it has twice as many entries as the ledger, and this many more. */
const SURPLUS_COUNT_MAX = 1000

export class LedgerFile {
  readonly path: string
  readonly ledger: Ledger
  /** Whether there was no file at the start. */
  readonly isNew: boolean
  readonly #dataDirectory: string
  readonly #logger: Logger
  /** Number of entries in the file; undefined when nothing may be appended to it. */
  #entryCount: number | undefined
  #savedVersion: number | undefined
  #failure: string | undefined

  /** @throws {ShardError} `SHARDS_LEDGER_UNREADABLE` */
  static async open(dataDirectory: string, logger: Logger): Promise<LedgerFile> {
    const path = ledgerPath(dataDirectory)
    try {
      return new LedgerFile(dataDirectory, logger, await readFile(path, 'utf8'))
    } catch (cause) {
      if (systemErrorCode(cause) === 'ENOENT') return new LedgerFile(dataDirectory, logger)
      // The parser's message would quote the file, and so perhaps a password.
      const why = cause instanceof SyntaxError ? 'it is corrupt' : describeError(cause)
      const message = `cannot read ${path}: ${why}. Without it, the shards' tables are merged anew`
      throw new ShardError('SHARDS_LEDGER_UNREADABLE', message)
    }
  }

  private constructor(dataDirectory: string, logger: Logger, contents?: string) {
    this.path = ledgerPath(dataDirectory)
    this.isNew = contents === undefined
    this.#dataDirectory = dataDirectory
    this.#logger = logger
    if (contents === undefined) {
      this.ledger = new Ledger(randomUUID())
      return
    }
    // A crash may have left an unfinished line, which no shard has been told of.
    const [head = '', ...lines] = contents.split('\n').slice(0, -1)
    const { id } = JSON.parse(head) as { id?: unknown }
    const entries = lines.flatMap((line) => JSON.parse(line) as LedgerEntry[])
    if (typeof id !== 'string' || !entries.every(isEntry)) throw new SyntaxError('no ledger')
    this.ledger = new Ledger(id, entries)
    this.#entryCount = contents.endsWith('\n') ? entries.length : undefined
    this.#savedVersion = this.ledger.version
  }

  /**
   * Saves the ledger as it is at the call. Do not call it again before it has ended.
   * @param changed the entries that have changed since the last call
   * @returns false when that failed, which is logged
   */
  async save(changed: readonly LedgerEntry[]): Promise<boolean> {
    const { version } = this.ledger
    if (version === this.#savedVersion) return true
    try {
      await this.#write(changed)
      this.#savedVersion = version
      this.#failure = undefined
      return true
    } catch (error) {
      const failure = `cannot save ${this.path}: ${describeError(error)}`
      if (failure !== this.#failure) this.#logger.error(failure)
      this.#failure = failure
      return false
    }
  }

  async #write(changed: readonly LedgerEntry[]): Promise<void> {
    const { id, size } = this.ledger
    const count = (this.#entryCount ?? Number.POSITIVE_INFINITY) + changed.length
    this.#entryCount = undefined
    if (count <= 2 * size + SURPLUS_COUNT_MAX) {
      const isAppended = await this.#append(changed)
      if (isAppended) this.#entryCount = count
      if (isAppended) return
    }
    const { entries } = this.ledger
    const contents = `${JSON.stringify({ id })}\n${JSON.stringify(entries)}\n`
    const isConverted = await holdsFirstStore(this.#dataDirectory)
    const { work } = storeLayout(shardDirectory(this.#dataDirectory, 0, isConverted))
    await replaceStoreFile(this.path, contents, FILE_MODE, work)
    this.#entryCount = entries.length
  }

  /** @returns false when the file has to be replaced */
  async #append(entries: readonly LedgerEntry[]): Promise<boolean> {
    const line = Buffer.from(`${JSON.stringify(entries)}\n`)
    let endBytes: number | undefined
    try {
      return await changeStoreFile(this.path, 'r+', async (file) => {
        endBytes ??= (await file.stat()).size
        const { bytesWritten } = await file.write(line, 0, line.length, endBytes)
        return bytesWritten === line.length
      })
    } catch (error) {
      this.#logger.warn(`cannot add to ${this.path}, so it is replaced: ${describeError(error)}`)
      return false
    }
  }
}

function isEntry(entry: Partial<LedgerEntry> | null): boolean {
  const { table, key, value = '', version, deletedIn } = entry ?? {}
  const isNumbered = Number.isInteger(version) && Number.isInteger(deletedIn)
  return isNumbered && [table, key, value].every((text) => typeof text === 'string')
}
