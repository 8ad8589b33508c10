/**
 * The offsets of groups in light queues, of which there may be millions. `ConsumerOffsets` passes
 * all calls for them on to this class.
 *
 *     commit ──▶ recent offsets ── light-journal.ts ──▶ commit log ──▶ columns of the streams
 *                consumerOffset.json                                   8 bytes per offset
 *
 * A recent offset overrides a logged one, and is saved and replicated like that of any queue. It
 * stays while messages are in flight, and until its record is flushed and safe from elections.
 * An offset at or before the oldest message may be forgotten: a group without one starts there.
 */
import { isLightName, liteTopicOf } from '../../../engine/format/light-names.ts'
import type { GroupOffsets } from '../../../engine/stream/group-offsets.ts'
import type { StreamWatcher } from '../../../engine/stream/live-streams.ts'
import type { StreamIndex } from '../../../engine/stream/stream-index.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { LightOffsetTable } from '../../protocol/consumer-offset.ts'
import type { TableKeys } from '../base/table.ts'
import type { OffsetResets } from './offset-resets.ts'
import { type CommittedOffsets, OFFSET_UNKNOWN, SEPARATOR, topicAndGroup } from './offset-table.ts'
import type { PopTable } from './pop-table.ts'

export type LightStore = Pick<Store, 'light' | 'streams' | 'log'>

export interface LightOffsetsParts {
  /** Without light queues in it, the recent offsets are only kept for a later start. */
  readonly store: LightStore | undefined
  readonly popped: PopTable
  readonly resets: OffsetResets
  readonly onChange: (key: string) => void
}

export interface RecentOffset {
  /** `name@group`. */
  readonly key: string
  readonly name: string
  readonly group: string
  offset: number
  /** Of the queue's stream; -1 while none is known. */
  id: number
  /** Calls of {@link LightOffsets.countSecond} since it was set. */
  idleSeconds: number
}

export class LightOffsets implements CommittedOffsets, StreamWatcher {
  readonly hasOneQueue = true
  onMove: CommittedOffsets['onMove']
  /** Called when there is one more recent offset. */
  onAdded: (() => void) | undefined
  /** Grows whenever an offset is no longer recent. */
  changeCount = 0
  /** Whether a master has found an offset beyond the end of its queue: those messages were lost. */
  wasAhead = false
  readonly #parts: LightOffsetsParts
  readonly #recent = new Map<string, RecentOffset>()
  /** By stream and group. */
  readonly #recentById = new Map<number, Map<string, RecentOffset>>()
  #removedGroups = new Map<string, number>()
  /** The end of the log for which the offsets were saved or copied. A master checks them once. */
  #logOffset: number | undefined
  #isLeading = false

  constructor(parts: LightOffsetsParts) {
    this.#parts = parts
    parts.store?.light?.streams.watchers.add(this)
  }

  /** By key, the oldest first. */
  get recent(): ReadonlyMap<string, Readonly<RecentOffset>> {
    return this.#recent
  }

  /** Groups whose removal the journal lacks, with the end of the log at that time. */
  get removedGroups(): ReadonlyMap<string, number> {
    return this.#removedGroups
  }

  /** False while the streams are rebuilt. */
  get isReady(): boolean {
    return this.#parts.store?.light?.isReady === true
  }

  /** Whether a topic, or a key that begins with it, is a light queue. */
  has(topic: string): boolean {
    return this.#parts.store?.light !== undefined && isLightName(topic)
  }

  /** @throws {StoreError} `STORE_NOT_READY` while the streams are rebuilt */
  offsetOf(key: string, queueId: number): number {
    if (queueId !== 0) return OFFSET_UNKNOWN
    const recent = this.#recent.get(key)
    if (recent !== undefined) return recent.offset
    const [name, group] = topicAndGroup(key)
    return this.at(group, this.#queues.idOf(name))
  }

  queuesOf(key: string): ReadonlyMap<number, number> | undefined {
    const offset = this.offsetOf(key, 0)
    return offset === OFFSET_UNKNOWN ? undefined : new Map([[0, offset]])
  }

  /** The committed offset in a stream, or {@link OFFSET_UNKNOWN}. */
  at(group: string, id: number): number {
    if (id < 0) return OFFSET_UNKNOWN
    const recent = this.#recentById.get(id)?.get(group)
    if (recent !== undefined) return recent.offset
    const logged = this.#queues.streams.table.topicOf(id).groups.get(group)
    if (logged === undefined || isRemoved(this.#removedGroups, logged)) return OFFSET_UNKNOWN
    return logged.offsetIn(id)
  }

  hasRecent(id: number): boolean {
    return this.#recentById.has(id)
  }

  /** The groups with an offset in a queue. @throws as {@link offsetOf} */
  groupsOf(name: string): string[] {
    return this.groupsAt(this.#queues.idOf(name))
  }

  groupsAt(id: number): string[] {
    if (id < 0) return []
    const recent = this.#recentById.get(id)
    const groups = recent === undefined ? [] : [...recent.keys()]
    for (const logged of this.#queues.streams.table.topicOf(id).groups.at(id)) {
      if (recent?.has(logged.group) || isRemoved(this.#removedGroups, logged)) continue
      groups.push(logged.group)
    }
    return groups
  }

  /** The groups that have had offsets in the streams of a topic. */
  groupsUnder(topic: string): string[] {
    const { streams } = this.#queues
    const groups = new Set<string>()
    for (const logged of streams.table.findTopic(topic)?.groups ?? []) {
      if (!isRemoved(this.#removedGroups, logged)) groups.add(logged.group)
    }
    for (const { id, group } of this.#recent.values()) {
      if (id >= 0 && streams.topicOf(id) === topic) groups.add(group)
    }
    return [...groups]
  }

  setOffset(key: string, queueId: number, offset: number): void {
    if (queueId !== 0) return
    let recent = this.#recent.get(key)
    if (recent === undefined) {
      const [name, group] = topicAndGroup(key)
      recent = { key, name, group, offset, id: -1, idleSeconds: 0 }
      this.#recent.set(key, recent)
      this.onAdded?.()
    }
    recent.offset = Math.max(0, offset)
    recent.idleSeconds = 0
    this.idOf(recent)
  }

  setQueues(key: string, queues: Map<number, number>): void {
    for (const [queueId, offset] of queues) this.setOffset(key, queueId, offset)
  }

  /** A client's offset may be from before the release of the name. */
  commit(key: string, queueId: number, offset: number): boolean {
    if (queueId !== 0) return false
    const queues = this.#queues
    const isEndKnown = this.#isLeading && queues.isReady
    const end = isEndKnown ? queues.streams.nextOffset(queues.idOf(topicAndGroup(key)[0])) : offset
    const limited = Math.max(0, Math.min(offset, end))
    if (queues.isReady && limited === this.offsetOf(key, 0)) return false
    this.setOffset(key, 0, limited)
    return true
  }

  /** The stream of a recent offset, which may have begun since; -1 for none. */
  idOf(recent: RecentOffset): number {
    if (recent.id >= 0 || !this.isReady) return recent.id
    recent.id = this.#queues.idOf(recent.name)
    const groups = this.#recentById.get(recent.id) ?? new Map<string, RecentOffset>()
    if (recent.id >= 0) this.#recentById.set(recent.id, groups.set(recent.group, recent))
    return recent.id
  }

  countSecond(): void {
    for (const recent of this.#recent.values()) recent.idleSeconds += 1
  }

  /** The journal has this offset for good. */
  noteLogged(recent: RecentOffset, offset: number): void {
    const { key } = recent
    const isCurrent = this.#recent.get(key) === recent && recent.offset === offset
    if (!isCurrent || this.#parts.popped.isInFlight(key, 0)) return
    this.#delete(key)
    this.#parts.onChange(key)
  }

  /** The journal has the removal of a group for good. */
  noteRemovalLogged(group: string, beforeOffset: number): void {
    if (this.#removedGroups.get(group) !== beforeOffset) return
    this.#removedGroups.delete(group)
    this.#parts.onChange(SEPARATOR + group)
  }

  /** @returns whether it may have had offsets */
  removeGroup(group: string): boolean {
    const { store, onChange } = this.#parts
    const hadRecent = this.#forgetWhere((_, other) => other === group)
    if (store?.streams === undefined) return hadRecent
    const { isReady, table } = store.streams
    if (isReady && !table.topics.some(({ groups }) => groups.get(group))) return hadRecent
    this.#removedGroups.set(group, store.log.writtenOffset)
    onChange(SEPARATOR + group)
    return true
  }

  /** The streams drop the logged offsets of a deleted topic. @returns whether there were others */
  removeParent(parent: string): boolean {
    const { store, resets } = this.#parts
    if (store?.streams?.isReady === true && store.streams.countOf(parent) === 0) return false
    const isUnder = (name: string) => liteTopicOf(name)?.parent === parent
    if (store?.streams !== undefined) {
      for (const name of resets.topics.keys()) if (isUnder(name)) resets.removeTopic(name)
    }
    return this.#forgetWhere(isUnder)
  }

  /** This broker is the master from now on. Call it before the first append. */
  lead(): void {
    const { store } = this.#parts
    if (store?.light === undefined) return
    this.#isLeading = true
    for (const [group, beforeOffset] of this.#removedGroups) {
      this.#removedGroups.set(group, Math.min(beforeOffset, store.log.writtenOffset))
    }
    if (store.light.streams.isReady) this.onReady()
  }

  onReady(): void {
    this.#recentById.clear()
    for (const recent of this.#recent.values()) recent.id = -1
    for (const recent of this.#recent.values()) this.idOf(recent)
    if (this.#isLeading) this.#fitToLog()
  }

  onRelease(id: number): void {
    if (this.#isLeading) {
      const name = this.#queues.nameOf(id)
      for (const group of this.groupsAt(id)) this.#forget(name + SEPARATOR + group)
      this.#parts.resets.removeTopic(name)
    }
    // A slave's master deletes them.
    for (const recent of this.#recentById.get(id)?.values() ?? []) recent.id = -1
    this.#recentById.delete(id)
  }

  /** The recent offsets with these keys; undefined for a store that has no light queues. */
  snapshot(keys: TableKeys): LightOffsetTable | undefined {
    const removedGroups = this.#removedGroups
    const logOffset =
      this.#logOffset ?? (this.#isLeading ? this.#parts.store?.log.writtenOffset : undefined)
    if (logOffset === undefined && this.#recent.size + removedGroups.size === 0) return undefined
    const known = keys?.flatMap((key) => this.#recent.get(key) ?? []) ?? [...this.#recent.values()]
    const offsets = known.map(({ offset }) => offset)
    return { logOffset, removedGroups, keys: known.map(({ key }) => key), offsets }
  }

  /** Replaces the recent offsets with these keys. */
  adopt(table: LightOffsetTable | undefined, keys: TableKeys): void {
    for (const key of keys ?? this.#recent.keys()) this.#delete(key)
    table?.keys.forEach((key, at) => this.setOffset(key, 0, table.offsets[at] ?? 0))
    this.#removedGroups = table?.removedGroups ?? new Map<string, number>()
    this.#logOffset = table?.logOffset
  }

  get #queues(): NonNullable<LightStore['light']> {
    return this.#parts.store!.light!
  }

  /** The log may have lost its end, or have gone on to release a name and use it again. */
  #fitToLog(): void {
    const { popped, resets, onChange } = this.#parts
    const { streams } = this.#queues
    const logOffset = this.#logOffset ?? Number.POSITIVE_INFINITY
    const endOf = (name: string) => streams.nextOffset(this.#queues.idOf(name))
    const isGone = (name: string): boolean => {
      const id = this.#queues.idOf(name)
      return id < 0 || (streams.table.isLite(id) && streams.table.bornOffsets.get(id) >= logOffset)
    }
    this.#forgetWhere(isGone)
    for (const recent of this.#recent.values()) {
      if (recent.offset <= streams.nextOffset(recent.id)) continue
      this.wasAhead = true
      recent.offset = streams.nextOffset(recent.id)
      popped.discard(recent.key)
      onChange(recent.key)
    }
    for (const [name, readers] of resets.topics) {
      if (!isLightName(name)) continue
      for (const [reader, queues] of readers) {
        const offset = endOf(name)
        if ((queues.get(0)?.offset ?? 0) > offset) resets.set(reader, name, 0, { offset })
      }
      if (isGone(name)) resets.removeTopic(name)
    }
    this.#logOffset = undefined
  }

  /** @returns whether there were any */
  #forgetWhere(isMatch: (name: string, group: string) => boolean): boolean {
    const { size } = this.#recent
    for (const { key, name, group } of this.#recent.values()) {
      if (isMatch(name, group)) this.#forget(key)
    }
    if (this.#isLeading) {
      // A queue that POP has left idle may have only a logged offset.
      for (const key of this.#parts.popped.keys) {
        if (isLightName(key) && isMatch(...topicAndGroup(key))) this.#forget(key)
      }
    }
    return this.#recent.size < size
  }

  #forget(key: string): void {
    this.#parts.popped.discard(key)
    if (this.#delete(key)) this.#parts.onChange(key)
  }

  #delete(key: string): boolean {
    const recent = this.#recent.get(key)
    if (recent === undefined) return false
    const groups = this.#recentById.get(recent.id)
    if (groups?.size === 1) this.#recentById.delete(recent.id)
    else groups?.delete(recent.group)
    this.changeCount += 1
    return this.#recent.delete(key)
  }
}

/**
 * All offsets in the light queues of a store, by `name@group`. The recent ones come first.
 * @param table the `lightTable` of its `consumerOffset.json`
 */
export function* allLightOffsets(
  streams: StreamIndex,
  table: LightOffsetTable | undefined,
): Generator<[key: string, offset: number]> {
  const recent = new Map(table?.keys.map((key, at) => [key, table.offsets[at] ?? 0]))
  yield* recent
  for (const { groups } of streams.table.topics) {
    for (const logged of groups) {
      if (isRemoved(table?.removedGroups, logged)) continue
      for (const id of logged.ids()) {
        const key = streams.keyOf(id) + SEPARATOR + logged.group
        if (!recent.has(key)) yield [key, logged.offsetIn(id)]
      }
    }
  }
}

function isRemoved(
  removedGroups: ReadonlyMap<string, number> | undefined,
  { group, sinceOffset }: GroupOffsets,
): boolean {
  return sinceOffset < (removedGroups?.get(group) ?? 0)
}
