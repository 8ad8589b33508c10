/**
 * Keeps consumers from skipping messages after the log has lost its end, as by a restore. New
 * messages then get the queue offsets of lost ones, and a consumer only has a number:
 *
 *     before   0 ──────────── end ─ ─ lost ─ ─ ▲ the consumer
 *     after    0 ──────────── end ─────── new messages ───────
 *
 * The next master notes each queue's end in `agena/reused-offsets.json`. Beyond it, the first pull
 * of a connection and its commits count only at offsets that this log is known to have given out:
 *
 *   - up to the group's committed offset, which therefore is always one of this log
 *   - where the last response to this reader ended. Other members must not go by that: the one that
 *     got the messages may have died. Without a committed offset, anything before it counts too
 *   - for a member, any offset beyond the one with which it came back. It has no other old one, so
 *     a later crash or failover need not know how far it has read, and does not move it again.
 *     A clustering pull consumer may have stored its old offset, so this holds only for its pulls,
 *     and only after it has gone back
 *   - an offset that this connection was told, such as the end of the queue
 *
 * Any other consumer is moved back. No connection outlives the loss, so after one valid pull it may
 * seek wherever it likes. The application may have stored that offset before the loss, so a seek
 * over new messages is logged.
 *
 * Light queues are too many to note their ends. The end of the log tells each of them.
 *
 * POP needs none of this: its positions are in the broker, and a handle contains
 * the time of its pop.
 */
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { HOUR_MS } from '../../../engine/base/units.ts'
import { unlessFull } from '../../../engine/file/disk-reserve.ts'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { replaceSmallFile } from '../../../engine/file/replace-small-file.ts'
import { storeDisk } from '../../../engine/file/store-writes.ts'
import { countedNameOf, isLightName } from '../../../engine/format/light-names.ts'
import { hasLostEnd, unmarkLostEnd } from '../../../engine/store/lost-end-mark.ts'
import type { Store } from '../../../workers/store/store.ts'
import {
  decodeBody,
  encodeBody,
  int64,
  numberMap,
  object,
  optional,
  textMap,
} from '../../protocol/json-shape.ts'
import { PULL_SYS_FLAG } from '../../protocol/pull-message.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { TOOLS_GROUP } from '../../protocol/system-topics.ts'
import type { Peer } from '../../remoting/peer.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { ConfigFile } from '../base/config-file.ts'
import { entriesOf, type ReplicatedTable, replaceEntries, type TableKeys } from '../base/table.ts'
import { TableJournal } from '../base/table-journal.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import { isSystemGroup } from '../subscriptions/subscription-groups.ts'
import type { TopicDeletions } from '../topics/topic-deletions.ts'
import type { ConsumerPosition, MovablePull } from './consumer-offsets.ts'
import { type ConsumerOffsets, offsetKeyOf } from './consumer-offsets.ts'
import { topicAndGroup } from './offset-table.ts'

/** Hours of operation as a master for which consumers may return with an old offset. */
const WATCHED_HOURS = 72
/** Before a seek, a client may search a time and then ask for the end. */
const TOLD_COUNT_MAX = 4
/** The reader of a group that does not broadcast. */
const WHOLE_GROUP = ''
/** A table of this size takes no more light queues. Their readers may then be moved back again. */
const LIGHT_ENTRY_COUNT_MAX = 10_000
/** RocketMQ MQTT pulls for all its clients in this group, and commits in a light group for each. */
const MQTT_GROUP = 'CID_RMQ_SYS_LMQ_PULL'

type QueueOffsets = Map<number, number>

interface Note {
  /** 0 without a loss. */
  hoursLeft: number
  /** The physical offset at which the log ended. Release 0.4.0 did not note it. */
  logOffset?: number | undefined
  /** By topic. A queue that is missing was empty, or did not exist. */
  readonly ends: Map<string, QueueOffsets>
  /** Where the last response ended, by `topic@group` and the client id of a broadcasting member. */
  readonly delivered: Map<string, Map<string, QueueOffsets>>
  /** By `topic@group` and the client id of any member. */
  readonly trusted: Map<string, Map<string, Map<number, TrustedOffsets>>>
}

/** Offsets that a member can only have from this log. */
interface TrustedOffsets {
  readonly after: number
  /** The queue's end at a further loss, until the member is back from that. */
  readonly until?: number | undefined
}

const NoteShape = object<Note>({
  hoursLeft: int64,
  logOffset: optional(int64),
  ends: textMap(numberMap(int64)),
  delivered: textMap(textMap(numberMap(int64))),
  trusted: textMap(
    textMap(numberMap(object<TrustedOffsets>({ after: int64, until: optional(int64) }))),
  ),
})

/** How one connection reads one queue for a group. */
interface Reading {
  /** The highest offset that it has got from valid pulls; -1 before the first. */
  reachedOffset: number
  /** The offset from which it was last moved back. */
  movedOffset: number | undefined
  /** Where its last pull began, and where the last response ended. Any other offset is a seek. */
  askedOffset: number
  nextOffset: number
  /** A push consumer cannot. Its offset jumps when it has read from another replica meanwhile. */
  canSeek: boolean
}

export interface ReusedOffsetsParts {
  readonly store: Store
  readonly offsets: ConsumerOffsets
  readonly deletions: Pick<TopicDeletions, 'isPending'>
  readonly clients: Pick<ClientRegistry, 'consumerGroup'>
  readonly logger: Logger
}

export class ReusedOffsets implements Capability, ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'reused-offsets'
  /** By topic, and by `topic@group`. */
  readonly journal = new TableJournal()
  readonly tables = [this]
  readonly #parts: ReusedOffsetsParts
  readonly #log: LimitedLogger
  readonly #files: FileSystem
  readonly #path: string
  readonly #file: ConfigFile<Note>
  readonly #note: Note
  readonly #readings = new WeakMap<Peer, Map<string, Reading>>()
  readonly #told = new WeakMap<Peer, Map<string, number[]>>()
  /** When the present hour ends, by `performance.now()`. Never on a slave. */
  #hourEndMs = Number.POSITIVE_INFINITY
  /** The store's mark stays until the note is saved. */
  #isMarkDue = false

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(parts: ReusedOffsetsParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
    this.#files = storeDisk(parts.store.layout.work)
    this.#path = join(parts.store.layout.work, 'reused-offsets.json')
    this.#file = new ConfigFile({
      path: this.#path,
      shape: NoteShape,
      content: () => this.#note,
      isOptional: true,
      logger: parts.logger,
    })
    this.#note = this.#file.load() ?? {
      hoursLeft: 0,
      ends: new Map(),
      delivered: new Map(),
      trusted: new Map(),
    }
  }

  /** Whether there was a loss. For most brokers this is the only check. */
  get isWatching(): boolean {
    return this.#note.hoursLeft > 0
  }

  /**
   * The offset to which a consumer has to move; undefined when its pull is served.
   * @throws {BrokerError} SUBSCRIPTION_NOT_EXIST until a broadcasting consumer has said who it is
   */
  placeOf(pull: MovablePull): number | undefined {
    if (!this.#concerns(pull)) return undefined
    const reading = this.#openReading(pull)
    reading.canSeek = (pull.sysFlag & PULL_SYS_FLAG.LITE_PULL) !== 0 || this.#choosesOffsets(pull)
    if (reading.reachedOffset >= 0) {
      const { askedOffset } = pull
      const isSeek = askedOffset !== reading.askedOffset && askedOffset !== reading.nextOffset
      if (isSeek) this.#reportSeek(pull, reading, askedOffset)
      reading.askedOffset = askedOffset
      return undefined
    }
    const { connection, group, topic, queueId, offset } = pull
    if (!this.#isKnown(pull) && !this.#isTrusted(pull, this.#memberOf(pull))) {
      const place = this.#safeOffset(pull)
      const isRepeated = reading.movedOffset === offset
      reading.movedOffset = offset
      this.#trustBeyond(pull, offset)
      if (!isRepeated) {
        this.#parts.logger.warn(
          `${connection.remoteAddress} of group ${group} goes back from ${offset} to ${place} on ` +
            `${topic} queue ${queueId}: its offset may belong to messages that were lost`,
        )
        return place
      }
      // An application that insists on its offset gets it.
      if (!this.#choosesOffsets(pull)) {
        if (this.#readerOf(pull) === WHOLE_GROUP) return place
        // A broadcasting consumer of Java's client 4.x reads its old offset from its file again.
        pull.moveTo(place)
      }
    }
    this.#reportSeek(pull, reading, pull.offset)
    reading.askedOffset = pull.offset
    reading.reachedOffset = Math.max(0, pull.offset)
    const { movedOffset = -1 } = reading
    if (pull.offset < movedOffset) this.#trustBeyond(pull, movedOffset, this.#memberOf(pull))
    this.#trustBeyond(pull, 0)
    return undefined
  }

  /** A pull was answered, and the next one begins at this offset. */
  noteDelivered(pull: MovablePull, nextOffset: number): void {
    if (!this.#concerns(pull)) return
    const reading = this.#openReading(pull)
    if (reading.reachedOffset < 0) return
    reading.reachedOffset = Math.max(reading.reachedOffset, nextOffset)
    reading.nextOffset = nextOffset
    const { connection, group, topic, queueId } = pull
    const isMember = this.#parts.clients.consumerGroup(group)?.has(connection) === true
    // Its heartbeat may yet say that it broadcasts.
    if (!isMember && !this.#choosesOffsets(pull)) return
    this.#trustBeyond(pull, 0)
    const key = offsetKeyOf(topic, group)
    if (nextOffset === pull.askedOffset && this.#parts.store.isLight(topic)) return
    if (!this.#hasRoom(this.#note.delivered, key)) return
    const readers = entryOf(this.#note.delivered, key)
    const queues = entryOf(readers, this.#readerOf(pull) ?? WHOLE_GROUP)
    if (queues.get(queueId) === nextOffset) return
    queues.set(queueId, nextOffset)
    this.#noteChange(key)
  }

  /** The broker has named an offset, which a consumer may start at or a tool may commit. */
  noteTold(connection: Peer, topic: string, queueId: number, offset: number): void {
    if (!this.isWatching) return
    const told = entryOf(this.#told, connection)
    const key = `${queueId} ${topic}`
    const others = told.get(key)?.filter((other) => other !== offset) ?? []
    told.set(key, [offset, ...others].slice(0, TOLD_COUNT_MAX))
  }

  /**
   * How much of a commit counts.
   * @param position that of the pull that carries the commit, or of the commit itself
   */
  limitCommit(position: ConsumerPosition, offset: number): number {
    if (!this.#concerns(position)) return offset
    const reading = this.#readings.get(position.connection)?.get(keyOf(position))
    if (reading !== undefined && reading.reachedOffset >= 0) {
      if (offset <= reading.reachedOffset) return offset
      // A lite pull consumer commits its old offset until the application has polled again.
      if (reading.movedOffset === undefined) {
        this.#reportSeek(position, reading, offset)
        return offset
      }
    }
    if (offset <= position.offset && this.#isKnown(position)) return offset
    const relayed = { ...position, group: MQTT_GROUP }
    if (isLightName(position.group) && offset <= this.#deliveredTo(WHOLE_GROUP, relayed))
      return offset
    return Math.min(offset, Math.max(this.#endOf(position), this.#committed(position)))
  }

  /** Call it before the first append. */
  onPromotion(): void {
    const { offsets, store } = this.#parts
    this.#hourEndMs = performance.now() + HOUR_MS
    const wasAhead = offsets.clamp((topic, queueId) => store.maxQueueOffset(topic, queueId))
    if (wasAhead || offsets.light.wasAhead || hasLostEnd(this.#files, store.layout))
      this.#noteLoss()
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (!isDeleted) return
    const { ends, delivered, trusted } = this.#note
    if (ends.delete(topic)) this.#noteChange(topic)
    for (const table of [delivered, trusted]) {
      for (const key of table.keys()) {
        const [name] = topicAndGroup(key)
        if ((name === topic || countedNameOf(name) === topic) && table.delete(key))
          this.#noteChange(key)
      }
    }
  }

  everySecond(nowMs: number): void {
    if (!this.isWatching || nowMs < this.#hourEndMs) return
    const note = this.#note
    this.#hourEndMs = nowMs + HOUR_MS
    note.hoursLeft -= 1
    this.#noteChange()
    if (note.hoursLeft > 0) return
    note.logOffset = undefined
    note.ends.clear()
    note.delivered.clear()
    note.trusted.clear()
  }

  snapshot(keys: TableKeys): Buffer {
    const { ends, delivered, trusted } = this.#note
    const entries = { ends: entriesOf(ends, keys), delivered: entriesOf(delivered, keys) }
    return encodeBody(NoteShape, { ...this.#note, ...entries, trusted: entriesOf(trusted, keys) })
  }

  adopt(snapshot: Buffer, keys: TableKeys): void {
    const { hoursLeft, logOffset, ends, delivered, trusted } = decodeBody(NoteShape, snapshot)
    if (this.isWatching || hoursLeft > 0) this.#file.noteChange()
    this.#note.hoursLeft = hoursLeft
    this.#note.logOffset = logOffset
    replaceEntries(this.#note.ends, ends, keys)
    replaceEntries(this.#note.delivered, delivered, keys)
    replaceEntries(this.#note.trusted, trusted, keys)
  }

  async save(): Promise<boolean> {
    const isMarkDue = this.#isMarkDue
    if (!(await this.#file.save())) return false
    if (!isMarkDue) return true
    try {
      unmarkLostEnd(this.#files, this.#parts.store.layout)
      this.#isMarkDue = false
    } catch (error) {
      this.#parts.logger.error(`cannot remove the mark of a lost end: ${describeError(error)}`)
    }
    return true
  }

  /** Consumers may still hold offsets from before an earlier loss, so its lower ends stay. */
  #noteLoss(): void {
    const { store, deletions, logger } = this.#parts
    const { ends, delivered, trusted, logOffset = Number.POSITIVE_INFINITY } = this.#note
    if (this.isWatching) {
      for (const [topic, queues] of ends) this.#cut(topic, queues)
      for (const [key, readers] of delivered) {
        for (const queues of readers.values()) this.#cut(topicAndGroup(key)[0], queues)
      }
      for (const [key, readers] of trusted) {
        for (const queues of readers.values()) this.#limitTrust(topicAndGroup(key)[0], queues)
      }
    } else {
      for (const { topic, queueId } of store.storedQueuesSync()) {
        const end = deletions.isPending(topic) ? 0 : store.maxQueueOffset(topic, queueId)
        if (end > 0) entryOf(ends, topic).set(queueId, end)
      }
    }
    this.#note.logOffset = Math.min(logOffset, store.log.writtenOffset)
    this.#note.hoursLeft = WATCHED_HOURS
    this.#isMarkDue = true
    this.#noteChange()
    logger.info(
      `the log may have lost its end: consumer offsets are checked for ${WATCHED_HOURS} h`,
    )
    // At once: a crash after the first append would find later ends. `save` reports a full disk.
    const { work: workDirectory } = store.layout
    const content = this.snapshot(undefined)
    unlessFull(() => replaceSmallFile(this.#files, { path: this.#path, workDirectory }, content))
  }

  #cut(topic: string, queues: QueueOffsets): void {
    for (const [queueId, offset] of queues) {
      queues.set(queueId, Math.min(offset, this.#keptEnd(topic, queueId)))
    }
  }

  #limitTrust(topic: string, queues: Map<number, TrustedOffsets>): void {
    for (const [queueId, { after, until = Number.POSITIVE_INFINITY }] of queues) {
      queues.set(queueId, { after, until: Math.min(until, this.#keptEnd(topic, queueId)) })
    }
  }

  /** A promotion does not wait for a rebuild of the light queues. */
  #keptEnd(topic: string, queueId: number): number {
    const { store } = this.#parts
    return isLightName(topic) && store.light?.isReady !== true
      ? 0
      : store.maxQueueOffset(topic, queueId)
  }

  #hasRoom(table: ReadonlyMap<string, unknown>, key: string): boolean {
    return table.size < LIGHT_ENTRY_COUNT_MAX || table.has(key) || !this.#parts.store.isLight(key)
  }

  /** @param oldOffset that with which a member came back; 0 if that was valid */
  #trustBeyond(
    position: ConsumerPosition,
    oldOffset: number,
    clientId = this.#clientOf(position),
  ): void {
    if (clientId === undefined) return
    const key = offsetKeyOf(position.topic, position.group)
    if (!this.#hasRoom(this.#note.trusted, key)) return
    const members = entryOf(this.#note.trusted, key)
    // Until the next heartbeat, only this entry tells that the group does not broadcast.
    if (this.#readerOf(position) === WHOLE_GROUP) entryOf(members, WHOLE_GROUP)
    const queues = entryOf(members, clientId)
    const known = queues.get(position.queueId)
    if (known !== undefined && known.until === undefined && known.after >= oldOffset) return
    queues.set(position.queueId, { after: Math.max(known?.after ?? 0, oldOffset) })
    this.#noteChange(key)
    // A failure is logged, and the next save tries again.
    void this.#file.save()
  }

  /** Pulled messages do not count as received: a consumer that seeks drops those in its buffer. */
  #reportSeek(position: ConsumerPosition, { canSeek }: Reading, offset: number): void {
    if (!canSeek || offset === this.#deliveredTo(this.#readerOf(position), position)) return
    const { connection, group, topic, queueId } = position
    const from = Math.max(this.#endOf(position), this.#committed(position))
    if (offset <= from) return
    this.#log.warn(
      keyOf(position),
      `${connection.remoteAddress} of group ${group} seeks to ${offset} on ${topic} queue ` +
        `${queueId}: if it stored that offset before messages were lost, it skips new ones, ` +
        `and has to seek to ${from}`,
    )
  }

  /** Tools read any offset, and keep none. */
  #concerns({ group }: ConsumerPosition): boolean {
    if (!this.isWatching) return false
    return group === MQTT_GROUP || (group !== TOOLS_GROUP && !isSystemGroup(group))
  }

  /** Whether an offset skips no message that its reader has yet to get. */
  #isKnown(position: ConsumerPosition): boolean {
    const { connection, topic, queueId, offset } = position
    const committed = this.#committed(position)
    if (offset <= this.#endOf(position) || offset === committed) return true
    if (this.#told.get(connection)?.get(`${queueId} ${topic}`)?.includes(offset)) return true
    if (this.#isTrusted(position, this.#clientOf(position))) return true
    const reader = this.#readerOf(position)
    const delivered = this.#deliveredTo(reader, position)
    if (reader !== WHOLE_GROUP || committed < 0) return offset <= delivered
    return offset < committed || offset === delivered
  }

  #isTrusted({ group, topic, queueId, offset }: ConsumerPosition, clientId = WHOLE_GROUP): boolean {
    const members = this.#note.trusted.get(offsetKeyOf(topic, group))
    const { after = offset, until = offset } = members?.get(clientId)?.get(queueId) ?? {}
    return offset > after && offset <= until
  }

  #safeOffset(pull: MovablePull): number {
    const choosesOffsets = this.#choosesOffsets(pull)
    const reader = this.#readerOf(pull)
    if (reader === undefined && !choosesOffsets) {
      const remark = `no heartbeat of group ${pull.group} has come over this connection`
      throw new BrokerError(ResponseCode.SUBSCRIPTION_NOT_EXIST, remark)
    }
    const end = this.#endOf(pull)
    const committed = this.#committed(pull)
    if (reader !== WHOLE_GROUP || committed < 0) {
      return Math.max(end, this.#deliveredTo(reader, pull))
    }
    // A consumer that is moved drops the messages that it has not processed yet.
    return choosesOffsets ? Math.max(end, committed) : committed
  }

  #memberOf({ connection, group }: ConsumerPosition): string | undefined {
    return this.#parts.clients.consumerGroup(group)?.memberOf(connection)?.clientId
  }

  /** Undefined without a heartbeat, and for a clustering consumer that may hold stored offsets. */
  #clientOf({ connection, group }: ConsumerPosition): string | undefined {
    const members = this.#parts.clients.consumerGroup(group)
    const hasOneOffset = members?.isBroadcasting || members?.consumeType === 'CONSUME_PASSIVELY'
    return hasOneOffset ? members.memberOf(connection)?.clientId : undefined
  }

  /** Undefined for a connection of a broadcasting group whose client is unknown. */
  #readerOf({ connection, group, topic }: ConsumerPosition): string | undefined {
    const members = this.#parts.clients.consumerGroup(group)
    if (members?.isBroadcasting === true) return members.memberOf(connection)?.clientId
    if (members !== undefined) return WHOLE_GROUP
    const key = offsetKeyOf(topic, group)
    const readers = this.#note.delivered.get(key) ?? this.#note.trusted.get(key)
    return readers === undefined || readers.has(WHOLE_GROUP) ? WHOLE_GROUP : undefined
  }

  /** Whether the application names the offset of each pull. Its heartbeat may come later. */
  #choosesOffsets({ group, sysFlag }: MovablePull): boolean {
    const { COMMIT_OFFSET, LITE_PULL, SUBSCRIPTION } = PULL_SYS_FLAG
    if ((sysFlag & (COMMIT_OFFSET | LITE_PULL | SUBSCRIPTION)) !== SUBSCRIPTION) return false
    return this.#parts.clients.consumerGroup(group)?.consumeType !== 'CONSUME_PASSIVELY'
  }

  /** Messages before this offset are the same as before the loss, or have expired. */
  #endOf({ topic, queueId }: ConsumerPosition): number {
    const { store } = this.#parts
    const { ends, logOffset = Number.POSITIVE_INFINITY } = this.#note
    if (store.isLight(topic)) return store.light!.endAtSync(topic, logOffset)
    return Math.max(ends.get(topic)?.get(queueId) ?? 0, store.reads.minOffsetSync(topic, queueId))
  }

  #committed({ group, topic, queueId }: ConsumerPosition): number {
    return this.#parts.offsets.get(group, topic, queueId)
  }

  #deliveredTo(reader: string | undefined, { group, topic, queueId }: ConsumerPosition): number {
    const readers = this.#note.delivered.get(offsetKeyOf(topic, group))
    return readers?.get(reader ?? WHOLE_GROUP)?.get(queueId) ?? 0
  }

  #openReading(position: ConsumerPosition): Reading {
    const readings = entryOf(this.#readings, position.connection)
    const key = keyOf(position)
    let reading = readings.get(key)
    if (reading === undefined) {
      reading = {
        reachedOffset: -1,
        movedOffset: undefined,
        askedOffset: -1,
        nextOffset: -1,
        canSeek: false,
      }
      readings.set(key, reading)
    }
    return reading
  }

  #noteChange(key?: string): void {
    this.#file.noteChange()
    this.journal.note(key)
  }
}

function keyOf({ group, topic, queueId }: ConsumerPosition): string {
  return `${queueId} ${offsetKeyOf(topic, group)}`
}

/** The inner map of a key, which is added if it is missing. */
function entryOf<Key, InnerKey, Value>(
  outer: {
    get(key: Key): Map<InnerKey, Value> | undefined
    set(key: Key, inner: Map<InnerKey, Value>): unknown
  },
  key: Key,
): Map<InnerKey, Value> {
  let inner = outer.get(key)
  if (inner === undefined) {
    inner = new Map()
    outer.set(key, inner)
  }
  return inner
}
