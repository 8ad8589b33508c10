/** Uploads parts of the local log, and describes them for the manifest. */
import { StoreError } from '../../engine/base/errors.ts'
import { nextTurn, performance, sleep, systemClock } from '../../engine/base/real-timers.ts'
import { alignDown, MIB, SECOND_MS } from '../../engine/base/units.ts'
import { readFully } from '../../engine/file/file-system.ts'
import { findSegment } from '../../engine/file/store-layout.ts'
import { BuiltCounts } from '../../engine/queue/built-counts.ts'
import { loadClockSteps } from '../../engine/queue/clock-steps.ts'
import { listConsumeQueues } from '../../engine/queue/consume-queue-store.ts'
import { queuesPlace } from '../../engine/queue/queues-place.ts'
import { timestampAt } from '../../engine/queue/record-time.ts'
import { markAt, surveyRecords } from '../../engine/tier/log-marks.ts'
import {
  emptyHistory,
  endOf,
  type History,
  type LogPiece,
  type Manifest,
  pieceKey,
  sealedEndOf,
} from '../../engine/tier/manifest.ts'
import { encodeQueueTable } from '../../engine/tier/queue-object.ts'
import { type LocalLog, SegmentUnits } from '../../engine/tier/segment-units.ts'
import type { ObjectContent, ObjectStore } from './object-store.ts'
import type { Snapshot, TierSetup } from './tier-setup.ts'

/** A piece of the tail of this size is not uploaded again as a part of a larger one. */
const FINAL_PIECE_BYTES = 4 * MIB
/** How far uploads may run ahead of their limit, or catch up with it. */
const BURST_MS = 20
const TURN_MS = 50

export class LogUploads {
  readonly #objects: ObjectStore
  readonly #local: LocalLog
  readonly #setup: TierSetup
  readonly #counts: BuiltCounts
  /** When the bytes so far are due under the limit, by `performance.now()`. */
  #dueMs = 0

  constructor(objects: ObjectStore, local: LocalLog, setup: TierSetup) {
    this.#objects = objects
    this.#local = local
    this.#setup = setup
    this.#counts = new BuiltCounts(setup.counts)
  }

  /** A history without segments. It knows where the queues end whose messages have expired. */
  async firstHistory(startOffset: number): Promise<History> {
    const history = emptyHistory(startOffset, this.#setup.segmentBytes)
    const units = await this.#unitsUntil(history, startOffset)
    return { ...history, queues: [...units.queues.values()] }
  }

  /** Uploads the next segment, which is flushed and built. @returns the history with it */
  async segment(history: History, id: string): Promise<History> {
    const { files, log } = this.#local
    const startOffset = sealedEndOf(history)
    const endOffset = startOffset + history.segmentBytes
    const units = await this.#unitsUntil(history, endOffset)
    const table = encodeQueueTable(units.table)
    const sizes = { unitBytes: units.unitBytes, tableBytes: table.length }
    await this.#objects.put(pieceKey('queues', { startOffset, id }), queueContent(units, table))
    const steps = loadClockSteps(files, this.#setup.layout.work).filter(
      (step) => step > startOffset && step < endOffset,
    )
    // Without a step of the clock, the first and the last record tell the range of times.
    const from = steps.length > 0 ? startOffset : units.lastRecordOffset
    const found = surveyRecords(this.#local, { startOffset: from, endOffset })
    const minMs = Math.min(found.minMs, timestampAt(files, log, startOffset) || 0)
    // A corrupt last record must not make the segment expire.
    const maxMs = found.maxMs || systemClock()
    if (minMs < (history.segments.at(-1)?.maxMs ?? 0)) steps.unshift(startOffset)
    const piece = await this.#put('log', { id, startOffset, endOffset }, found.lastOffset)
    return {
      ...history,
      segments: [...history.segments, { ...piece, minMs, maxMs, ...sizes }],
      queues: [...units.queues.values()],
      clockSteps: [...history.clockSteps.filter((step) => step < startOffset), ...steps],
    }
  }

  /**
   * Uploads what is new in the log. A piece swallows earlier ones of its segment that are not much
   * larger, so a quiet store has a logarithmic number of them.
   * @returns the tail with it
   */
  async tail(
    manifest: Manifest,
    { endOffset, lastRecordOffset }: Pick<Snapshot, 'endOffset' | 'lastRecordOffset'>,
    nextId: () => string,
  ): Promise<readonly LogPiece[]> {
    const { segmentBytes } = this.#setup
    let startOffset = endOf(manifest)
    if (endOffset <= startOffset) return manifest.tail
    const segmentStart = alignDown(startOffset, segmentBytes)
    const segmentEnd = segmentStart + segmentBytes
    const isSealed = segmentEnd <= endOffset
    const newest = isSealed
      ? { startOffset, endOffset: segmentEnd }
      : { startOffset: Math.max(startOffset, lastRecordOffset), endOffset }
    const { lastOffset } = surveyRecords(this.#local, newest)
    const kept = [...manifest.tail]
    for (let last = kept.at(-1); last !== undefined; last = kept.at(-1)) {
      const lengthBytes = last.endOffset - last.startOffset
      if (isSealed || last.startOffset < segmentStart) break
      if (lengthBytes >= Math.min(FINAL_PIECE_BYTES, 2 * (endOffset - startOffset))) break
      startOffset = kept.pop()!.startOffset
    }
    const piece = { id: nextId(), startOffset, endOffset: newest.endOffset }
    const tail = [...kept, await this.#put('tail', piece, lastOffset)]
    return this.tail({ ...manifest, tail }, { endOffset, lastRecordOffset }, nextId)
  }

  async #unitsUntil(history: History, endOffset: number): Promise<SegmentUnits> {
    const units = new SegmentUnits(this.#local, [sealedEndOf(history), endOffset], history.queues)
    for (const queue of listConsumeQueues(this.#local.files, queuesPlace(this.#setup))) {
      units.add(queue, this.#counts)
      // Knocks at the lease are answered on this thread.
      await nextTurn()
    }
    return units
  }

  async #put(
    folder: 'log' | 'tail',
    piece: Pick<LogPiece, 'id' | 'startOffset' | 'endOffset'>,
    lastOffset: number,
  ): Promise<LogPiece> {
    const { files, log } = this.#local
    const { startOffset, endOffset } = piece
    const path = findSegment(files, log.directory, alignDown(startOffset, log.segmentBytes))
    const fd = files.open(path, 'read')
    let position = startOffset % log.segmentBytes
    const read = async (target: Buffer): Promise<void> => {
      const range = { start: 0, lengthBytes: target.length, position }
      if (readFully(files, fd, target, range) < target.length) {
        throw new StoreError('STORE_FILE_INVALID', `${path} is too short`)
      }
      position += target.length
      await this.#throttle(target.length)
    }
    try {
      const content = { sizeBytes: endOffset - startOffset, read }
      const crc = await this.#objects.put(pieceKey(folder, piece), content)
      const [first, last] = [markAt(this.#local, startOffset)!, markAt(this.#local, lastOffset)!]
      return { ...piece, crc, first, last }
    } finally {
      files.close(fd)
    }
  }

  /** Uploads that run at the same time take turns, so the tail does not wait for a segment. */
  async #throttle(lengthBytes: number): Promise<void> {
    for (let restBytes = lengthBytes; restBytes > 0;) {
      const bytesPerMs = Number(Atomics.load(this.#setup.rate, 0)) / SECOND_MS
      if (bytesPerMs === 0) return
      const turnBytes = Math.min(restBytes, Math.ceil(TURN_MS * bytesPerMs))
      restBytes -= turnBytes
      this.#dueMs = Math.max(this.#dueMs, performance.now() - BURST_MS) + turnBytes / bytesPerMs
      const waitMs = this.#dueMs - performance.now()
      if (waitMs > BURST_MS) await sleep(waitMs)
    }
  }
}

function queueContent(units: SegmentUnits, table: Buffer): ObjectContent {
  const pages = units.pages()
  let rest: Buffer = Buffer.alloc(0)
  return {
    sizeBytes: units.unitBytes + table.length,
    read: async (target) => {
      for (let at = 0; at < target.length;) {
        if (rest.length === 0) rest = pages.next().value ?? table
        const count = rest.copy(target, at)
        rest = rest.subarray(count)
        at += count
      }
    },
  }
}
