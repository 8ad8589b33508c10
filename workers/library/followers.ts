/**
 * Scans that wait at the end of a log that another process writes. One walk over the new records
 * wakes those that they concern, so a write costs the same beside any number of quiet scans.
 */
import { clearInterval, setInterval } from '../../engine/base/real-timers.ts'
import type { RecordView } from '../../engine/format/record-decoder.ts'
import { RepeatedText } from '../../engine/format/repeated-text.ts'
import { RecordStreams, unescapedName } from '../../engine/stream/stream-names.ts'
import type { ScanTarget } from './log-source.ts'
import type { SegmentFiles } from './segment-files.ts'
import { WakeUps } from './wake-ups.ts'

/** For file systems whose changes `fs.watch` does not report. */
const POLL_MS = 500
/** So few queues and streams are faster to read than to find in the new records first. */
const FEW_TARGETS = 4
const WHOLE_LOG = ''

// A topic has no slash.
const queueKey = (topic: string, queueId: number): string => `${queueId}/${topic}`
const streamKey = (topic: string, stream: string): string => `/${topic}/${stream}`

export class Followers {
  readonly #segments: SegmentFiles
  readonly #endOffset: () => number
  readonly #wakeUps = new WakeUps<string>()
  readonly #topics = new RepeatedText((bytes, start, end) => bytes.toString('utf8', start, end))
  readonly #streams = new RecordStreams()
  /** The records before this physical offset concern no waiting scan. */
  #walkedOffset = 0
  #isWalking = false
  /** Also keeps the process alive. */
  #poll: NodeJS.Timeout | undefined

  /** @param endOffset reads where the readable part of the log ends now */
  constructor(segments: SegmentFiles, endOffset: () => number) {
    this.#segments = segments
    this.#endOffset = endOffset
  }

  /**
   * Resolves when the target may have new records, or at the signal.
   * @param hasRecords is asked once the wait has begun, so that no record passes unnoticed
   */
  async wait(
    { queue, stream }: ScanTarget,
    hasRecords: () => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<void> {
    if (this.#wakeUps.isEmpty && !this.#isWalking) this.#walkedOffset = this.#endOffset()
    const ofQueue = queue === undefined ? WHOLE_LOG : queueKey(queue.topic, queue.queueId)
    const key = stream === undefined ? ofQueue : streamKey(stream.topic, stream.stream)
    const woken = this.#wakeUps.wait(key, signal)
    this.#poll ??= setInterval(() => this.noteChange(), POLL_MS)
    try {
      if (!(await hasRecords())) return await woken
      this.#wakeUps.wake(key)
    } catch (error) {
      this.#wakeUps.wake(key)
      throw error
    } finally {
      if (this.#wakeUps.isEmpty) this.#endPolling()
    }
  }

  /** The log may have grown. */
  noteChange(): void {
    if (this.#wakeUps.keyCount <= FEW_TARGETS) this.wakeAll()
    else if (!this.#isWalking) void this.#walk()
  }

  wakeAll(): void {
    this.#wakeUps.wakeAll()
  }

  async #walk(): Promise<void> {
    const wakeFor = (bytes: Buffer, view: RecordView): void => this.#wakeFor(bytes, view)
    this.#isWalking = true
    try {
      while (!this.#wakeUps.isEmpty) {
        const endOffset = this.#endOffset()
        if (endOffset <= this.#walkedOffset) break
        this.#wakeUps.wake(WHOLE_LOG)
        this.#walkedOffset = await this.#segments.walk(this.#walkedOffset, endOffset, wakeFor)
      }
    } catch {
      // The log was trimmed or cut, or is corrupt. Each scan finds out what that means for it.
      this.wakeAll()
    } finally {
      this.#isWalking = false
    }
  }

  #wakeFor(bytes: Buffer, view: RecordView): void {
    const topic = this.#topics.read(bytes, view.topicStart, view.topicEnd)
    this.#wakeUps.wake(queueKey(topic, view.queueId))
    const streams = this.#streams
    if (!streams.open(bytes, view)) return
    while (streams.next(bytes)) {
      const name = unescapedName(bytes.toString('utf8', streams.nameStart, streams.nameEnd))
      this.#wakeUps.wake(streamKey(topic, name))
    }
  }

  #endPolling(): void {
    clearInterval(this.#poll)
    this.#poll = undefined
  }
}
