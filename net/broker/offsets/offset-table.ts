/** Committed offsets by `topic@group` and queue id, which can be listed by topic and by group. */
import { isLightName, LIGHT_PREFIX } from '../../../engine/format/light-names.ts'
import { int64, numberMap } from '../../protocol/json-shape.ts'
import { EncodedEntries } from '../base/encoded-entries.ts'

/** Separates topic and group in the table's keys. Only `%LMQ%` names may contain it. */
export const SEPARATOR = '@'

/** The answer for a queue that a group has never committed. */
export const OFFSET_UNKNOWN = -1

const QueueOffsets = numberMap(int64)

export class OffsetTable {
  /** Whoever changes the queues of an entry notes its key here. */
  readonly encoded = new EncodedEntries((key) => {
    const queues = this.#entries.get(key)
    return queues && JSON.stringify(QueueOffsets.write(queues))
  })
  readonly #entries = new Map<string, Map<number, number>>()
  readonly index = new KeyIndex()

  get entries(): ReadonlyMap<string, Map<number, number>> {
    return this.#entries
  }

  /** The queues of an entry, which is added if it is missing. */
  open(key: string): Map<number, number> {
    return this.#entries.get(key) ?? this.set(key, new Map())
  }

  set(key: string, queues: Map<number, number>): Map<number, number> {
    if (!this.#entries.has(key)) this.index.add(key)
    this.#entries.set(key, queues)
    this.encoded.note(key)
    return queues
  }

  delete(key: string): void {
    if (!this.#entries.delete(key)) return
    this.index.delete(key)
    this.encoded.note(key)
  }
}

/** Lists keys `topic@group` by either name. */
export class KeyIndex {
  readonly #keysByTopic = new Map<string, Set<string>>()
  readonly #keysByGroup = new Map<string, Set<string>>()

  add(key: string): void {
    const [topic, group] = topicAndGroup(key)
    this.#keysByTopic.set(topic, (this.#keysByTopic.get(topic) ?? new Set<string>()).add(key))
    this.#keysByGroup.set(group, (this.#keysByGroup.get(group) ?? new Set<string>()).add(key))
  }

  delete(key: string): void {
    const [topic, group] = topicAndGroup(key)
    unlist(this.#keysByTopic, topic, key)
    unlist(this.#keysByGroup, group, key)
  }

  ofTopic(topic: string): string[] {
    return [...(this.#keysByTopic.get(topic) ?? [])]
  }

  ofGroup(group: string): string[] {
    return [...(this.#keysByGroup.get(group) ?? [])]
  }
}

/** The names in a key of the table. */
export function topicAndGroup(key: string): readonly [topic: string, group: string] {
  const groupAt = key.indexOf(SEPARATOR + LIGHT_PREFIX)
  const at = groupAt < 0 && isLightName(key) ? key.lastIndexOf(SEPARATOR) : groupAt
  if (at >= 0) return [key.slice(0, at), key.slice(at + SEPARATOR.length)]
  const [topic = '', group = ''] = key.split(SEPARATOR)
  return [topic, group]
}

function unlist(index: Map<string, Set<string>>, name: string, key: string): void {
  const keys = index.get(name)
  if (keys?.delete(key) === true && keys.size === 0) index.delete(name)
}
