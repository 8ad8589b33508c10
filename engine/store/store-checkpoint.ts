/** Reads and writes the checkpoint file, which limits how far back recovery must start. */
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import {
  CHECKPOINT_BYTES,
  type Checkpoint,
  createCheckpoint,
  readCheckpoint,
  writeCheckpoint,
} from '../format/checkpoint-format.ts'
import { loadIndexMark } from '../queue/index-mark.ts'

/** Like Java, start this much before the recorded times (StoreCheckpoint.getMinTimestamp). */
const SAFETY_MARGIN_MS = 3000

/** Loads the checkpoint; all zeros when the file is missing or too short. */
export function loadCheckpoint(files: FileSystem, layout: StoreLayout): Checkpoint {
  const checkpoint = createCheckpoint()
  const page = readWholeFile(files, layout.checkpoint)
  if (page !== undefined && page.length >= CHECKPOINT_BYTES) readCheckpoint(page, checkpoint)
  return checkpoint
}

/** Replaces the checkpoint file atomically and durably. */
export function saveCheckpoint(
  files: FileSystem,
  layout: StoreLayout,
  checkpoint: Checkpoint,
): void {
  const page = Buffer.alloc(CHECKPOINT_BYTES)
  writeCheckpoint(page, checkpoint)
  replaceSmallFile(files, { path: layout.checkpoint, workDirectory: layout.work }, page)
}

interface LogEnd {
  readonly endOffset: number
  readonly timestampMs: number
}

/** Lowers the checkpoint to the end of a log that was cut. */
export function clampCheckpoint(files: FileSystem, layout: StoreLayout, end: LogEnd): void {
  const checkpoint = loadCheckpoint(files, layout)
  const clamped = clampedCheckpoint(checkpoint, end)
  if (clamped !== checkpoint) saveCheckpoint(files, layout, clamped)
}

/** @returns the same object unless it is ahead of the log's end */
export function clampedCheckpoint(
  checkpoint: Checkpoint,
  { endOffset, timestampMs }: LogEnd,
): Checkpoint {
  const { commitLogTimestampMs, consumeQueueTimestampMs, indexTimestampMs } = checkpoint
  const timestamps = [commitLogTimestampMs, consumeQueueTimestampMs, indexTimestampMs]
  const isAhead = timestamps.some((one) => one > timestampMs)
  if (!isAhead && checkpoint.consumeQueueOffset <= endOffset) return checkpoint
  return {
    ...checkpoint,
    commitLogTimestampMs: Math.min(commitLogTimestampMs, timestampMs),
    consumeQueueTimestampMs: Math.min(consumeQueueTimestampMs, timestampMs),
    indexTimestampMs: Math.min(indexTimestampMs, timestampMs),
    confirmedOffset: Math.min(checkpoint.confirmedOffset, endOffset),
    consumeQueueOffset: Math.min(checkpoint.consumeQueueOffset, endOffset),
  }
}

/**
 * Messages stored up to this time, in ms, are on the disk with their queue units and index entries.
 */
export function safeTimestampMs(checkpoint: Checkpoint, options: { index: boolean }): number {
  const { commitLogTimestampMs, consumeQueueTimestampMs, indexTimestampMs } = checkpoint
  const timestamps = [commitLogTimestampMs, consumeQueueTimestampMs]
  if (options.index && indexTimestampMs > 0) timestamps.push(indexTimestampMs)
  return Math.max(0, Math.min(...timestamps) - SAFETY_MARGIN_MS)
}

/**
 * Messages after this physical offset have no unit on the disk; infinite when the checkpoint does
 * not say it.
 */
export function safeOffset({ consumeQueueOffset }: Checkpoint): number {
  return consumeQueueOffset > 0 ? consumeQueueOffset : Number.POSITIVE_INFINITY
}

/**
 * The last record that is on the disk with its unit and index entries. Undefined unless the mark of
 * the index confirms it: RocketMQ's checkpoint is less exact, and does not cover the index.
 */
export function builtRecordOffset(
  files: FileSystem,
  layout: StoreLayout,
  { consumeQueueOffset }: Checkpoint,
): number | undefined {
  const untilOffset = loadIndexMark(files, layout.work)?.untilOffset ?? 0
  return consumeQueueOffset < untilOffset ? consumeQueueOffset : undefined
}
