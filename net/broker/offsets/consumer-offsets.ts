/**
 * The offsets that consumer groups have committed, in `config/consumerOffset.json`
 * (ConsumerOffsetManager). Those in light queues are in `light-offsets.ts`: the calls for one queue
 * cover them, but lists and the event `onRemoved` do not.
 */

import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { ConsumerOffsetTable, LightOffsetTable } from '../../protocol/consumer-offset.ts'
import { DataVersion } from '../../protocol/data-version.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { Peer } from '../../remoting/peer.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { ConfigFile } from '../base/config-file.ts'
import {
  entriesOf,
  type PolledMaster,
  type ReplicatedTable,
  type TableKeys,
} from '../base/table.ts'
import { TableJournal } from '../base/table-journal.ts'
import { TableVersion } from '../base/table-version.ts'
import type { ListedOffsets } from './light-listing.ts'
import { LightOffsets, type LightStore } from './light-offsets.ts'
import { OffsetResets } from './offset-resets.ts'
import {
  type CommittedOffsets,
  OFFSET_UNKNOWN,
  OffsetTable,
  SEPARATOR,
  topicAndGroup,
} from './offset-table.ts'
import { type PopProgress, PopTable } from './pop-table.ts'

export { OFFSET_UNKNOWN, topicAndGroup }

/** The offset in a queue that a consumer pulls from or commits. */
export interface ConsumerPosition {
  readonly connection: Peer
  readonly group: string
  readonly topic: string
  readonly queueId: number
  readonly offset: number
}

/** The fields of a pull that tell the kind of its consumer. */
export interface PullKind {
  /** Bits of `PULL_SYS_FLAG`. */
  readonly sysFlag: number
  readonly subVersion: number
}

export interface MovablePull extends ConsumerPosition, PullKind {
  /** The offset before a filter has passed over messages. */
  readonly askedOffset: number
  /** Makes it a pull from another offset. */
  moveTo(offset: number): void
}

export class ConsumerOffsets implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'offsets'
  /** By `topic@group`. */
  readonly journal = new TableJournal()
  /** Resets that the consumers do not know yet. Removals of offsets count as its changes too. */
  readonly resets: OffsetResets
  /** Every change of an offset, except by {@link commitPopped}, discards its entry here. */
  readonly popped = new PopTable()
  /** The queues of the members of broadcasting groups, by `topic@group@client`. */
  readonly members = new PopTable()
  readonly plain: OffsetTable
  readonly light: LightOffsets
  /** Called for each commit that changes an offset. */
  onCommit: ((key: string, queueId: number, offset: number) => void) | undefined
  onRemoved: ((key: string) => void) | undefined
  readonly #file: ConfigFile<ConsumerOffsetTable>
  readonly #logger: Logger
  readonly #version = new TableVersion()
  /** There are changes since the last version. */
  #isChanged = false

  /**
   * @param workDirectory the folder where resets are saved; undefined keeps them in memory
   * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`
   */
  constructor(configDirectory: string, logger: Logger, workDirectory?: string, store?: LightStore) {
    this.#file = new ConfigFile({
      path: join(configDirectory, 'consumerOffset.json'),
      shape: ConsumerOffsetTable,
      content: () => this.encode(),
      logger,
    })
    this.#logger = logger
    this.plain = new OffsetTable(logger)
    const saved = this.#file.load()
    const resetsPath =
      workDirectory === undefined ? undefined : join(workDirectory, 'offset-resets.json')
    this.resets = new OffsetResets(resetsPath, logger)
    const onChange = (key: string) => this.#noteChange(key)
    this.light = new LightOffsets({ store, popped: this.popped, resets: this.resets, onChange })
    if (saved !== undefined) this.#replace(saved, undefined)
  }

  /** The next offset for the group, or {@link OFFSET_UNKNOWN}. */
  get(group: string, topic: string, queueId: number): number {
    const reset = this.resets.get(group, topic, queueId)
    if (reset !== undefined) return reset.offset
    return this.#tableOf(topic).offsetOf(topic + SEPARATOR + group, queueId)
  }

  /** False while the offsets in a topic cannot be looked up. */
  isReady(topic: string): boolean {
    return this.#tableOf(topic).isReady
  }

  /** Sets the offset of a group, unless it was {@link reset} and does not know it yet. */
  commit(
    group: string,
    topic: string,
    queueId: number,
    offset: number,
    clientAddress: string,
  ): void {
    const offsetKey = offsetKeyOf(topic, group)
    this.commitBy({ group, topic, offsetKey }, queueId, offset, clientAddress)
  }

  /** {@link commit} for a caller that keeps the key. */
  commitBy(
    { group, topic, offsetKey: key }: Readonly<Record<'group' | 'topic' | 'offsetKey', string>>,
    queueId: number,
    offset: number,
    clientAddress: string,
  ): void {
    if (this.isReset(group, topic, queueId)) return
    const table = this.#tableOf(topic)
    table.onUse?.(key)
    if (!table.commit(key, queueId, offset, clientAddress)) return
    this.popped.discard(key, queueId)
    this.#noteChange(key)
    this.onCommit?.(key, queueId, offset)
    table.onMove?.(group, topic)
  }

  /** Notes a change in a queue that is attached to {@link popped}. */
  commitPopped({ key, queueId, committedOffset, inFlightCount }: PopProgress): void {
    const table = this.#tableOf(key)
    table.setOffset(key, queueId, committedOffset)
    // A save need not visit thousands of idle light queues.
    if (inFlightCount === 0 && table.hasOneQueue) this.popped.encoded.noteAbsent(key)
    else this.popped.encoded.note(key)
    this.#noteChange(key)
  }

  /** Notes a change in a queue that is attached to {@link members}. */
  commitMember({ key }: PopProgress): void {
    this.members.encoded.note(key)
    this.#noteChange(key)
  }

  removeMember(key: string): void {
    this.members.discard(key)
    this.#noteChange(key)
  }

  /**
   * Sets the offset from which a group has to continue. Commits of its consumers do not count until
   * one of them pulls from there, see {@link pendingReset} (assignResetOffset).
   */
  reset(group: string, topic: string, queueId: number, offset: number): void {
    const key = offsetKeyOf(topic, group)
    const table = this.#tableOf(topic)
    table.onUse?.(key)
    this.resets.set(group, topic, queueId, { offset })
    table.setOffset(key, queueId, offset)
    this.popped.discard(key, queueId)
    this.#noteChange(key)
    table.onMove?.(group, topic)
  }

  /**
   * Makes readers of a deleted topic start at the first message of the next topic of that name.
   * Call it after {@link removeTopic}.
   */
  startOver(readers: Iterable<string>, topic: string, queueCount: number): void {
    for (const reader of readers) {
      for (let queueId = 0; queueId < queueCount; queueId += 1) {
        this.resets.set(reader, topic, queueId, { offset: 0 })
      }
    }
  }

  isReset(reader: string, topic: string, queueId: number): boolean {
    return this.resets.get(reader, topic, queueId) !== undefined
  }

  /** Whether some reader of the topic does not know of its reset yet. */
  hasResets(topic: string): boolean {
    return this.resets.concerns(topic)
  }

  /**
   * The offset to which a consumer has to move after a reset, or undefined when it may pull from
   * `offset`; that ends the reset. It is kept until then, because a consumer may lose the answer.
   * RocketMQ tells it once (queryThenEraseResetOffset).
   */
  pendingReset(reader: string, topic: string, queueId: number, offset: number): number | undefined {
    const reset = this.resets.get(reader, topic, queueId)
    if (reset === undefined) return undefined
    if (offset !== reset.offset) return reset.offset
    this.resets.remove(reader, topic, queueId)
    return undefined
  }

  /** Copies the offsets of one group to another in all queues of a topic (cloneOffset). */
  clone(sourceGroup: string, targetGroup: string, topic: string): void {
    const queues = this.committedIn(topic + SEPARATOR + sourceGroup)
    if (queues === undefined) return
    const key = offsetKeyOf(topic, targetGroup)
    const table = this.#tableOf(topic)
    table.onUse?.(key)
    for (const queueId of queues.keys()) this.resets.remove(targetGroup, topic, queueId)
    table.setQueues(key, new Map(queues))
    this.#noteDecision(key)
    table.onMove?.(targetGroup, topic)
  }

  /** All committed offsets. {@link topicAndGroup} reads the keys. */
  get entries(): Iterable<readonly [key: string, queues: ReadonlyMap<number, number>]> {
    return this.plain.entries
  }

  /** The committed offset of each queue. */
  queuesOf(group: string, topic: string): ReadonlyMap<number, number> {
    return this.committedIn(topic + SEPARATOR + group) ?? new Map<number, number>()
  }

  /** The same by `topic@group`; undefined without any. */
  committedIn(key: string): ReadonlyMap<number, number> | undefined {
    return this.#tableOf(key).queuesOf(key)
  }

  snapshot(keys: TableKeys): Buffer {
    if (keys === undefined) return this.encode()
    this.#noteVersion()
    return encodeBody(ConsumerOffsetTable, {
      dataVersion: this.#version.value,
      offsetTable: entriesOf(this.plain.entries, keys),
      popTable: this.popped.encode(keys),
      memberTable: this.members.encode(keys),
      lightTable: this.light.snapshot(keys),
      lmqOffsetTable: undefined,
    })
  }

  adopt(snapshot: Buffer, keys: TableKeys): void {
    this.#replace(decodeBody(ConsumerOffsetTable, snapshot), keys)
    this.#file.noteChange()
  }

  async poll(master: PolledMaster): Promise<Buffer> {
    return (await master.ask(createRequest(RequestCode.GET_ALL_CONSUMER_OFFSET))).body
  }

  /** Takes over the offsets of another broker that are larger than those here. */
  advance({ offsetTable }: Pick<ConsumerOffsetTable, 'offsetTable'>): void {
    for (const [key, queues] of offsetTable) {
      const own = this.committedIn(key)
      for (const [queueId, offset] of queues) {
        if (offset <= (own?.get(queueId) ?? OFFSET_UNKNOWN)) continue
        this.#tableOf(key).setOffset(key, queueId, offset)
        this.popped.discard(key, queueId)
        this.#noteChange(key)
      }
    }
  }

  /** Topics for which the group has committed offsets. */
  topicsOf(group: string): string[] {
    return this.plain.index.ofGroup(group).map((key) => topicAndGroup(key)[0])
  }

  /** Groups that have committed offsets for the topic. */
  groupsOf(topic: string): string[] {
    return this.#tableOf(topic).groupsOf(topic)
  }

  /** Removes the offsets of a topic, and keeps its resets. */
  removeOffsetsOf(topic: string): void {
    this.#remove(this.plain.index.ofTopic(topic))
    if (this.light.removeParent(topic)) this.resets.journal.note(topic)
  }

  removeTopic(topic: string): void {
    this.removeOffsetsOf(topic)
    this.resets.removeTopic(topic)
  }

  removeGroup(group: string): void {
    this.#remove(this.plain.index.ofGroup(group))
    if (this.light.removeGroup(group)) this.#noteDecision(SEPARATOR + group)
    this.resets.removeReader(group)
  }

  /**
   * Moves offsets beyond the end of their queue back to the end: those messages were lost. Only a
   * master may do that: a slave's queues may still grow to those offsets.
   * @returns whether there were any
   */
  clamp(endOf: (topic: string, queueId: number) => number): boolean {
    let isMoved = false
    for (const [key, queues] of this.plain.entries) {
      const topic = key.slice(0, key.indexOf(SEPARATOR))
      for (const [queueId, offset] of queues) {
        const end = endOf(topic, queueId)
        if (offset <= end) continue
        this.#logger.warn(`${key} queue ${queueId} goes back from ${offset} to the end at ${end}`)
        const group = key.slice(topic.length + SEPARATOR.length)
        if (this.isReset(group, topic, queueId)) {
          const target = Math.min(this.get(group, topic, queueId), end)
          this.resets.set(group, topic, queueId, { offset: target })
        }
        isMoved = true
        queues.set(queueId, end)
        this.popped.discard(key, queueId)
        this.#noteChange(key)
      }
    }
    return isMoved
  }

  /**
   * Writes all changes to the disk. @returns false when that failed, see {@link ConfigFile.save}
   */
  async save(): Promise<boolean> {
    this.#noteVersion()
    const saved = await Promise.all([this.#file.save(), this.resets.save()])
    return saved.every(Boolean)
  }

  /**
   * The table as code 43 returns it. A master of RocketMQ that returns takes it over only when its
   * version is newer.
   * @param listed offsets in light queues, for readers that know no `lightTable`
   */
  encode(listed?: ListedOffsets): Buffer {
    this.#noteVersion()
    const light = this.light.snapshot(undefined)
    const version = encodeBody(DataVersion, this.#version.value)
    const member = (name: keyof ConsumerOffsetTable, pieces: Buffer[] | undefined): Buffer[] =>
      pieces === undefined ? [] : [Buffer.from(`,"${name}":`), ...pieces]
    return Buffer.concat([
      Buffer.from(`{"dataVersion":${version.toString()}`),
      ...member('offsetTable', objectOf(this.plain.encoded.pieces(), listed?.offsetTable)),
      ...member('lmqOffsetTable', listed && objectOf(undefined, listed.lmqOffsetTable)),
      ...member('popTable', this.popped.encoded.pieces()),
      ...member('memberTable', this.members.encoded.pieces()),
      ...member('lightTable', light && [encodeBody(LightOffsetTable, light)]),
      Buffer.from('}'),
    ])
  }

  /** @param topic or a key that begins with it */
  #tableOf(topic: string): CommittedOffsets {
    return this.light.has(topic) ? this.light : this.plain
  }

  #noteChange(key: string): void {
    this.#isChanged = true
    this.#tableOf(key).noteChange?.(key)
    this.journal.note(key)
  }

  /**
   * A change that may not lag, unlike a commit: replicas get all offsets with the next decision.
   */
  #noteDecision(key: string): void {
    this.popped.discard(key)
    this.#noteChange(key)
    this.resets.journal.note(topicAndGroup(key)[0])
  }

  #noteVersion(): void {
    if (!this.#isChanged) return
    this.#isChanged = false
    this.#version.next()
    this.#file.noteChange()
  }

  #remove(keys: readonly string[]): void {
    for (const key of keys) {
      this.plain.delete(key)
      this.#noteDecision(key)
      this.onRemoved?.(key)
    }
  }

  #replace(table: ConsumerOffsetTable, keys: TableKeys): void {
    const { offsetTable, lmqOffsetTable = [] } = table
    for (const key of keys ?? [...this.plain.entries.keys()]) {
      if (!offsetTable.has(key)) this.plain.delete(key)
    }
    this.light.adopt(table.lightTable, keys)
    for (const [key, queues] of offsetTable) this.#tableOf(key).setQueues(key, queues)
    for (const [key, offset] of lmqOffsetTable) this.#tableOf(key).setOffset(key, 0, offset)
    this.popped.adopt(table.popTable, keys)
    this.members.adopt(table.memberTable, keys)
    this.#version.restore(table.dataVersion)
  }
}

/** Extends the pieces of a JSON object by members that each begin with a comma. */
function objectOf(pieces: Buffer[] | undefined, more: readonly Buffer[] = []): Buffer[] {
  if (pieces !== undefined) return [...pieces.slice(0, -1), ...more, Buffer.from('}')]
  const [first = Buffer.from(','), ...rest] = more
  return [Buffer.from('{'), first.subarray(1), ...rest, Buffer.from('}')]
}

export function offsetKeyOf(topic: string, group: string): string {
  return topic + SEPARATOR + group
}

/** The client id in a key of {@link ConsumerOffsets.members}. It may contain the separator. */
export function memberIn(key: string): string {
  return key.split(SEPARATOR).slice(2).join(SEPARATOR)
}
