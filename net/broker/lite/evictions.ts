/**
 * The lite topics from which clients of exclusive groups were evicted, in
 * `agena/lite-evictions.json`. Node.js and Python ignore the notice, and go on repeating these
 * names. The next master knows no subscriptions, and would give a name to whoever repeats it first.
 */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import {
  decodeBody,
  encodeBody,
  type JsonShape,
  list,
  text,
  textMap,
} from '../../protocol/json-shape.ts'
import { ConfigFile } from '../base/config-file.ts'
import { EncodedEntries } from '../base/encoded-entries.ts'
import { entriesOf, type ReplicatedTable, replaceEntries, type TableKeys } from '../base/table.ts'
import { TableJournal } from '../base/table-journal.ts'

const NameList = list(text)
const NameSet: JsonShape<Set<string>> = {
  read: (...input) => new Set(NameList.read(...input)),
  write: (names) => NameList.write([...names]),
}
/** By {@link clientKeyOf}. The oldest name comes first. */
const EvictionTable = textMap(NameSet)
const NO_NAMES: ReadonlySet<string> = new Set()

export function clientKeyOf(group: string, clientId: string): string {
  return `${group}@${clientId}`
}

export class Evictions implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'lite-evictions'
  readonly journal = new TableJournal()
  readonly #file: ConfigFile<Map<string, Set<string>>>
  readonly #names: Map<string, Set<string>>
  readonly #encoded = new EncodedEntries((key) => {
    const names = this.#names.get(key)
    return names && JSON.stringify([...names])
  })

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(work: string, logger: Logger) {
    const path = join(work, 'lite-evictions.json')
    const content = () => Buffer.concat(this.#encoded.pieces() ?? [Buffer.from('{}')])
    this.#file = new ConfigFile({ path, shape: EvictionTable, content, isOptional: true, logger })
    this.#names = this.#file.load() ?? new Map()
    for (const key of this.#names.keys()) this.#encoded.note(key)
  }

  get clientKeys(): Iterable<string> {
    return this.#names.keys()
  }

  of(key: string): ReadonlySet<string> {
    return this.#names.get(key) ?? NO_NAMES
  }

  /** @param countMax beyond so many names of the client, its oldest is forgotten */
  add(key: string, name: string, countMax: number): void {
    const names = this.#names.get(key) ?? new Set()
    this.#names.set(key, names.add(name))
    if (names.size > countMax) this.remove(key, names.values().next().value!)
    this.#noteChange(key)
  }

  remove(key: string, name: string): void {
    const names = this.#names.get(key)
    if (names?.delete(name) !== true) return
    if (names.size === 0) this.#names.delete(key)
    this.#noteChange(key)
  }

  removeClient(key: string): void {
    if (this.#names.delete(key)) this.#noteChange(key)
  }

  snapshot(keys: TableKeys): Buffer {
    return encodeBody(EvictionTable, entriesOf(this.#names, keys))
  }

  adopt(snapshot: Buffer, keys: TableKeys): void {
    const adopted = decodeBody(EvictionTable, snapshot)
    for (const key of [...(keys ?? this.#names.keys()), ...adopted.keys()]) this.#noteChange(key)
    replaceEntries(this.#names, adopted, keys)
  }

  save(): Promise<boolean> {
    return this.#file.save()
  }

  #noteChange(key: string): void {
    this.#encoded.note(key)
    this.#file.noteChange()
    this.journal.note(key)
  }
}
