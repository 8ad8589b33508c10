/**
 * The manifest names all that a tier has. It is the only object that is ever replaced, so an upload
 * counts from the moment at which the manifest names it.
 *
 *   manifest.json                       JSON, with a CRC-32 of the text before `,"crc"`
 *   log/00000000001073741824.7-12       a sealed segment, byte for byte
 *   queues/00000000001073741824.7-12    its units, see queue-object.ts
 *   tail/00000000002147483648.7-15      a part of the unfinished segment
 *   tables/decisions.7-13               topics, groups and users, see saved-tables.ts
 *   tables/progress.7-14                offsets, and how far the timer has come
 *   lease/7                             renewed while the writer runs
 *
 * `7-12` is an id: the writer's term, and a serial number. No key is used twice, so neither a
 * deposed writer nor a late request can change an object that the manifest names.
 */
import { crc32 } from 'node:zlib'
import { StoreError } from '../base/errors.ts'
import { segmentName } from '../format/segment-name.ts'
import type { QueueKey } from '../queue/built-counts.ts'
import type { ClockSteps } from '../queue/clock-steps.ts'

export const MANIFEST_KEY = 'manifest.json'
export const MANIFEST_FORMAT = 1
export const OBJECT_FOLDERS = ['log/', 'queues/', 'tail/', 'tables/', 'lease/'] as const

/** A record's offset, and the CRC-32 of its head. Logs that share one agree up to there. */
export type RecordMark = readonly [physicalOffset: number, crc: number]

/** Whole records of one segment. */
export interface LogPiece {
  readonly id: string
  readonly startOffset: number
  readonly endOffset: number
  readonly crc: number
  readonly first: RecordMark
  readonly last: RecordMark
}

export interface TierSegment extends LogPiece {
  /** The range of its store times. */
  readonly minMs: number
  readonly maxMs: number
  /** The two parts of its queue object. */
  readonly unitBytes: number
  readonly tableBytes: number
}

/** A queue's messages in the sealed segments. The row outlives them, to tell the queue's end. */
export interface TierQueue extends QueueKey {
  readonly keepsBatches: boolean
  readonly minOffset: number
  readonly endOffset: number
  /** The start of its first segment. Earlier ones may have a deleted queue of the same name. */
  readonly sinceOffset: number
  readonly lastRecordOffset: number
  readonly lastMs: number
}

/** The sealed segments, which readers get. */
export interface History {
  /** Grows with each change. */
  readonly revision: number
  readonly segmentBytes: number
  readonly startOffset: number
  /** Without gaps, from `startOffset` on. */
  readonly segments: readonly TierSegment[]
  readonly queues: readonly TierQueue[]
  /** Messages of a topic before this physical offset are deleted. */
  readonly deletions: readonly (readonly [topic: string, untilOffset: number])[]
  readonly clockSteps: ClockSteps
}

/** The one store that may change the tier. */
export interface TierWriter {
  /** Grows with each claim. */
  readonly term: number
  /** Random. It tells apart two stores that have tried to claim the same term. */
  readonly token: string
  readonly storeId: string
  readonly generation: number
  /** Of its election; 0 without a controller. */
  readonly epoch: number
  /** `HOST:FOLDER`. */
  readonly place: string
}

export interface SavedTables {
  readonly id: string
  /** Of the uncompressed content, to upload only changes. */
  readonly digest: string
}

/** The moment at which progress was saved. */
export interface Moment {
  readonly takenMs: number
  /** The range of the local log. */
  readonly localOffset: number
  readonly endOffset: number
  /** A restore should put the log from here on onto the disk. */
  readonly neededOffset: number
  /** Whether other replicas may have more of the log. */
  readonly isReplicated: boolean
}

export interface Manifest {
  readonly format: number
  /** Of the store that began the tier. Its replicas and restored copies inherit the tier. */
  readonly storeId: string
  readonly writer: TierWriter
  readonly history: History
  /** Without gaps, after the sealed segments. Only a restore reads it. */
  readonly tail: readonly LogPiece[]
  /** Never older than the log, so that every message has its topic. */
  readonly decisions?: SavedTables | undefined
  /** Never newer than the log, so that nothing is skipped after a restore. */
  readonly progress?: (SavedTables & Moment) | undefined
}

export function emptyHistory(startOffset: number, segmentBytes: number): History {
  const nothing = { segments: [], queues: [], deletions: [], clockSteps: [] }
  return { revision: 0, segmentBytes, startOffset, ...nothing }
}

export function sealedEndOf({ segments, startOffset }: History): number {
  return segments.at(-1)?.endOffset ?? startOffset
}

export function endOf({ tail, history }: Manifest): number {
  return tail.at(-1)?.endOffset ?? sealedEndOf(history)
}

export function segmentAt(history: History, physicalOffset: number): TierSegment | undefined {
  return history.segments[Math.floor((physicalOffset - history.startOffset) / history.segmentBytes)]
}

export function queueKeyOf({ topic, queueId }: QueueKey): string {
  return `${queueId}/${topic}`
}

export function pieceKey(
  folder: 'log' | 'queues' | 'tail',
  { startOffset, id }: Pick<LogPiece, 'startOffset' | 'id'>,
): string {
  return `${folder}/${segmentName(startOffset)}.${id}`
}

export function tablesKey(kind: 'decisions' | 'progress', { id }: Pick<SavedTables, 'id'>): string {
  return `tables/${kind}.${id}`
}

export function leaseKey(term: number): string {
  return `lease/${term}`
}

/** The term in which an object was written; infinite for one that is not a tier's. */
export function termOf(key: string): number {
  const [, ofLease, ofOther] =
    /^(?:lease\/(\d+)|\w+\/(?:\d{20}|decisions|progress)\.(\d+)-\d+)$/.exec(key) ?? []
  return Number(ofLease ?? ofOther ?? Number.POSITIVE_INFINITY)
}

/** Every object that a manifest names. */
export function keysOf({ writer, history, tail, decisions, progress }: Manifest): Set<string> {
  return new Set([
    leaseKey(writer.term),
    ...history.segments.flatMap((one) => [pieceKey('log', one), pieceKey('queues', one)]),
    ...tail.map((piece) => pieceKey('tail', piece)),
    ...(decisions === undefined ? [] : [tablesKey('decisions', decisions)]),
    ...(progress === undefined ? [] : [tablesKey('progress', progress)]),
  ])
}

export function encodeManifest(manifest: Manifest): Buffer {
  const fields = JSON.stringify(manifest).slice(0, -1)
  return Buffer.from(`${fields},"crc":${crc32(fields)}}\n`)
}

/**
 * @returns undefined when it is corrupt
 * @throws {StoreError} `STORE_FORM_UNSUPPORTED` for that of a later release
 */
export function decodeManifest(bytes: Buffer): Manifest | undefined {
  const fields = bytes.subarray(0, Math.max(0, bytes.lastIndexOf(',"crc":')))
  if (bytes.toString('latin1', fields.length) !== `,"crc":${crc32(fields)}}\n`) return undefined
  const manifest = JSON.parse(`${fields.toString()}}`) as Manifest
  if (manifest.format === MANIFEST_FORMAT) return manifest
  const message = `the tier has format ${manifest.format}, which needs a later release`
  throw new StoreError('STORE_FORM_UNSUPPORTED', message)
}

export function corruptObject(key: string, cause?: unknown): StoreError {
  return new StoreError('STORE_TIER_CORRUPT', `${key} of the tier is corrupt`, { cause })
}

/** It has just expired, or the manifest at hand is old. Either way, a later read gets further. */
export function notInTier(what: string): StoreError {
  return new StoreError('STORE_TIER_UNAVAILABLE', `the tier's manifest does not name ${what}`)
}
