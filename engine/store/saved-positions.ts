/**
 * The log library's named positions (workers/retention/kept-positions.ts), in the files of a store.
 *
 * The library reads their records at every start, wherever they lie, so the start's scan has to
 * meet their corruption. Retention carries them over to the end of the log, where a repair may cut
 * them off. So their values at the log's start are saved before that moves:
 *
 *   <root>/agena/positions    CRC-32 and a space, then {"startOffset":4096,"values":[["vote",2]]}
 */
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { systemErrorCode } from '../base/errors.ts'
import { type FileSystem, readFully, readWholeFile } from '../file/file-system.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import { findSegment, type StoreLayout } from '../file/store-layout.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  unitPhysicalOffset,
  unitRecordBytes,
} from '../format/consume-queue-format.ts'
import { createRecordView, RecordVerdict, readRecord } from '../format/record-decoder.ts'
import type { LogLocation, LogScanner } from '../log/log-scanner.ts'
import { verifySegment } from '../log/log-verify.ts'
import { listSegmentStarts } from '../log/segment-listing.ts'
import {
  type ConsumeQueueLocation,
  findUnit,
  findUnitEnd,
  listConsumeQueueFiles,
} from '../queue/consume-queue-files.ts'
import { unitsOf } from '../queue/queue-units.ts'

export const POSITIONS_TOPIC = 'rmq_sys_agena_positions'
export const POSITIONS_FILE = 'positions'
/** Flag of a record with all positions. The others have changes. */
export const WHOLE_FLAG = 1

/** A position that a cut of the log changes. Undefined means that it does not exist. */
export interface PositionLoss {
  readonly name: string
  readonly before: number | undefined
  readonly after: number | undefined
}

/** The part of a log that counts. */
export interface LogPart extends LogLocation {
  readonly startOffset: number
  readonly endOffset: number
}

interface RecordPlace {
  readonly physicalOffset: number
  readonly recordBytes: number
}

const PAGE_UNITS = 256
const TOPIC_BYTES = Buffer.from(POSITIONS_TOPIC)

/**
 * Where a scan has to begin to meet the oldest corrupt record that the library would read; infinite
 * when there is none. If only the queue is wrong, that scan finds nothing and corrects the queue.
 */
export function positionsScanStart(
  files: FileSystem,
  queue: ConsumeQueueLocation,
  log: LogPart,
): number {
  let corruptOffset: number | undefined
  for (const place of newestFirst(files, queue)) {
    if (place.physicalOffset >= log.endOffset) continue
    if (place.physicalOffset < log.startOffset) break
    const flag = readPositions(files, log, place)?.flag
    if (flag === WHOLE_FLAG) break
    if (flag === undefined) corruptOffset = place.physicalOffset
  }
  if (corruptOffset === undefined) return Number.POSITIVE_INFINITY
  return recordBefore(files, log, corruptOffset)
}

/**
 * The positions at the start of the log. None if another program has moved that start, or if the
 * file is corrupt: it is only the second copy.
 */
export function loadDeletedPositions(files: FileSystem, layout: StoreLayout): PositionChanges {
  const content = readWholeFile(files, join(layout.work, POSITIONS_FILE))?.toString() ?? ''
  const text = content.slice(content.indexOf(' ') + 1)
  if (content !== `${crc32(text)} ${text}`) return []
  const { startOffset, values } = JSON.parse(text) as {
    startOffset: number
    values: PositionChanges
  }
  return startOffset >= (listSegmentStarts(files, layout.logFolders)[0] ?? 0) ? values : []
}

/** Call it before the oldest segment is deleted. @throws errors of the system */
export function saveDeletedPositions(
  { files, layout }: { readonly files: FileSystem; readonly layout: StoreLayout },
  queue: ConsumeQueueLocation,
  segment: LogPart,
): void {
  const path = join(layout.work, POSITIONS_FILE)
  if (!files.exists(queue.directory) && !files.exists(path)) return
  const values = new Map<string, number>()
  applyChanges(values, loadDeletedPositions(files, layout))
  const records: PositionChanges[] = []
  for (const place of newestFirst(files, queue, segment.endOffset)) {
    if (place.physicalOffset >= segment.endOffset) continue
    if (place.physicalOffset < segment.startOffset) break
    const record = readPositions(files, segment, place)
    if (record !== undefined) records.push(parseChanges(record.body.toString()))
    if (record?.flag !== WHOLE_FLAG) continue
    values.clear()
    break
  }
  for (const changes of records.reverse()) applyChanges(values, changes)
  const text = `${JSON.stringify({ startOffset: segment.endOffset, values: [...values] })}\n`
  replaceSmallFile(
    files,
    { path, workDirectory: layout.work },
    Buffer.from(`${crc32(text)} ${text}`),
  )
}

/** @param endOffset a physical offset before which the queue is intact. @default all units */
function* newestFirst(
  files: FileSystem,
  queue: ConsumeQueueLocation,
  endOffset?: number,
): Generator<RecordPlace> {
  if (!files.exists(queue.directory)) return
  try {
    const first = (listConsumeQueueFiles(files, queue)[0] ?? 0) / CONSUME_QUEUE_UNIT_BYTES
    const isBefore = (unit: Buffer): boolean =>
      unitRecordBytes(unit, 0) > 0 && unitPhysicalOffset(unit, 0) < endOffset!
    const last =
      endOffset === undefined ? findUnitEnd(files, queue) : findUnit(files, queue, isBefore)
    for (let end = last ?? 0; end > first; end -= PAGE_UNITS) {
      const units = unitsOf(files, queue, Math.max(first, end - PAGE_UNITS), end)
      yield* Array.from(units, ({ unit }) => ({ ...unit })).reverse()
    }
  } catch (error) {
    // The examination of the queues finds such files, and has them rebuilt from the log.
    if (systemErrorCode(error) !== 'STORE_FILE_INVALID') throw error
  }
}

/** Undefined when there is no intact record with positions. */
function readPositions(
  files: FileSystem,
  log: LogLocation,
  place: RecordPlace,
): { readonly flag: number; readonly body: Buffer } | undefined {
  const { physicalOffset, recordBytes: lengthBytes } = place
  const position = physicalOffset % log.segmentBytes
  if (lengthBytes <= 0 || position + lengthBytes > log.segmentBytes) return undefined
  const [buffer, view] = [Buffer.alloc(lengthBytes), createRecordView()]
  const fd = files.open(findSegment(files, log.directory, physicalOffset - position), 'read')
  try {
    readFully(files, fd, buffer, { start: 0, lengthBytes, position })
  } finally {
    files.close(fd)
  }
  const verdict = readRecord(buffer, 0, lengthBytes, view, { checkCrc: true })
  const isIntact = verdict === RecordVerdict.WHOLE && view.physicalOffset === physicalOffset
  if (!isIntact || !hasPositions({ buffer, view })) return undefined
  return { flag: view.flag, body: buffer.subarray(view.bodyStart, view.bodyEnd) }
}

function hasPositions({ buffer, view }: Pick<LogScanner, 'buffer' | 'view'>): boolean {
  return TOPIC_BYTES.compare(buffer, view.topicStart, view.topicEnd) === 0
}

/** The last intact record before an offset, or the start of the log. A scan must begin at one. */
function recordBefore(files: FileSystem, log: LogPart, offset: number): number {
  let found: number | undefined
  const onRecord = (_: LogScanner, at: number): void => {
    if (at < offset) found = at
  }
  let start = offset - (offset % log.segmentBytes)
  for (; start >= log.startOffset; start -= log.segmentBytes) {
    verifySegment(files, log, start, { ending: 'newest', onRecord })
    if (found !== undefined) return found
  }
  return log.startOffset
}

/** Compares the positions in the intact records of some segments with those before a cut. */
export function findPositionLosses(
  { files, layout }: { readonly files: FileSystem; readonly layout: StoreLayout },
  log: LogLocation,
  startOffsets: readonly number[],
  cutOffset: number,
): PositionLoss[] {
  const before = new Map<string, number>()
  applyChanges(before, loadDeletedPositions(files, layout))
  const after = new Map(before)
  const onRecord = (scanner: LogScanner, offset: number): void => {
    if (!hasPositions(scanner)) return
    const { buffer, view } = scanner
    const changes = parseChanges(buffer.toString('utf8', view.bodyStart, view.bodyEnd))
    for (const values of offset < cutOffset ? [before, after] : [before]) {
      if (view.flag === WHOLE_FLAG) values.clear()
      applyChanges(values, changes)
    }
  }
  for (const start of startOffsets) verifySegment(files, log, start, { ending: 'newest', onRecord })
  return [...new Set([...before.keys(), ...after.keys()])]
    .map((name) => ({ name, before: before.get(name), after: after.get(name) }))
    .filter((position) => position.before !== position.after)
}

export type PositionChanges = readonly (readonly [name: string, value: number | null])[]

export function applyChanges(values: Map<string, number>, changes: PositionChanges): void {
  for (const [name, value] of changes) {
    if (value === null) values.delete(name)
    else values.set(name, value)
  }
}

function parseChanges(text: string): PositionChanges {
  try {
    const changes: unknown = JSON.parse(text)
    return Array.isArray(changes) ? changes.filter(Array.isArray).map(([a, b]) => [a, b]) : []
  } catch {
    // A producer has sent this record to the topic. It must not stop a repair.
    return []
  }
}
