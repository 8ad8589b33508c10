/**
 * A master's writes to the journal of the streams (`engine/stream/stream-journal.ts`). It moves
 * recent offsets there, so that `consumerOffset.json` has only those of the last seconds.
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn } from '../../../engine/base/real-timers.ts'
import { MIB } from '../../../engine/base/units.ts'
import { LIGHT_JOURNAL_TOPIC } from '../../../engine/format/light-names.ts'
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import type { LiveStreams } from '../../../engine/stream/live-streams.ts'
import { JOURNAL_TOPIC_BYTES, type JournalEntry } from '../../../engine/stream/stream-journal.ts'
import { AppendOutcome, type Store } from '../../../workers/store/store.ts'
import type { Capability } from '../base/capability.ts'
import type { Durability } from '../base/durability.ts'
import { setQueue } from '../base/message-source.ts'
import { appendAgain, despiteShortage, newRecordBytesMax } from '../base/stored-again.ts'
import { type ConsumerOffsets, offsetKeyOf } from './consumer-offsets.ts'
import type { RecentOffset } from './light-offsets.ts'

/** Offsets that are handled in one turn of the event loop. */
const SLICE_COUNT = 1024
/** So many new offsets do not wait for the next second. */
const ADDED_COUNT_MAX = 8192
/**
 * An offset is moved when its consumer pauses, since a move costs more than several saves. So a
 * conversation writes one offset to the log, instead of one for each message.
 */
export const PAUSE_SECONDS = 3
/** What such offsets may add to a save. Further ones are moved without a pause. */
const BUSY_BYTES_MAX = MIB
/** An offset in a save, apart from its key. */
const ENTRY_BYTES = 16
/** An offset in a record of its own, apart from its key. */
const RECORD_BYTES_MAX = 512
/** A character of a key in a record: JSON escapes a control character in six. */
const CHARACTER_BYTES_MAX = 6

export interface LightJournalParts {
  readonly store: Store
  readonly storeHost: Buffer
  readonly offsets: Pick<ConsumerOffsets, 'light' | 'popped'>
  readonly durability: Pick<Durability, 'refusal' | 'whenSettled'>
  readonly logger: Logger
}

interface OffsetsEntry {
  readonly kind: 'offsets'
  readonly topic: string
  readonly group: string
  readonly names: string[]
  readonly offsets: number[]
}

export class LightJournal implements Capability {
  readonly #parts: LightJournalParts
  readonly #streams: LiveStreams
  /** For each write that is not settled yet, what follows when it is. */
  readonly #unsettled: (() => void)[] = []
  #moving: Promise<void> | undefined
  #addedCount = 0
  #isClosed = false

  constructor(parts: LightJournalParts, streams: LiveStreams) {
    this.#parts = parts
    this.#streams = streams
    parts.offsets.light.onAdded = () => {
      this.#addedCount += 1
      if (this.#addedCount >= ADDED_COUNT_MAX) void this.moveOffsets()
    }
  }

  get canWrite(): boolean {
    return !this.#isClosed && this.#streams.isReady && this.#parts.durability.refusal === undefined
  }

  everySecond(): void {
    const { light } = this.#parts.offsets
    light.countSecond()
    if (light.recent.size + light.removedGroups.size > 0) void this.moveOffsets()
  }

  /** Offsets that cannot be moved now stay recent, and are moved by a later call. */
  moveOffsets(): Promise<void> {
    this.#moving ??= this.#move()
    return this.#moving
  }

  /**
   * Writes entries at once, so no send comes between the caller's decision and its effect.
   * @returns false when the log has not taken all of them
   */
  write(entries: Iterable<JournalEntry>): boolean {
    const { log } = this.#parts.store
    if (!this.canWrite) return false
    log.renewTimestamp()
    const areAppended = [...entries].every((entry) => this.#append(entry))
    return log.commitStaged() && areAppended
  }

  close(): void {
    this.#isClosed = true
    this.#parts.offsets.light.onAdded = undefined
  }

  async #move(): Promise<void> {
    const { durability, logger } = this.#parts
    try {
      await nextTurn()
      this.#addedCount = 0
      if (this.#unsettled.length === 0) await this.#writeRecent()
      if (this.#unsettled.length === 0 || !(await durability.whenSettled())) return
      for (const onSettled of this.#unsettled.splice(0)) {
        if (this.#isClosed) return
        onSettled()
        await nextTurn()
      }
    } catch (error) {
      logger.error(`cannot write the offsets of light queues to the log: ${describeError(error)}`)
    } finally {
      this.#moving = undefined
    }
  }

  async #writeRecent(): Promise<void> {
    const keys: string[] = []
    let busyBytes = 0
    let keyLengthMax = 0
    for (const { key, idleSeconds } of this.#parts.offsets.light.recent.values()) {
      const isKept = idleSeconds < PAUSE_SECONDS && busyBytes < BUSY_BYTES_MAX
      if (isKept) busyBytes += key.length + ENTRY_BYTES
      else keys.push(key)
      keyLengthMax = Math.max(keyLengthMax, key.length)
    }
    const count = this.#sliceCount(keyLengthMax)
    for (let at = 0; at <= keys.length && this.canWrite; at += count) {
      if (!this.#writeSlice(keys.slice(at, at + count))) return
      await nextTurn()
    }
  }

  /** The log has one spare segment. It would refuse the end of a longer slice every time. */
  #sliceCount(keyLengthMax: number): number {
    const offsetBytesMax = RECORD_BYTES_MAX + CHARACTER_BYTES_MAX * keyLengthMax
    const count = Math.floor(newRecordBytesMax(this.#parts.store.log) / offsetBytesMax)
    return Math.max(1, Math.min(count, SLICE_COUNT))
  }

  #writeSlice(keys: readonly string[]): boolean {
    const { light, popped } = this.#parts.offsets
    const streams = this.#streams
    // Removals come first: a group of the same name may have new offsets.
    const removals = [...light.removedGroups].map(([group, beforeOffset]) => {
      return { kind: 'remove-group', group, beforeOffset } as const
    })
    const entries = new Map<string, OffsetsEntry>()
    const moved: [recent: RecentOffset, offset: number][] = []
    let entry: OffsetsEntry | undefined
    for (const key of keys) {
      const recent = light.recent.get(key)
      if (recent === undefined || popped.isInFlight(key, 0)) continue
      const { group, offset } = recent
      moved.push([recent, offset])
      const id = light.idOf(recent)
      if (id < 0) continue
      const topic = streams.topicOf(id)
      if (entry?.topic !== topic || entry.group !== group) {
        const entryKey = offsetKeyOf(topic, group)
        entry = entries.get(entryKey) ?? { kind: 'offsets', topic, group, names: [], offsets: [] }
        entries.set(entryKey, entry)
      }
      entry.names.push(streams.escapedNameOf(id))
      entry.offsets.push(offset)
    }
    if (removals.length + moved.length === 0) return true
    if (!this.write([...removals, ...entries.values()])) return false
    this.#unsettled.push(() => {
      for (const { group, beforeOffset } of removals) light.noteRemovalLogged(group, beforeOffset)
      for (const [recent, offset] of moved) light.noteLogged(recent, offset)
    })
    return true
  }

  /** It passes a shortage of space, during which consumers go on. */
  #append(entry: JournalEntry): boolean {
    const { store, storeHost } = this.#parts
    const body = Buffer.from(JSON.stringify(entry))
    const bytesMax = Math.min(store.log.messageBytesMax, newRecordBytesMax(store.log))
    if (body.length > bytesMax && entry.kind !== 'remove-group' && entry.names.length > 1) {
      const half = entry.names.length >>> 1
      return this.#append(sliceOf(entry, 0, half)) && this.#append(sliceOf(entry, half))
    }
    const source = createRecordSource()
    setQueue(source, JOURNAL_TOPIC_BYTES, 0)
    source.body = body
    source.bodyEnd = body.length
    source.bornTimestampMs = store.log.clock()
    source.bornHost = storeHost
    source.storeHost = storeHost
    const tail = store.tail(LIGHT_JOURNAL_TOPIC, 0)
    return appendAgain(despiteShortage(store), source, tail) === AppendOutcome.APPENDED
  }
}

function sliceOf(
  entry: JournalEntry & { kind: 'offsets' | 'release' },
  from: number,
  to?: number,
): JournalEntry {
  const names = entry.names.slice(from, to)
  if (entry.kind === 'release') return { ...entry, names }
  return { ...entry, names, offsets: entry.offsets.slice(from, to) }
}
