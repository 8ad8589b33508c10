/** Messages that name a stream or an offset. Both are settled only when their turn has come. */
import { createRecordSource, type RecordSource } from '../../engine/format/record-encoder.ts'
import { PROPERTIES_MAX_BYTES } from '../../engine/format/record-format.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import { copyBytes } from '../../engine/simd/copy-bytes.ts'
import { isStreamName, STREAM_PROPERTIES_BYTES_MAX } from '../../engine/stream/stream-names.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import { type StoreStreams } from '../streams/store-streams.ts'
import { isWhole, STREAM_NAME_RULE, shown } from './arguments.ts'
import type { LogInput } from './log-message.ts'
import { illegal, tooLong } from './property-writer.ts'
import { StoreConflict } from './store-conflict.ts'

export interface Placement {
  readonly stream: string | undefined
  readonly expectedOffset: number | undefined
  /** Set by {@link Placer.place}: the stream's id, and the offset in the stream or queue. */
  id: number
  offset: number
}

/** Undefined for a message that just goes to the end of its queue. */
export function placementOf({ stream, expectedOffset }: LogInput): Placement | undefined {
  if (stream === undefined && expectedOffset === undefined) return undefined
  if (stream !== undefined && !isStreamName(stream)) {
    throw illegal(`stream is ${shown(stream)}, but must be ${STREAM_NAME_RULE}`)
  }
  if (expectedOffset !== undefined && !isWhole(expectedOffset, 0, Number.MAX_SAFE_INTEGER)) {
    throw illegal(`expectedOffset is ${shown(expectedOffset)}, but must be a whole number from 0`)
  }
  return { stream, expectedOffset, id: -1, offset: 0 }
}

/** Counts the earlier messages of a commit, by their queue or by the id of their stream. */
export type EarlierCounts = Map<QueueTail | number, number>

const PROPERTIES_ROOM = PROPERTIES_MAX_BYTES + STREAM_PROPERTIES_BYTES_MAX

export class Placer {
  readonly #store: ThreadedStore
  readonly #onReady: () => void
  readonly #source = createRecordSource()
  #properties: Buffer | undefined
  #loaded: StoreStreams | undefined
  #isWaiting = false
  /** Set while the calls that have waited for a failed load are attempted. */
  #failure: Error | undefined

  /** @param onReady called when {@link isReady} should be asked again */
  constructor(store: ThreadedStore, onReady: () => void) {
    this.#store = store
    this.#onReady = onReady
  }

  /** The first use loads them. */
  get #streams(): StoreStreams {
    this.#loaded ??= this.#store.useStreams()
    return this.#loaded
  }

  /** Whether streams can be used now. @throws {StoreError} why they cannot be loaded */
  isReady(): boolean {
    const streams = this.#streams
    if (streams.isReady) return true
    if (this.#failure !== undefined) throw this.#failure
    if (this.#isWaiting) return false
    this.#isWaiting = true
    const retry = (failure?: Error): void => {
      this.#failure = failure
      this.#isWaiting = false
      this.#onReady()
      this.#failure = undefined
    }
    streams.whenReady().then(() => retry(), retry)
    return false
  }

  nextOffsetOf(topic: string, stream: string): number {
    return this.#streams.nextOffset(this.#streams.find(topic, stream))
  }

  /** Finds a message's offset. @throws {StoreConflict} when it expects another */
  place(placement: Placement, tail: QueueTail, earlier?: EarlierCounts): void {
    const { stream, expectedOffset } = placement
    const { topic, queueId } = tail
    if (stream === undefined) placement.offset = tail.nextQueueOffset + (earlier?.get(tail) ?? 0)
    else {
      const streams = this.#streams
      if (streams.obstacle !== undefined) throw streams.obstacle
      // A conflict must not leave a name behind.
      const mayBeNew = (expectedOffset ?? 0) === 0
      const id = mayBeNew ? streams.add(topic, stream) : streams.find(topic, stream)
      const earlierCount = earlier?.get(id) ?? 0
      earlier?.set(id, earlierCount + 1)
      placement.id = id
      placement.offset = streams.nextOffset(id) + earlierCount
    }
    if (expectedOffset === undefined || expectedOffset === placement.offset) return
    const name = stream === undefined ? { topic, queueId } : { topic, stream }
    throw new StoreConflict(name, expectedOffset, placement.offset)
  }

  /** The record of a placed message, which is valid until the next call. */
  recordOf(source: RecordSource, placement: Placement | undefined): RecordSource {
    if (placement?.stream === undefined) return source
    this.#properties ??=
      this.#store.log.memory?.allot(PROPERTIES_ROOM) ?? Buffer.allocUnsafeSlow(PROPERTIES_ROOM)
    const record = Object.assign(this.#source, source)
    const at = copyBytes(source.properties, 0, source.propertiesEnd, this.#properties, 0)
    const { id, offset } = placement
    record.properties = this.#properties
    record.propertiesEnd = this.#streams.writeProperties(id, offset, this.#properties, at)
    if (record.propertiesEnd > PROPERTIES_MAX_BYTES) throw tooLong()
    return record
  }

  /** Call this right after the append of a placed message. */
  noteAppended({ stream, id, offset }: Placement): void {
    if (stream !== undefined) this.#streams.noteAppended(id, offset)
  }
}
