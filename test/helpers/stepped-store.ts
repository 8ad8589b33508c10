import { join } from 'node:path'
import { silentLogger } from '../../engine/base/logger.ts'
import type { Clock } from '../../engine/base/real-timers.ts'
import { MIB } from '../../engine/base/units.ts'
import { canMap } from '../../engine/file/disk-abilities.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { prepareFile } from '../../engine/file/preallocator.ts'
import { segmentPath } from '../../engine/file/store-layout.ts'
import { createUnsyncedFiles, syncFiles } from '../../engine/file/sync-files.ts'
import { encodeBatch } from '../../engine/format/batch-format.ts'
import { hostOf } from '../../engine/format/host.ts'
import { PropertyName } from '../../engine/format/message-const.ts'
import { encodeProperties } from '../../engine/format/properties-codec.ts'
import { createRecordSource } from '../../engine/format/record-encoder.ts'
import { messagesIn, type StoredMessage } from '../../engine/format/stored-message.ts'
import { AppendOutcome } from '../../engine/log/append-outcome.ts'
import type { CommitLogListener } from '../../engine/log/commit-log.ts'
import { LogFlusher } from '../../engine/log/log-flusher.ts'
import { appendWholeBatch } from '../../engine/log/whole-batch.ts'
import { ClockStepWriter } from '../../engine/queue/clock-steps.ts'
import { ConsumeQueueStore } from '../../engine/queue/consume-queue-store.ts'
import { DelayLevels } from '../../engine/queue/delay-levels.ts'
import { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import { IndexStore } from '../../engine/queue/index-store.ts'
import { queuesPlace } from '../../engine/queue/queues-place.ts'
import { Reputter } from '../../engine/queue/reput-step.ts'
import { copyOf, type LogSpan, Missing } from '../../engine/read/log-span.ts'
import { createQueueRecords } from '../../engine/read/queue-records.ts'
import { type GetRequest, ResidentReader } from '../../engine/read/resident-reader.ts'
import { LinearMemory } from '../../engine/simd/linear-memory.ts'
import { type BuiltFiles, CheckpointKeeper } from '../../engine/store/checkpoint-keeper.ts'
import { DurableMarkWriter } from '../../engine/store/durable-mark.ts'
import { MessageStore, type MessageStoreParts } from '../../engine/store/message-store.ts'
import { newSegmentFolder } from '../../engine/store/new-segment-folder.ts'
import { SegmentDeleter } from '../../engine/store/segment-deletion.ts'
import { parseStoreOptions, type StoreOptions } from '../../engine/store/store-options.ts'
import { messagesOf, type SteppedRead, SteppedReader } from './stepped-reader.ts'

const LIMITS = { openFilesMax: 100, mappedPagesMax: 100 }
const HOST = hostOf('127.0.0.1', 10911)

export interface SteppedMessage {
  readonly topic?: string
  readonly queueId?: number
  readonly body?: string
  readonly keys?: string | undefined
  readonly tags?: string | undefined
  readonly uniqueKey?: string | undefined
  /** Further properties, as a record has them. */
  readonly properties?: string
  readonly sysFlag?: number
  readonly bornHost?: Buffer | undefined
  /** Bodies of a batch for a batch consume queue, instead of `body`. */
  readonly batch?: readonly string[]
}

interface SteppedExtras {
  /** Tells readers how far queues are built. */
  readonly reputOffset: () => number
  /** Reput works in it. */
  readonly memory: LinearMemory
  /** Whether the log's memory has room for the fast paths of a broker. */
  readonly isForBroker: boolean
  readonly clock: Clock
}

/**
 * V8 collects all garbage after every 64 MiB of new linear memory, and tests open hundreds of
 * stores. Without a broker, a log needs little more than its staging buffer.
 */
function openStore(isForBroker: boolean, parts: MessageStoreParts): MessageStore {
  if (isForBroker) return MessageStore.open(parts)
  const bytesMax = Math.max(parts.config.messageBytesMax, 4 * MIB) + MIB / 2
  const reserve = Reflect.get(LinearMemory, 'reserve')
  LinearMemory.reserve = (bytes) => reserve(Math.min(bytes, bytesMax))
  try {
    return MessageStore.open(parts)
  } finally {
    LinearMemory.reserve = reserve
  }
}

/** Store without threads: a test calls flush and reput itself, and chooses the file system. */
export class SteppedStore {
  readonly store: MessageStore
  readonly queues: ConsumeQueueStore
  readonly index: IndexStore
  readonly reputter: Reputter
  readonly flusher: LogFlusher
  readonly #deletedTopics: DeletedTopics
  readonly #files: FileSystem
  readonly #checkpoints: CheckpointKeeper
  #writtenTimestampMs = 0
  flushedTimestampMs = 0
  readonly #mark: DurableMarkWriter
  /** Queues and index are on the disk up to this physical offset. */
  #builtOffset: number
  #deleter: SegmentDeleter | undefined
  #reader: SteppedReader | undefined

  /** @param listener also gets the events of the log */
  constructor(
    files: FileSystem,
    directory: string,
    options: StoreOptions,
    listener: Partial<CommitLogListener & SteppedExtras> = {},
  ) {
    this.#files = files
    const config = parseStoreOptions(options)
    this.store = openStore(listener.isForBroker === true, {
      files,
      directory,
      config,
      logger: silentLogger,
      clock: listener.clock,
      listener: {
        onWritten: (offset, timestampMs, queues) => {
          this.#writtenTimestampMs = timestampMs
          listener.onWritten?.(offset, timestampMs, queues)
        },
        onRolledBack: (fromOffset, error) => listener.onRolledBack?.(fromOffset, error),
        onSegmentWanted: (startOffset) => this.#offerSegment(startOffset),
        onFirstStaged: () => listener.onFirstStaged?.(),
      },
      reputOffset: () => listener.reputOffset?.() ?? this.reputter.reputOffset,
    })
    const { layout, log, recovered } = this.store
    this.#builtOffset = recovered.redoFromOffset
    const workDirectory = layout.work
    const queueLocation = { ...queuesPlace({ layout, config }), workDirectory }
    this.queues = new ConsumeQueueStore(files, queueLocation, LIMITS, this.store.builtCounts)
    this.index = new IndexStore(files, {
      directory: layout.index,
      workDirectory,
      slotCount: config.indexSlotCount,
      entryCount: config.indexEntryCount,
    })
    this.index.cut(recovered.cutOffset, recovered)
    const { segmentBytes } = log.segments
    const logLocation = { directory: layout.logFolders, segmentBytes }
    this.#deletedTopics = new DeletedTopics(files, workDirectory)
    this.reputter = new Reputter(
      files,
      { ...logLocation, reputOffset: recovered.redoFromOffset },
      {
        memory: listener.memory ?? LinearMemory.reserve(Reputter.MEMORY_BYTES),
        queues: this.queues,
        index: this.index,
        delayLevels: new DelayLevels(config.delayLevels),
        restartOffsets: recovered.restartOffsets,
        deletedTopics: this.#deletedTopics,
        clockSteps: new ClockStepWriter(
          files,
          logLocation,
          workDirectory,
          recovered.lastBuiltOffset,
        ),
      },
    )
    this.flusher = new LogFlusher(
      files,
      { segmentBytes, flushedOffset: recovered.endOffset },
      (startOffset) => log.segments.find(startOffset)?.fd ?? -1,
    )
    this.#checkpoints = new CheckpointKeeper(files, layout, recovered.endOffset, this)
    const durableOffset = recovered.endOffset
    this.#mark = new DurableMarkWriter(files, layout, { durableOffset, segmentBytes })
    if (!log.hasNextSegment) this.#offerSegment(recovered.segment.endOffset)
  }

  get flushedOffset(): number {
    return this.flusher.flushedOffset
  }

  /** Appends and writes a message. Returns its physical offset. */
  append(message: SteppedMessage = {}): number {
    this.stage(message)
    this.store.log.commitStaged()
    return this.store.log.lastPhysicalOffset
  }

  /** Appends a message. `log.commitStaged()` writes it. */
  stage(message: SteppedMessage): void {
    const { topic = 'T', queueId = 0, body = '', keys, tags, uniqueKey, batch } = message
    const source = createRecordSource()
    source.topic = Buffer.from(topic)
    source.topicEnd = source.topic.length
    source.queueId = queueId
    source.sysFlag = message.sysFlag ?? 0
    source.bornHost = message.bornHost ?? HOST
    source.storeHost = HOST
    source.body = batch === undefined ? Buffer.from(body) : encodeBatch(batch.map(plainMessage))
    source.bodyEnd = source.body.length
    const properties = new Map<string, string>()
    if (keys !== undefined) properties.set(PropertyName.KEYS, keys)
    if (tags !== undefined) properties.set(PropertyName.TAGS, tags)
    if (uniqueKey !== undefined) {
      properties.set(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, uniqueKey)
    }
    source.properties = Buffer.concat([
      encodeProperties(properties),
      Buffer.from(message.properties ?? ''),
    ])
    source.propertiesEnd = source.properties.length
    const tail = this.store.tails.tail(topic, queueId)
    const { log } = this.store
    const outcome =
      batch === undefined
        ? log.append(source, tail)
        : appendWholeBatch(log, source, tail, batch.length)
    if (outcome !== AppendOutcome.APPENDED) throw new Error(`append: ${outcome}`)
  }

  /** Builds queues and index. @param untilOffset @default the end of the log */
  reput(untilOffset = this.store.log.writtenOffset): void {
    while (this.reputter.reputOffset < untilOffset) this.reputter.reputStep(untilOffset)
  }

  /** Flushes the log. */
  flush(): void {
    const timestampMs = this.#writtenTimestampMs
    this.flusher.flushStep(this.store.log.writtenOffset)
    this.flushedTimestampMs = timestampMs
    this.#mark.write(this.flusher.flushedOffset)
  }

  /** Returns the queue and index files that reput has written and that are not synced yet. */
  takeBuilt({ isThorough }: { isThorough: boolean }): BuiltFiles {
    const unsynced = createUnsyncedFiles()
    this.queues.takeUnsynced(unsynced, 0)
    if (isThorough) this.index.takeUnsynced(unsynced)
    const { reputOffset: untilOffset, lastUnitOffset } = this.reputter
    return {
      unsynced,
      untilOffset,
      lastUnitOffset,
      queueTimestampMs: this.reputter.reputTimestampMs,
      indexTimestampMs: this.index.endTimestampMs,
      indexMark: this.index.mark(untilOffset),
      isThorough,
    }
  }

  /** Syncs these files. A thorough sync also updates the checkpoint. */
  syncBuilt(built: BuiltFiles): void {
    syncFiles(this.store.files, built.unsynced)
    this.#checkpoints.noteSynced(built)
    if (built.isThorough) this.#builtOffset = built.untilOffset
  }

  /**
   * The end of the oldest segment if it may be deleted, otherwise undefined.
   * @param isPremature ignores whether its queues and index are on the disk
   */
  oldestEnd({ isPremature = false }: { isPremature?: boolean } = {}): number | undefined {
    const { log } = this.store
    const oldest = log.segments.first
    if (oldest === undefined || log.segments.count < 2) return undefined
    const durableOffset = Math.min(this.flusher.flushedOffset, this.#builtOffset)
    return isPremature || oldest.endOffset <= durableOffset ? oldest.endOffset : undefined
  }

  /** Deletes the oldest segment with its entries in queues and index. */
  deleteOldest(): void {
    const { log, layout, config } = this.store
    const oldest = log.segments.shift()
    if (oldest === undefined) throw new Error('a log has a segment')
    oldest.close()
    const counts = this.store.builtCounts
    this.#deleter ??= new SegmentDeleter({ files: this.#files, layout, config, counts })
    this.#deleter.delete(oldest)
    const { startOffset } = log.segments
    for (const paths of this.queues.trim(startOffset)) this.store.forgetFiles(paths)
    this.index.trim(startOffset)
  }

  /**
   * Deletes the queues of a topic after building them up to here.
   * @param between called after the deletion was saved and before the queues are built
   */
  deleteTopic(topic: string, between: () => void = () => undefined): void {
    this.store.log.commitStaged()
    this.store.loadTails(topic)
    const ends = this.store.tails.ends(topic)
    const untilOffset = this.store.log.writtenOffset
    this.flush()
    this.#deletedTopics.add([{ topic, untilOffset }])
    between()
    this.reput(untilOffset)
    this.reputter.forgetTopic(topic)
    this.store.forgetTopic(topic)
    for (const [tail, end] of ends) if (tail.nextQueueOffset === end) tail.nextQueueOffset = 0
  }

  /** Syncs queues and index, and updates the checkpoint. */
  syncQueues(): void {
    this.syncBuilt(this.takeBuilt({ isThorough: true }))
  }

  get reader(): SteppedReader {
    this.#reader ??= new SteppedReader(this.store)
    return this.#reader
  }

  get(queueOffset: number, request: Partial<GetRequest> & SteppedMessage = {}): SteppedRead {
    const { topic = 'T', queueId = 0, ...rest } = request
    return this.reader.get(topic, queueId, { queueOffset, messageCountMax: 32, ...rest })
  }

  /** The topics with queues on the disk. */
  topics(): string[] {
    return this.#files.list(this.store.layout.consumeQueue)
  }

  /** The queues of a topic with files on the disk. */
  queueIds(topic: string): number[] {
    const root = this.store.layout.consumeQueue
    const names = this.#files.list(join(root, topic))
    return names.filter((name) => this.#files.list(join(root, topic, name)).length > 0).map(Number)
  }

  /** Reads all messages of a queue. */
  readAll(topic = 'T', queueId = 0): StoredMessage[] {
    if (!canMap(this.#files)) return this.#copyAll(topic, queueId)
    const messages: StoredMessage[] = []
    let { minOffset: offset, maxOffset } = this.get(0, { topic, queueId })
    while (offset < maxOffset) {
      const result = this.get(offset, { topic, queueId })
      if (result.messageCount === 0) throw new Error(`${result.status} at ${offset}`)
      messages.push(...messagesOf(result))
      offset = result.nextBeginOffset
      maxOffset = result.maxOffset
    }
    return messages
  }

  /** Stops cleanly, as the threads of a store do. */
  close(): void {
    this.store.log.commitStaged()
    this.reput()
    const built = this.takeBuilt({ isThorough: true })
    this.flush()
    this.syncBuilt(built)
    this.#checkpoints.save()
    this.#closeParts()
    const { log } = this.store
    const isLast = log.lastPhysicalOffset + log.lastRecordBytes === log.writtenOffset
    this.store.close({ isClean: true, lastRecordOffset: isLast ? log.lastPhysicalOffset : -1 })
  }

  /** Closes all files without writing, as if the process was killed. */
  kill(): void {
    this.#closeParts()
    this.store.close({ isClean: false, lastRecordOffset: -1 })
  }

  #closeParts(): void {
    this.#mark.close()
    this.reputter.close()
    this.queues.close()
    this.index.close()
  }

  /** Like {@link readAll}, without a mapping. */
  #copyAll(topic: string, queueId: number): StoredMessage[] {
    const { log, tails } = this.store
    const find = (physicalOffset: number, lengthBytes: number): LogSpan => {
      const { fd, startOffset } = log.segments.find(physicalOffset)!
      const memory = { bytes: Buffer.alloc(lengthBytes), retain: () => {}, release: () => {} }
      this.#files.read(fd, memory.bytes, 0, lengthBytes, physicalOffset - startOffset)
      return { physicalOffset, lengthBytes, memory, start: 0 }
    }
    const source = { startOffset: log.segments.startOffset, trustedOffset: Infinity, find }
    const reader = new ResidentReader({ ...this.reader.parts, source })
    const queue = this.store.readableQueue(topic, queueId)
    const tail = tails.tail(topic, queueId)
    const result = createQueueRecords()
    const messages: StoredMessage[] = []
    for (let queueOffset = 0; queueOffset < tail.nextQueueOffset;) {
      reader.queue(queue, tail, { queueOffset, messageCountMax: 32 }, result, new Missing())
      if (result.nextBeginOffset <= queueOffset)
        throw new Error(`${result.status} at ${queueOffset}`)
      messages.push(...messagesIn(copyOf(result.spans)))
      queueOffset = result.nextBeginOffset
    }
    return messages
  }

  #offerSegment(startOffset: number): void {
    const { layout, log } = this.store
    const { segmentBytes } = this.store.log.segments
    const folder = newSegmentFolder(layout, startOffset / segmentBytes, () => 'free')
    const path = segmentPath(folder, startOffset)
    if (!this.#files.exists(path)) {
      prepareFile(this.#files, {
        path,
        sizeBytes: log.segments.segmentBytes,
        workDirectory: layout.work,
        preparation: 'allocate',
        durable: true,
      })
    }
    log.offerSegment(this.store.openSegment(startOffset))
  }
}

function plainMessage(body: string) {
  return { body: Buffer.from(body), properties: new Map() }
}
