/**
 * A manifest names all that a tier has at one time, and the one with the highest number counts. An
 * upload counts from the moment at which a manifest names it.
 *
 *   manifests/00000000000000000042      gzip of JSON, with a CRC-32 of the text before `,"crc"`
 *   log/00000000001073741824.7-12       a sealed segment, byte for byte
 *   queues/00000000001073741824.7-12    its units, see queue-object.ts
 *   tail/00000000002147483648.7-15      a part of a segment that is not in log/ yet
 *   tables/decisions.7-13               topics, groups and users, see saved-tables.ts
 *   tables/progress.7-14                offsets, and how far the timer has come
 *   lease/7                             exists while the writer runs
 *   manifest.json                       says the format; in format 1, it is the only manifest
 *
 * `7-12` is an id: the writer's term, and a serial number. No key is used twice, so neither a
 * deposed writer nor a late request can change an object that a manifest names.
 */
import { crc32 } from 'node:zlib'
import { StoreError } from '../base/errors.ts'
import { segmentName } from '../format/segment-name.ts'
import type { QueueKey } from '../queue/built-counts.ts'
import type { ClockSteps } from '../queue/clock-steps.ts'
import type { StoreConfig } from '../store/store-options.ts'

export const FORMAT_KEY = 'manifest.json'
export const MANIFEST_FOLDER = 'manifests/'
export const MANIFEST_FORMAT = 2
/** A release that knows only format 1 rejects it, and can no longer replace its own manifest. */
export const FORMAT_MARK = withChecksum({ format: MANIFEST_FORMAT })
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
  /** A salvage has accepted the loss of one of its objects, so readers skip its messages. */
  readonly isLost?: boolean | undefined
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

/** How long the tier keeps segments, and earlier states. */
export type TierTimes = Pick<StoreConfig, 'tierReservedMs' | 'tierGraceMs'>

export interface Manifest {
  readonly format: number
  /** 0 in format 1. */
  readonly number: number
  /** The last one that the writer had used. No later manifest adds an object up to it. */
  readonly serial: number
  /** Undefined in format 1. */
  readonly times?: TierTimes | undefined
  /** In a store's copy: it is the tier's manifest of this number, with the losses of a salvage. */
  readonly isSalvaged?: boolean | undefined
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

/** A manifest that has no place among the others yet. */
export type ManifestDraft = Omit<Manifest, 'format' | 'number' | 'serial'>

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

/** Of the part of the log that an object belongs to; infinite for tables. */
export function startOffsetOf(key: string): number {
  return Number(/\/(\d{20})\./.exec(key)?.[1] ?? Number.POSITIVE_INFINITY)
}

export function tablesKey(kind: 'decisions' | 'progress', { id }: Pick<SavedTables, 'id'>): string {
  return `tables/${kind}.${id}`
}

export function manifestKey(number: number): string {
  return MANIFEST_FOLDER + segmentName(number)
}

/** The times that apply: only an explicit setting shortens what the tier has stored. */
export function timesOf(config: StoreConfig, stored: TierTimes | undefined): TierTimes {
  const timeOf = (name: keyof TierTimes): number =>
    Math.max(config[name], config.givenTierTimes.includes(name) ? 0 : (stored?.[name] ?? 0))
  return { tierReservedMs: timeOf('tierReservedMs'), tierGraceMs: timeOf('tierGraceMs') }
}

export function leaseKey(term: number): string {
  return `lease/${term}`
}

/** When an object was written. The term is infinite for one that is not a tier's. */
export function idOf(key: string): { readonly term: number; readonly serial: number } {
  const [, ofLease, term = ofLease, serial = 0] =
    /^(?:lease\/(\d+)|\w+\/(?:\d{20}|decisions|progress)\.(\d+)-(\d+))$/.exec(key) ?? []
  return { term: Number(term ?? Number.POSITIVE_INFINITY), serial: Number(serial) }
}

/** Whether an object was written before a manifest, or by a writer that this one has deposed. */
export function precedes(key: string, manifest: Pick<Manifest, 'writer' | 'serial'>): boolean {
  const { term, serial } = idOf(key)
  return term === manifest.writer.term ? serial <= manifest.serial : term < manifest.writer.term
}

/** Every object that a manifest names, with its size in bytes; it has none for tables. */
export function objectsOf(manifest: ManifestDraft): Map<string, number | undefined> {
  const { history, tail, decisions, progress } = manifest
  const objects = new Map<string, number | undefined>()
  for (const segment of history.segments) {
    objects.set(pieceKey('log', segment), segment.endOffset - segment.startOffset)
    objects.set(pieceKey('queues', segment), segment.unitBytes + segment.tableBytes)
  }
  for (const piece of tail)
    objects.set(pieceKey('tail', piece), piece.endOffset - piece.startOffset)
  if (decisions !== undefined) objects.set(tablesKey('decisions', decisions), undefined)
  if (progress !== undefined) objects.set(tablesKey('progress', progress), undefined)
  return objects
}

/** The keys of the segments whose loss is accepted. Their rest stays until they expire. */
export function lostKeysOf({ segments }: History): Set<string> {
  const lost = segments.filter(({ isLost }) => isLost)
  return new Set(lost.flatMap((one) => [pieceKey('log', one), pieceKey('queues', one)]))
}

export function encodeManifest(manifest: Manifest): Buffer {
  return withChecksum(manifest)
}

function withChecksum(value: object): Buffer {
  const fields = JSON.stringify(value).slice(0, -1)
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
  if (manifest.format === 1) return { ...manifest, number: 0, serial: 0 }
  const message = `the tier has format ${manifest.format}, which needs a later release`
  throw new StoreError('STORE_FORM_UNSUPPORTED', message)
}

/** An object that a manifest names is missing or corrupt. */
export class LostObject extends StoreError {
  readonly key: string

  constructor(key: string, fault: 'missing' | 'corrupt', cause?: unknown) {
    super('STORE_TIER_CORRUPT', `${key} of the tier is ${fault}`, { cause })
    this.key = key
  }
}

export function corruptObject(key: string, cause?: unknown): StoreError {
  return new LostObject(key, 'corrupt', cause)
}

/** It has just expired, or the manifest at hand is old. Either way, a later read gets further. */
export function notInTier(what: string): StoreError {
  return new StoreError('STORE_TIER_UNAVAILABLE', `the tier's manifest does not name ${what}`)
}
