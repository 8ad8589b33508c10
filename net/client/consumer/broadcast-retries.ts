/**
 * A failed broadcast message holds its queue's offset until its last retry. So that a restart
 * neither repeats the later messages nor begins the count anew, a file beside the offsets has
 *
 *     from: the offset │ open   consumed   open   consumed │ end: not pulled yet
 *
 * Without the file, or with an offset outside of that range, all these messages come again.
 */
import { readFile } from 'node:fs/promises'
import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { replaceFile } from '../../../engine/base/replace-file.ts'
import {
  decodeBody,
  encodeBody,
  int32,
  int64,
  numberMap,
  object,
  type ShapeOf,
  textMap,
} from '../../protocol/json-shape.ts'
import type { ClientLog } from '../instance/client-log.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { type PulledMessage, withTries } from '../message/pulled-messages.ts'
import type { ConsumeSource } from './dispatcher.ts'

/** `open` has the failed attempts, by offset. */
const Range = object({ from: int64, end: int64, open: numberMap(int32) })
type Range = ShapeOf<typeof Range>
const Ranges = textMap(Range)
const NO_RANGES = encodeBody(Ranges, new Map())

interface Progress {
  source?: ConsumeSource
  /** Of the last run, until this one has pulled as far. */
  earlier: Range | undefined
  readonly tries: Map<number, number>
}

export class BroadcastRetries {
  readonly #path: string
  readonly #log: ClientLog
  /** By queue. */
  readonly #queues = new Map<string, Progress>()
  #saved = NO_RANGES

  constructor(path: string, log: ClientLog) {
    this.#path = path
    this.#log = log
  }

  async load(): Promise<void> {
    try {
      this.#saved = await readFile(this.#path)
      for (const [key, earlier] of decodeBody(Ranges, this.#saved)) {
        this.#queues.set(key, { earlier, tries: new Map() })
      }
    } catch (error) {
      if (systemErrorCode(error) === 'ENOENT') return
      this.#log.warn(this.#path, `${this.#path} is ignored: ${describeError(error)}`)
    }
  }

  /** The consumer begins to pull a queue, or continues it at another offset. */
  open(queue: MessageQueue, startOffset: number): void {
    const { earlier, source } = this.#queues.get(queueKey(queue)) ?? {}
    const isResumed = source === undefined && earlier !== undefined && earlier.from <= startOffset
    this.#queues.set(queueKey(queue), {
      earlier: isResumed ? earlier : undefined,
      tries: new Map(),
    })
  }

  /** Completes the pulled messages that the last run has consumed. @returns the others */
  admit(source: ConsumeSource, messages: readonly PulledMessage[]): readonly PulledMessage[] {
    const progress = this.#progressOf(source)
    const { earlier, tries } = progress
    if (earlier === undefined) return messages
    if (source.processQueue.nextOffset >= earlier.end) progress.earlier = undefined
    const isOpen = ({ queueOffset }: PulledMessage) =>
      queueOffset >= earlier.end || earlier.open.has(queueOffset)
    source.complete(messages.filter((pulled) => !isOpen(pulled)))
    return messages.filter(isOpen).map((pulled) => {
      const count = earlier.open.get(pulled.queueOffset) ?? 0
      if (count === 0) return pulled
      tries.set(pulled.queueOffset, count)
      return withTries(pulled, count)
    })
  }

  /** @param again with the number of its failed attempts */
  noteFailure(source: ConsumeSource, again: PulledMessage): void {
    const progress = this.#queues.get(queueKey(source.queue))
    if (progress?.source === source)
      progress.tries.set(again.queueOffset, again.message.reconsumeTimes)
  }

  /** Call it before the offsets are written. */
  async save(): Promise<void> {
    const ranges = new Map<string, Range>()
    for (const [key, progress] of this.#queues) {
      const range = rangeOf(progress)
      if (range !== undefined) ranges.set(key, range)
    }
    const contents = encodeBody(Ranges, ranges)
    if (contents.equals(this.#saved)) return
    await replaceFile(this.#path, contents)
    this.#saved = contents
  }

  /** A queue that has lost its end gets another source. */
  #progressOf(source: ConsumeSource): Progress {
    const known = this.#queues.get(queueKey(source.queue))
    if (known !== undefined && (known.source ??= source) === source) return known
    const progress = { source, earlier: undefined, tries: new Map() }
    this.#queues.set(queueKey(source.queue), progress)
    return progress
  }
}

function rangeOf({ earlier, source, tries }: Progress): Range | undefined {
  if (source === undefined) return earlier
  const { processQueue } = source
  for (const queueOffset of tries.keys()) {
    if (!processQueue.has({ queueOffset, memoryBytes: 0 })) tries.delete(queueOffset)
  }
  if (tries.size === 0 && earlier === undefined) return undefined
  const { committable: from, nextOffset, waitingOffsets } = processQueue
  const open = new Map(waitingOffsets.map((offset) => [offset, tries.get(offset) ?? 0]))
  for (const [offset, count] of earlier?.open ?? [])
    if (offset >= nextOffset) open.set(offset, count)
  return { from, end: Math.max(nextOffset, earlier?.end ?? 0), open }
}
