import type { Clock } from '../../engine/base/real-timers.ts'
import type { ClockSteps } from '../../engine/queue/clock-steps.ts'
import type { ReadRetryPolicy } from '../read/read-retry-policy.ts'
import type { QueueName, StreamName } from './arguments.ts'
import type { LazyRecord } from './log-record.ts'
import type { SegmentFiles } from './segment-files.ts'

/** The offsets of the existing messages. */
export interface LogRange {
  /** Offset of the oldest message. */
  readonly minOffset: number
  /** Offset of the next message. Equal to `minOffset` when there are none. */
  readonly maxOffset: number
}

/** A queue with its offsets. */
export interface QueueRange extends LogRange {
  readonly topic: string
  readonly queueId: number
}

/** A stream with its offsets. */
export interface StreamRange extends LogRange {
  readonly topic: string
  readonly stream: string
}

/** What a scan reads: a queue or a stream, or without one the whole log, by physical offset. */
export interface ScanTarget {
  readonly queue: QueueName | undefined
  readonly stream?: StreamName | undefined
  readonly durable: boolean
  /** The read has waited for earlier calls already, and later ones may wait for it. */
  readonly hasHadTurn?: boolean
}

/** Queue offsets from `from` up to `to`, of which a page has the first ones, or the last ones. */
export interface QueuePart extends QueueName {
  readonly from: number
  readonly to: number
  readonly reverse: boolean
}

/** Like {@link QueuePart}, by the offsets of a stream. */
export interface StreamPart extends StreamName {
  readonly durable: boolean
  readonly from: number
  readonly to: number
  readonly reverse: boolean
}

/** A stream, with the id that it has at the moment. */
export interface FoundStream extends StreamRange {
  readonly id: number
}

/** Reads streams without waiting. Each call returns undefined when it would have to, or fails. */
export interface StreamsAtHand {
  findNow(stream: StreamName): FoundStream | undefined
  /** All records of an existing part, if they make one page. */
  readNow(stream: FoundStream, from: number, to: number, durable: boolean): LazyRecord[] | undefined
}

/** A store as scans see it: from the process that writes it, or from another. */
export interface LogSource {
  readonly segments: SegmentFiles
  /** Repeats reads that fail. */
  readonly retryPolicy: Pick<ReadRetryPolicy, 'repeat'>
  readonly isOpen: boolean
  /** The source of store times. */
  readonly clock: Clock
  /** The part that can be read now. */
  readable(target: ScanTarget): Promise<LogRange>
  /** The offset of the next record, which is after those that cannot be read yet. */
  nextOffset(target: ScanTarget): Promise<number>
  /** The steps in the part that can be read now. */
  clockSteps(): Promise<ClockSteps>
  /** Reads at least one record of a readable part, in ascending order; none if all are lost. */
  readQueue(part: QueuePart): Promise<LazyRecord[]>
  /** Like {@link readQueue}. No record of a stream is lost. */
  readStream(part: StreamPart): Promise<LazyRecord[]>
  /** The streams of a topic that have had a message. */
  listStreams(topic: string): AsyncGenerator<StreamRange[], void, undefined>
  /** Resolves when there may be a record at `offset`, when the source closes, or at the signal. */
  whenBeyond(target: ScanTarget, offset: number, signal: AbortSignal): Promise<void>
}
