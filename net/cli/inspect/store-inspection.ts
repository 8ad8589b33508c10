/** The results of `agena store inspect`. Times are in ms since 1970, 0 for none. */
import type { Checkpoint } from '../../../engine/format/checkpoint-format.ts'
import type { LogHold } from '../../protocol/log-hold.ts'
import type { LockHolder } from './lock-holder.ts'

export interface StoreInspection {
  readonly directory: string
  readonly state: StoreState
  readonly log: LogInspection
  /** Why a broker keeps the oldest segment, or kept it when it stopped. */
  readonly hold?: LogHold | undefined
  /** Ordered by name. */
  readonly topics: readonly TopicInspection[]
  readonly queues: readonly QueueInspection[]
  readonly indexFiles: readonly IndexInspection[]
  readonly checkpoint: Checkpoint | undefined
  /** Problems for RocketMQ or Agena, as sentences. */
  readonly problems: readonly string[]
}

export interface StoreState {
  readonly lock: LockHolder
  /** False after a kill or a crash, and while a process runs on the store. */
  readonly isCleanlyStopped: boolean
  /** Names of the files in `config/`. */
  readonly configFiles: readonly string[]
}

export interface LogInspection {
  /** Physical offset of the oldest segment. */
  readonly startOffset: number
  /** Physical offset after the last whole record. */
  readonly endOffset: number
  readonly segments: readonly SegmentInspection[]
}

export interface SegmentInspection {
  readonly name: string
  readonly startOffset: number
  readonly sizeBytes: number
  /** Disk space of the file. */
  readonly diskBytes: number
  /** Store time of its first record. */
  readonly firstTimestampMs: number
  /** `hashed`: `agena store verify` detects a change of any byte. `open`: it is not full yet. */
  readonly hashes: 'hashed' | 'missing' | 'damaged' | 'open'
}

export interface QueueInspection {
  readonly topic: string
  readonly queueId: number
  /** Queue offset of the oldest message that the log still holds. */
  readonly minOffset: number
  /** Queue offset after the newest message. */
  readonly maxOffset: number
  readonly fileCount: number
  readonly diskBytes: number
  /** Store times of the oldest and the newest message. */
  readonly firstTimestampMs: number
  readonly lastTimestampMs: number
}

export interface TopicInspection {
  readonly topic: string
  readonly queueCount: number
  /** Messages that can be read. */
  readonly messageCount: number
  /** Disk space of its queues, without the messages in the log. */
  readonly diskBytes: number
  readonly firstTimestampMs: number
  readonly lastTimestampMs: number
}

export interface IndexInspection {
  readonly name: string
  /** Keys in the file. */
  readonly keyCount: number
  readonly sizeBytes: number
  readonly diskBytes: number
  readonly beginTimestampMs: number
  readonly endTimestampMs: number
  readonly endPhysicalOffset: number
}
