/**
 * The units of one segment, so that history needs no local queue files:
 *
 *   ┌───────────────┬───────────────┬───────────────┬─────┬──────────────────┐
 *   │ page, queue A │ page, queue A │ page, queue B │  …  │ table: JSON, gzip │
 *   └───────────────┴───────────────┴───────────────┴─────┴──────────────────┘
 *   0                                              unitBytes
 *
 * A page has consecutive units as they are in the queue's files. The table also lists the queues
 * with only earlier messages. So a binary search over segments finds any offset, and no reader has
 * to keep something for each queue and segment.
 */
import { gunzipSync, gzipSync } from 'node:zlib'
import { corruptObject } from './manifest.ts'

export interface PageEntry {
  /** Queue offsets. */
  readonly firstOffset: number
  readonly endOffset: number
  readonly position: number
  readonly lengthBytes: number
  readonly crc: number
  /** Of its first record. */
  readonly physicalOffset: number
  readonly storeTimestampMs: number
}

export interface QueueEntry {
  /** The queue's end before the segment, and after it. */
  readonly firstOffset: number
  readonly endOffset: number
  readonly pages: readonly PageEntry[]
}

/** By `queueKeyOf`. */
export type QueueTable = ReadonlyMap<string, QueueEntry>

export function encodeQueueTable(table: QueueTable): Buffer {
  return gzipSync(JSON.stringify([...table]))
}

/** @throws {StoreError} `STORE_TIER_CORRUPT` */
export function decodeQueueTable(key: string, bytes: Buffer): QueueTable {
  try {
    return new Map(JSON.parse(gunzipSync(bytes).toString()) as [string, QueueEntry][])
  } catch (error) {
    throw corruptObject(key, error)
  }
}
