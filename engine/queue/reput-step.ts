/**
 * Reads the log after the appender has written it, and builds what readers search: a unit in the
 * message's consume queue, and index entries for its unique key, its keys and its tags.
 * (DefaultMessageStore.ReputMessageService, CommitLogDispatcherBuildConsumeQueue, IndexService.)
 */
import { StoreError } from '../base/errors.ts'
import { MIB } from '../base/units.ts'
import type { FileSystem } from '../file/file-system.ts'
import { findSegment } from '../file/store-layout.ts'
import { indexKeyHashOfUtf8, indexKeySeed, indexTagSeed } from '../format/index-format.ts'
import { messageCountOf } from '../format/inner-batch.ts'
import { PropertyName } from '../format/message-const.ts'
import { PropertyFinder } from '../format/properties-codec.ts'
import type { RecordView } from '../format/record-decoder.ts'
import {
  TRANSACTION_PREPARED_TYPE,
  TRANSACTION_ROLLBACK_TYPE,
  transactionTypeOf,
} from '../format/sys-flag.ts'
import { type LogLocation, LogScanner, ScanStep } from '../log/log-scanner.ts'
import type { LinearMemory } from '../simd/linear-memory.ts'
import type { ClockStepWriter } from './clock-steps.ts'
import type { ConsumeQueueStore } from './consume-queue-store.ts'
import type { DelayLevels } from './delay-levels.ts'
import type { DeletedTopics } from './deleted-topics.ts'
import type { IndexStore } from './index-store.ts'
import type { RestartOffsets } from './queue-restarts.ts'
import { RecordDigests, type TopicSeeds } from './record-digests.ts'
import { TopicEntries } from './topic-entries.ts'
import { TAGS_CODE_PROPERTIES, unitTagsCode } from './unit-tags-code.ts'

/** Maximum length of a step, so that readers soon see its results. */
const STEP_BYTES_MAX = MIB
/** The units of a shorter run are written faster one by one. */
const RUN_UNITS_MIN = 12
const SPACE = 0x20

const TAGS = 0
const KEYS = TAGS_CODE_PROPERTIES.length
const UNIQUE_KEY = KEYS + 1
const PROPERTIES = [
  ...TAGS_CODE_PROPERTIES,
  PropertyName.KEYS,
  PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX,
] as const

export interface ReputTools {
  /** Has {@link Reputter.MEMORY_BYTES} for reput. Without it, building is slower. */
  readonly memory?: LinearMemory | undefined
  readonly queues: ConsumeQueueStore
  /** Undefined when the message index is off. */
  readonly index: IndexStore | undefined
  readonly delayLevels: DelayLevels
  /** @default they are not saved */
  readonly clockSteps?: ClockStepWriter
  /** Topics whose old records get no units. @default none */
  readonly deletedTopics?: DeletedTopics
  /** Where queues were restarted. Their older records get no units. @default none */
  readonly restartOffsets?: RestartOffsets
}

export class Reputter {
  /** Bytes that it needs of a linear memory. */
  static readonly MEMORY_BYTES = LogScanner.MEMORY_BYTES + RecordDigests.MEMORY_BYTES
  readonly #files: FileSystem
  readonly #log: LogLocation
  readonly #scanner: LogScanner
  readonly #tools: ReputTools
  readonly #properties = new PropertyFinder(PROPERTIES)
  #reputOffset: number
  #reputTimestampMs = 0
  #lastUnitOffset = 0
  #isStepUnfinished = false
  readonly #seeds = new TopicEntries<TopicSeeds>(seedsOf)
  /** Undefined without a linear memory. */
  readonly #digests: RecordDigests | undefined
  /** No record after this physical offset is skipped. */
  #skipsUntil: number

  constructor(files: FileSystem, log: LogLocation & { reputOffset: number }, tools: ReputTools) {
    this.#files = files
    this.#log = log
    const { memory } = tools
    this.#digests =
      memory === undefined
        ? undefined
        : new RecordDigests(memory, { hasIndex: tools.index !== undefined })
    this.#scanner = new LogScanner(files, log, { checkCrc: false }, memory)
    this.#tools = tools
    this.#reputOffset = log.reputOffset
    this.#skipsUntil = tools.deletedTopics?.endOffset ?? 0
    for (const queues of tools.restartOffsets?.values() ?? []) {
      this.#skipsUntil = Math.max(this.#skipsUntil, ...queues.values())
    }
  }

  /** Everything before this physical offset has its units and index entries. */
  get reputOffset(): number {
    return this.#reputOffset
  }

  /** Store time of the last record that was built, in ms. */
  get reputTimestampMs(): number {
    return this.#reputTimestampMs
  }

  /** Physical offset of the last record with a unit; 0 for none. */
  get lastUnitOffset(): number {
    return this.#lastUnitOffset
  }

  /**
   * Builds the next part of the log, at most up to `untilOffset`. A step that has found the disk
   * full can be repeated: it skips the units and index entries that it has made already.
   * @param writtenOffset end of the log. @default `untilOffset`
   * @returns the new reput offset
   * @throws {StoreError} `STORE_RECORD_CORRUPT` when the log contains no record where one was
   * written
   */
  reputStep(untilOffset: number, writtenOffset: number = untilOffset): number {
    if (this.#isStepUnfinished) {
      this.#tools.queues.expectRepetition()
      this.#tools.index?.expectRepetition()
    }
    this.#isStepUnfinished = true
    const stepEnd = Math.min(untilOffset, this.#reputOffset + STEP_BYTES_MAX)
    let offset = this.#reputOffset
    while (offset < stepEnd) {
      offset = this.#takeDigests(offset, untilOffset)
      if (offset >= stepEnd) break
      const step = this.#scanner.at(offset, writtenOffset)
      if (step === ScanStep.RECORD) {
        if (offset + this.#scanner.view.totalBytes > untilOffset) break
        this.#dispatch(this.#scanner.buffer, this.#scanner.view)
        offset += this.#scanner.view.totalBytes
      } else if (step === ScanStep.SEGMENT_END) {
        offset = this.#scanner.segmentEnd(offset)
      } else {
        const { finding } = this.#scanner
        const start = offset - (offset % this.#log.segmentBytes)
        const path = findSegment(this.#files, this.#log.directory, start)
        const message = `${path} contains no complete record at byte ${offset - start}: ${finding}`
        throw new StoreError('STORE_RECORD_CORRUPT', message)
      }
    }
    this.#tools.clockSteps?.save()
    this.#tools.queues.writeStaged()
    this.#tools.index?.writeHeader()
    this.#reputOffset = offset
    this.#isStepUnfinished = false
    return offset
  }

  /** Deletes the queues of a topic, as {@link ConsumeQueueStore.deleteBefore}. */
  forgetTopic(topic: string, untilOffset = Number.POSITIVE_INFINITY): number[] {
    const keptQueueIds = this.#tools.queues.deleteBefore(topic, untilOffset)
    this.#seeds.remove(topic)
    this.#digests?.forget(topic)
    return keptQueueIds
  }

  /** Deletes one queue. Its next message starts it anew. */
  forgetQueue(topic: string, queueId: number): void {
    this.#tools.queues.deleteQueue(topic, queueId)
    this.#digests?.forget(topic)
  }

  close(): void {
    this.#scanner.close()
  }

  /** Builds usual records in one go. @returns the offset after them */
  #takeDigests(startOffset: number, untilOffset: number): number {
    const digests = this.#digests
    const { queues, index, delayLevels, clockSteps } = this.#tools
    const isRepeated = startOffset <= (index?.endPhysicalOffset ?? -1)
    if (digests === undefined || startOffset < this.#skipsUntil || isRepeated) return startOffset
    const count = digests.read(this.#scanner, startOffset, untilOffset)
    if (index !== undefined) indexDigests(index, digests, count, startOffset)
    let offset = startOffset
    for (let at = 0; at < count; at += 1) {
      const writer = digests.writer(at)
      const level = digests.delayLevel(at)
      const timestampMs = digests.storeTimestampMs(at)
      clockSteps?.note(offset, timestampMs)
      const tagsCode =
        level > 0 && writer.topic === delayLevels.topic
          ? delayLevels.deliverTimestampMs(level, timestampMs)
          : digests.tagsCode(at)
      const queueOffset = digests.queueOffset(at)
      queues.put(writer, queueOffset, offset, digests.recordBytes(at), tagsCode)
      const followers = digests.followers(at)
      if (followers >= RUN_UNITS_MIN && writer.nextQueueOffset === queueOffset + 1) {
        queues.putUnits(writer, digests.units(at + 1, at + 1 + followers))
        at += followers
        offset = digests.physicalOffset(at)
      }
      this.#lastUnitOffset = offset
      offset += digests.recordBytes(at)
    }
    if (count > 0) this.#reputTimestampMs = digests.storeTimestampMs(count - 1)
    return offset
  }

  #dispatch(bytes: Buffer, view: RecordView): void {
    this.#properties.scan(bytes, view.propertiesStart, view.propertiesEnd)
    this.#reputTimestampMs = view.storeTimestampMs
    this.#tools.clockSteps?.note(view.physicalOffset, view.storeTimestampMs)
    const transactionType = transactionTypeOf(view.sysFlag)
    const isRolledBack = transactionType === TRANSACTION_ROLLBACK_TYPE
    if (!isRolledBack && transactionType !== TRANSACTION_PREPARED_TYPE) this.#putUnit(bytes, view)
    if (!isRolledBack) this.#putIndex(bytes, view)
  }

  #putUnit(bytes: Buffer, view: RecordView): void {
    const { queues, delayLevels } = this.#tools
    if (view.physicalOffset < this.#skipsUntil && this.#isSkipped(bytes, view)) return
    const writer = queues.writer(bytes, view.topicStart, view.topicEnd, view.queueId)
    const { topic } = writer
    const { storeTimestampMs } = view
    const tagsCode = unitTagsCode(bytes, storeTimestampMs, topic, this.#properties, delayLevels)
    queues.put(
      writer,
      view.queueOffset,
      view.physicalOffset,
      view.totalBytes,
      tagsCode,
      storeTimestampMs,
      messageCountOf(bytes, view),
    )
    this.#lastUnitOffset = view.physicalOffset
    this.#digests?.learn(this.#seeds.of(bytes, view.topicStart, view.topicEnd), writer)
  }

  #isSkipped(bytes: Buffer, view: RecordView): boolean {
    const { deletedTopics, restartOffsets } = this.#tools
    const { physicalOffset, queueId } = view
    const topic = bytes.toString('utf8', view.topicStart, view.topicEnd)
    if (physicalOffset < (restartOffsets?.get(topic)?.get(queueId) ?? 0)) return true
    return deletedTopics?.has(topic, physicalOffset) ?? false
  }

  #putIndex(bytes: Buffer, view: RecordView): void {
    const { index } = this.#tools
    if (index === undefined || view.physicalOffset < index.endPhysicalOffset) return
    const { keySeed, tagSeed } = this.#seeds.of(bytes, view.topicStart, view.topicEnd)
    if (this.#properties.has(UNIQUE_KEY)) {
      const start = this.#properties.startOf(UNIQUE_KEY)
      this.#putKey(index, bytes, start, this.#properties.endOf(UNIQUE_KEY), keySeed, view)
    }
    if (this.#properties.has(KEYS)) this.#putKeys(index, bytes, keySeed, view)
    if (this.#properties.has(TAGS)) {
      const start = this.#properties.startOf(TAGS)
      this.#putKey(index, bytes, start, this.#properties.endOf(TAGS), tagSeed, view)
    }
  }

  /** KEYS contains several keys, separated by spaces. */
  #putKeys(index: IndexStore, bytes: Buffer, seed: number, view: RecordView): void {
    const end = this.#properties.endOf(KEYS)
    let start = this.#properties.startOf(KEYS)
    while (start < end) {
      let keyEnd = start
      while (keyEnd < end && bytes[keyEnd] !== SPACE) keyEnd += 1
      if (keyEnd > start) this.#putKey(index, bytes, start, keyEnd, seed, view)
      start = keyEnd + 1
    }
  }

  #putKey(
    index: IndexStore,
    bytes: Buffer,
    start: number,
    end: number,
    seed: number,
    view: RecordView,
  ): void {
    const keyHash = indexKeyHashOfUtf8(bytes, start, end, seed)
    index.put(keyHash, view.physicalOffset, view.storeTimestampMs)
  }
}

/** Adds the keys of all digests, the first of which is of the record at `physicalOffset`. */
function indexDigests(
  index: IndexStore,
  digests: RecordDigests,
  count: number,
  physicalOffset: number,
): void {
  let offset = physicalOffset
  for (let at = 0; at < count;) {
    const next = index.putDigests(digests, at, count, offset)
    if (next === count) return
    at = next
    offset = digests.physicalOffset(at)
    const storeTimestampMs = digests.storeTimestampMs(at)
    for (let key = digests.keysEnd(at); key < digests.keysEnd(at + 1); key += 1) {
      index.put(digests.keyHash(key), offset, storeTimestampMs)
    }
    offset += digests.recordBytes(at)
    at += 1
  }
}

function seedsOf(name: Buffer): TopicSeeds {
  const keySeed = indexKeySeed(name, 0, name.length)
  return { name, keySeed, tagSeed: indexTagSeed(name, 0, name.length) }
}
