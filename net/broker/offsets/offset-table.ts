/** Committed offsets by `topic@group` and queue id, which can be listed by topic and by group. */

import type { Logger } from '../../../engine/base/logger.ts'
import { isLightName, LIGHT_PREFIX } from '../../../engine/format/light-names.ts'
import { int64, numberMap } from '../../protocol/json-shape.ts'
import { EncodedEntries } from '../base/encoded-entries.ts'

/** Separates topic and group in the table's keys. Only `%LMQ%` names may contain it. */
export const SEPARATOR = '@'

/** The answer for a queue that a group has never committed. */
export const OFFSET_UNKNOWN = -1

const QueueOffsets = numberMap(int64)

/** The committed offsets in one kind of queue, by `topic@group`. */
export interface CommittedOffsets {
  /** Whether each key has only queue 0. */
  readonly hasOneQueue: boolean
  /** False while lookups throw `STORE_NOT_READY`. */
  readonly isReady: boolean
  /** {@link OFFSET_UNKNOWN} without one. */
  offsetOf(key: string, queueId: number): number
  /** By queue id; undefined without any. */
  queuesOf(key: string): ReadonlyMap<number, number> | undefined
  groupsOf(topic: string): string[]
  /** The caller notes the change, as after the next two. */
  setOffset(key: string, queueId: number, offset: number): void
  setQueues(key: string, queues: Map<number, number>): void
  /** Sets the offset that a client has sent. @returns whether that changes anything */
  commit(key: string, queueId: number, offset: number, clientAddress: string): boolean
  noteChange?(key: string): void
  /** Called before a consumer or an operator sets an offset, also to the value that it has. */
  onUse?: ((key: string) => void) | undefined
  /** Called after anything but POP has moved an offset. */
  onMove?: ((group: string, topic: string) => void) | undefined
}

/** The offsets in consume queues and batch queues. */
export class OffsetTable implements CommittedOffsets {
  readonly hasOneQueue = false
  readonly isReady = true
  onUse: CommittedOffsets['onUse']
  /** {@link noteChange} keeps it current. */
  readonly encoded = new EncodedEntries((key) => {
    const queues = this.#entries.get(key)
    return queues && JSON.stringify(QueueOffsets.write(queues))
  })
  readonly #entries = new Map<string, Map<number, number>>()
  readonly index = new KeyIndex()
  readonly #logger: Logger

  constructor(logger: Logger) {
    this.#logger = logger
  }

  get entries(): ReadonlyMap<string, Map<number, number>> {
    return this.#entries
  }

  offsetOf(key: string, queueId: number): number {
    return this.#entries.get(key)?.get(queueId) ?? OFFSET_UNKNOWN
  }

  queuesOf(key: string): ReadonlyMap<number, number> | undefined {
    return this.#entries.get(key)
  }

  groupsOf(topic: string): string[] {
    return this.index.ofTopic(topic).map((key) => topicAndGroup(key)[1])
  }

  setOffset(key: string, queueId: number, offset: number): void {
    this.#open(key).set(queueId, offset)
  }

  setQueues(key: string, queues: Map<number, number>): Map<number, number> {
    if (!this.#entries.has(key)) this.index.add(key)
    this.#entries.set(key, queues)
    this.encoded.note(key)
    return queues
  }

  commit(key: string, queueId: number, offset: number, clientAddress: string): boolean {
    const queues = this.#open(key)
    const before = queues.get(queueId)
    if (before === offset) return false
    if (before !== undefined && offset < before) {
      const [topic, group] = topicAndGroup(key)
      this.#logger.warn(
        `${clientAddress} moves group ${group} back on ${topic} queue ${queueId}: ` +
          `${before} to ${offset}`,
      )
    }
    queues.set(queueId, offset)
    return true
  }

  noteChange(key: string): void {
    this.encoded.note(key)
  }

  delete(key: string): void {
    if (!this.#entries.delete(key)) return
    this.index.delete(key)
    this.encoded.note(key)
  }

  #open(key: string): Map<number, number> {
    return this.#entries.get(key) ?? this.setQueues(key, new Map())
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
