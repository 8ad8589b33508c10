/** Uploads parts of the local log, and describes them for the manifest. */
import { StoreError } from '../../engine/base/errors.ts'
import { nextTurn, performance, sleep, systemClock } from '../../engine/base/real-timers.ts'
import { alignDown, MIB } from '../../engine/base/units.ts'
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
const MS_PER_SECOND = 1_000
/** How far uploads may run ahead of their limit, or catch up with it. */
const BURST_MS = 20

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
   * Uploads what is new in the unfinished segment. A piece swallows earlier ones that are not much
   * larger, so a quiet store has a logarithmic number of them.
   * @returns the tail with it
   */
  async tail(
    manifest: Manifest,
    { endOffset, lastRecordOffset }: Pick<Snapshot, 'endOffset' | 'lastRecordOffset'>,
    nextId: () => string,
  ): Promise<readonly LogPiece[]> {
    let startOffset = endOf(manifest)
    if (endOffset <= startOffset) return manifest.tail
    const newest = { startOffset: Math.max(startOffset, lastRecordOffset), endOffset }
    const { lastOffset } = surveyRecords(this.#local, newest)
    const kept = [...manifest.tail]
    for (let last = kept.at(-1); last !== undefined; last = kept.at(-1)) {
      const lengthBytes = last.endOffset - last.startOffset
      if (lengthBytes >= Math.min(FINAL_PIECE_BYTES, 2 * (endOffset - startOffset))) break
      startOffset = kept.pop()!.startOffset
    }
    return [...kept, await this.#put('tail', { id: nextId(), startOffset, endOffset }, lastOffset)]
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

  async #throttle(lengthBytes: number): Promise<void> {
    const { rate } = this.#setup
    const limit = Atomics.load(rate, 0)
    if (limit === 0n) return
    const fromMs = Math.max(this.#dueMs, performance.now() - BURST_MS)
    this.#dueMs = fromMs + (lengthBytes * MS_PER_SECOND) / Number(limit)
    while (this.#dueMs - performance.now() > BURST_MS) {
      await sleep(BURST_MS)
      if (Atomics.load(rate, 0) !== limit) this.#dueMs = 0
    }
  }
}

function queueContent(units: SegmentUnits, table: Buffer): ObjectContent {
  const pages = units.pages()
  let rest: Buffer = Buffer.alloc(0)
  return {
    sizeBytes: units.unitBytes + table.length,
    read: async (target) => {
      for (let at = 0; at < target.length; ) {
        if (rest.length === 0) rest = pages.next().value ?? table
        const count = rest.copy(target, at)
        rest = rest.subarray(count)
        at += count
      }
    },
  }
}
