/** A table of progress by key, in a file of `agena/` that its first entry creates. */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { decodeBody, encodeBody, type JsonShape, textMap } from '../../protocol/json-shape.ts'
import { ConfigFile, type ConfigFileParts } from './config-file.ts'
import { EncodedEntries } from './encoded-entries.ts'
import { entriesOf, type ReplicatedTable, replaceEntries, type TableKeys } from './table.ts'
import { TableJournal } from './table-journal.ts'

export class ProgressMap<T> implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name: string
  readonly journal = new TableJournal()
  /** Call {@link noteChange} after each change of an entry. */
  protected readonly byKey: Map<string, T>
  readonly #shape: JsonShape<Map<string, T>>
  readonly #file: ConfigFile<Map<string, T>>
  readonly #encoded: EncodedEntries

  /**
   * @param name of the table among replicas, and of its file
   * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`
   */
  constructor(
    work: string,
    name: string,
    entryShape: JsonShape<T>,
    logger: Logger,
    options: Pick<ConfigFileParts<T>, 'isDisposable'> = {},
  ) {
    const path = join(work, `${name}.json`)
    const content = () => Buffer.concat(this.#encoded.pieces() ?? [Buffer.from('{}')])
    this.name = name
    this.#shape = textMap(entryShape)
    const shape = this.#shape
    this.#file = new ConfigFile({ path, shape, content, isOptional: true, logger, ...options })
    this.byKey = this.#file.load() ?? new Map()
    this.#encoded = new EncodedEntries((key) => {
      const entry = this.byKey.get(key)
      return entry === undefined ? undefined : JSON.stringify(entryShape.write(entry))
    })
    for (const key of this.byKey.keys()) this.#encoded.note(key)
  }

  snapshot(keys: TableKeys): Buffer {
    return encodeBody(this.#shape, entriesOf(this.byKey, keys))
  }

  adopt(snapshot: Buffer, keys: TableKeys): void {
    const adopted = decodeBody(this.#shape, snapshot)
    for (const key of [...(keys ?? this.byKey.keys()), ...adopted.keys()]) this.noteChange(key)
    replaceEntries(this.byKey, adopted, keys)
  }

  save(): Promise<boolean> {
    return this.#file.save()
  }

  protected noteChange(key: string): void {
    this.#encoded.note(key)
    this.#file.noteChange()
    this.journal.note(key)
  }
}
