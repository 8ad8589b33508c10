/**
 * The lite topics from which clients of exclusive groups were evicted, in
 * `agena/lite-evictions.json`. Node.js and Python ignore the notice, and go on repeating these
 * names. Without this table, the next master would give a name to whoever repeats it first.
 */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { type JsonShape, list, text } from '../../protocol/json-shape.ts'
import type { EvictionTable } from '../../protocol/lite-rules.ts'
import { objectFormat, SavedMap } from '../base/saved-map.ts'
import type { ReplicatedTable } from '../base/table.ts'

const NameList = list(text)
const NameSet: JsonShape<Set<string>> = {
  read: (...input) => new Set(NameList.read(...input)),
  write: (names) => NameList.write([...names]),
}
const NO_NAMES: ReadonlySet<string> = new Set()

export function clientKeyOf(group: string, clientId: string): string {
  return `${group}@${clientId}`
}

/** By {@link clientKeyOf}. The oldest name comes first. */
export class Evictions extends SavedMap<Set<string>> implements EvictionTable, ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'lite-evictions'

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(work: string, logger: Logger) {
    super({ path: join(work, 'lite-evictions.json'), format: objectFormat(NameSet), logger })
  }

  get clientKeys(): Iterable<string> {
    return this.byKey.keys()
  }

  of(key: string): ReadonlySet<string> {
    return this.byKey.get(key) ?? NO_NAMES
  }

  /** @param countMax beyond so many names of the client, its oldest is forgotten */
  add(key: string, name: string, countMax: number): void {
    const names = this.byKey.get(key) ?? new Set()
    this.setEntry(key, names.add(name))
    if (names.size > countMax) this.remove(key, names.values().next().value!)
  }

  remove(key: string, name: string): void {
    const names = this.byKey.get(key)
    if (names?.delete(name) !== true) return
    this.setEntry(key, names.size > 0 ? names : undefined)
  }

  removeClient(key: string): void {
    if (this.byKey.has(key)) this.setEntry(key, undefined)
  }
}
