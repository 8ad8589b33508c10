/**
 * Housekeeping does slow work that no sender or consumer waits for. It
 * creates the next segment, flushes the files that the reput thread wrote, updates the checkpoint,
 * deletes segments, and keeps the reserve of disk space.
 */

import { dirname } from 'node:path'
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { unreachable } from '../../engine/base/assert.ts'
import { describeError, StoreError } from '../../engine/base/errors.ts'
import { DiskReserve, withReserve } from '../../engine/file/disk-reserve.ts'
import { type DiskSpace, diskUsedPercent } from '../../engine/file/disk-space.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { prepareFile } from '../../engine/file/preallocator.ts'
import {
  findSegment,
  type StoreLayout,
  segmentPath,
  storeLayout,
} from '../../engine/file/store-layout.ts'
import { syncTree } from '../../engine/file/sync-files.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import { BuiltCounts } from '../../engine/queue/built-counts.ts'
import { timestampAt } from '../../engine/queue/record-time.ts'
import { type BuiltFiles, CheckpointKeeper } from '../../engine/store/checkpoint-keeper.ts'
import { folderOfCuts } from '../../engine/store/log-cut.ts'
import { newSegmentFolder } from '../../engine/store/new-segment-folder.ts'
import { folderState, lackOfRoom } from '../../engine/store/retention.ts'
import { SegmentDeleter } from '../../engine/store/segment-deletion.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { Chore, HousekeepingSetup, Reason, Report } from '../threads/messages.ts'
import { SharedState, StopStage } from '../threads/shared-state.ts'
import { reportFailure } from '../threads/worker-failure.ts'
import { Checkpoints } from './checkpoints.ts'
import { outlastFaults } from './outlast-faults.ts'
import { shortageOf } from './retry-when-full.ts'

/** Descriptions for error messages, to follow "cannot" and precede "the store". */
const TASKS: Readonly<Record<Chore['kind'], string>> = {
  prepare: 'create a segment of',
  'sync-queues': 'flush the queues of',
  'check-disk': 'check the disk of',
  'delete-segment': 'delete a segment of',
  settings: 'change the settings of',
  stop: 'write the last checkpoint of',
}

/** Handles requests until it is told to stop or fails. Then it closes both ports. */
export function startHousekeeping(setup: HousekeepingSetup, port: MessagePort): void {
  const housekeeping = new Housekeeping(setup, port)
  const receive = (message: Chore): void => housekeeping.receive(message)
  port.on('message', receive)
  setup.fromReput.on('message', receive)
  // An open store has its reserve, and creates no more files unless it is used.
  housekeeping.fillReserve()
  port.postMessage({ kind: 'ready' } satisfies Report)
}

export class Housekeeping {
  readonly #files = nodeFileSystem()
  readonly #setup: HousekeepingSetup
  readonly #port: MessagePort
  readonly #layout: StoreLayout
  readonly #state: SharedState
  /** For work whose failure ends the thread. Segments are simply asked for again. */
  readonly #patient: FileSystem
  readonly #keeper: CheckpointKeeper
  readonly #reserve: DiskReserve
  readonly #filesWithReserve: FileSystem
  readonly #deleter: SegmentDeleter
  readonly #checkpoints: Checkpoints
  #config: StoreConfig
  /** End of the last segment that was created without its blocks; 0 for none. */
  #sparseEndOffset = 0
  #hasReserveFailed = false
  #ended: { readonly endOffset: number; readonly atMs: number | undefined } | undefined
  /** False at the start, because another program may have deleted segments. */
  #areEndsSaved = false
  #hasEndsWarning = false
  #hasAgeWarning = false
  #hasEnded = false

  constructor(setup: HousekeepingSetup, port: MessagePort) {
    const files = this.#files
    this.#setup = setup
    this.#port = port
    this.#config = setup.config
    this.#layout = storeLayout(setup.directory, setup.config)
    this.#state = new SharedState(setup.state)
    this.#patient = outlastFaults(files, this.#state, port, setup.isOnEventLoop)
    this.#reserve = new DiskReserve(files, this.#layout.work)
    const withIt = withReserve(this.#patient, this.#layout.work, 'progress')
    this.#filesWithReserve = withIt
    this.#keeper = new CheckpointKeeper(withIt, this.#layout, setup.endOffset, this.#state)
    this.#checkpoints = new Checkpoints({
      files: withIt,
      keeper: this.#keeper,
      builtOffset: setup.redoFromOffset,
      isStopping: () => this.#state.stopStage >= StopStage.REPUT,
      warn: (message) => this.#post({ kind: 'warning', message }),
      onFailure: (error) => this.#fail(TASKS['sync-queues'], error),
    })
    const counts = new BuiltCounts(setup.counts)
    this.#deleter = new SegmentDeleter({
      files,
      layout: this.#layout,
      config: setup.config,
      counts,
    })
  }

  receive(message: Chore): void {
    if (this.#state.stopStage === StopStage.ABORT) this.end()
    this.#guarded(() => this.#handle(message), TASKS[message.kind])
  }

  /** @returns why messages have to be rejected */
  fillReserve(): StoreError | undefined {
    // The space that recovery has cut from queues and index is needed to build them again.
    if (this.#state.reputOffset < Math.min(this.#setup.endOffset, this.#state.buildableOffset))
      return undefined
    const { work } = this.#layout
    try {
      const isComplete = this.#reserve.fill(this.#setup.segmentBytes)
      this.#hasReserveFailed = false
      if (isComplete) return undefined
      const message = `the disk of ${work} has no space or no inode left for the store's reserve`
      return new StoreError('STORE_DISK_FULL', message)
    } catch (error) {
      const message = `cannot reserve disk space in ${work}: ${describeError(error)}`
      if (!this.#hasReserveFailed) this.#post({ kind: 'warning', message })
      this.#hasReserveFailed = true
      return undefined
    }
  }

  /** Moves the checkpoint over files that the caller has synced. */
  noteSynced(built: BuiltFiles): void {
    this.#guarded(() => this.#keeper.noteSynced(built), TASKS['sync-queues'])
  }

  end(): void {
    this.#hasEnded = true
    this.#checkpoints.close()
    this.#setup.fromReput.close()
    this.#port.close()
  }

  #handle(message: Chore): void {
    switch (message.kind) {
      case 'prepare':
        this.#prepareSegment(message.startOffset, message.isUrgent === true)
        break
      case 'sync-queues':
        this.#checkpoints.add(message.built)
        break
      case 'check-disk':
        if (message.isPaused || this.#checkpoints.isWaitingForRoom) {
          this.#syncWithoutRoom(message.startOffset)
        }
        this.#checkDisk(message.startOffset, message.isShort)
        if (!this.#areEndsSaved) this.#saveQueueEnds(message.startOffset)
        break
      case 'delete-segment':
        this.#deleteOldest(message.startOffset)
        break
      case 'settings':
        this.#config = message.config
        break
      case 'stop':
        this.#stop()
        break
      default:
        unreachable(message)
    }
  }

  /**
   * Flushes what is built of the oldest segment, so that it can be deleted. That needs neither the
   * reput thread nor any space. An old checkpoint only makes a recovery take longer.
   */
  #syncWithoutRoom(startOffset: number): void {
    const { reputOffset } = this.#state
    const endOffset = startOffset + this.#setup.segmentBytes
    if (this.#checkpoints.builtOffset >= endOffset || reputOffset < endOffset) return
    const { consumeQueue, batchConsumeQueue, index } = this.#layout
    try {
      for (const folder of [consumeQueue, batchConsumeQueue, index]) {
        if (this.#patient.exists(folder)) syncTree(this.#patient, folder)
      }
      this.#checkpoints.builtOffset = reputOffset
    } catch (error) {
      // The next check tries again.
      if (shortageOf(error) === undefined) throw error
    }
  }

  /** Bytes that the log can still write into a segment that has no blocks for them. */
  get #sparseBytes(): number {
    const restBytes = this.#sparseEndOffset - this.#state.writtenOffset
    return Math.min(Math.max(0, restBytes), this.#setup.segmentBytes)
  }

  #shortageOf(space: DiskSpace): Reason | undefined {
    const lack =
      this.#sparseBytes > 0 ? lackOfRoom(this.#config, space, this.#sparseBytes) : undefined
    const shortage = this.fillReserve() ?? lack
    return shortage && { code: shortage.code, message: shortage.message }
  }

  #checkDisk(startOffset: number, isShort = false): void {
    const path = findSegment(this.#patient, this.#layout.logFolders, startOffset)
    const spaces = this.#layout.newLogFolders.map((folder) => this.#patient.space(folder))
    const roomiest = spaces.reduce((best, one) =>
      diskUsedPercent(one) < diskUsedPercent(best) ? one : best,
    )
    this.#post({
      kind: 'disk-checked',
      startOffset,
      // When somebody deleted the file by hand, count it as expired.
      oldestModifiedMs: this.#patient.exists(path) ? this.#patient.modifiedMs(path) : 0,
      oldestEndedMs: this.#endedMs(startOffset),
      folderOfCuts: isShort ? folderOfCuts(this.#patient, this.#layout) : undefined,
      space: roomiest,
      queueSpace: this.#patient.space(this.#layout.consumeQueue),
      builtOffset: this.#checkpoints.builtOffset,
      shortage: this.#shortageOf(roomiest),
    })
  }

  /** After a failure, the time of the file counts until the next check. */
  #endedMs(startOffset: number): number | undefined {
    const { segmentBytes } = this.#setup
    const endOffset = startOffset + segmentBytes
    if (this.#state.writtenOffset <= endOffset) return undefined
    if (this.#ended?.endOffset === endOffset) return this.#ended.atMs
    const log = { directory: this.#layout.logFolders, segmentBytes }
    try {
      this.#ended = { endOffset, atMs: timestampAt(this.#files, log, endOffset) || undefined }
      this.#hasAgeWarning = false
      return this.#ended.atMs
    } catch (error) {
      const message = `cannot read the age of the oldest segment yet: ${describeError(error)}`
      if (!this.#hasAgeWarning) this.#post({ kind: 'warning', message })
      this.#hasAgeWarning = true
      return undefined
    }
  }

  /** After a failure, the next check tries again. */
  #saveQueueEnds(logStartOffset: number): void {
    try {
      this.#areEndsSaved = logStartOffset === 0 || this.#deleter.saveQueueEnds(logStartOffset)
    } catch (error) {
      const message = `cannot save the ends of empty queues yet: ${describeError(error)}`
      if (!this.#hasEndsWarning) this.#post({ kind: 'warning', message })
      this.#hasEndsWarning = true
    }
  }

  #deleteOldest(startOffset: number): void {
    try {
      const endOffset = startOffset + this.#setup.segmentBytes
      this.#areEndsSaved = this.#deleter.delete({ startOffset, endOffset })
      this.#post({ kind: 'segment-deleted', startOffset })
    } catch (error) {
      const path = findSegment(this.#patient, this.#layout.logFolders, startOffset)
      const failure = describeError(storeErrorOf(error, 'delete', path))
      this.#post({ kind: 'segment-not-deleted', message: `${failure}; trying again` })
    }
  }

  /** The reput thread has ended, so its port holds its last messages. */
  #stop(): void {
    for (;;) {
      const received = receiveMessageOnPort(this.#setup.fromReput)
      if (received === undefined) break
      this.#handle(received.message)
    }
    const finish = (): void => {
      this.#guarded(() => this.#checkpoints.finish(), TASKS.stop)
      this.end()
    }
    const { running } = this.#checkpoints
    if (running === undefined) finish()
    else void running.then(finish)
  }

  /**
   * @param isUrgent for records that free space. The segment then gets no blocks until it is
   * written, and other messages are rejected until the disk has room for all of it.
   */
  #prepareSegment(startOffset: number, isUrgent: boolean): void {
    const files = this.#files
    const { segmentBytes } = this.#setup
    let path = findSegment(this.#patient, this.#layout.logFolders, startOffset)
    try {
      // An attempt that has failed may also have failed to remove its file.
      if (files.exists(path)) files.syncDirectory(dirname(path))
      else {
        const folder = newSegmentFolder(this.#layout, startOffset / segmentBytes, (one) =>
          folderState(this.#config, files.space(one), segmentBytes),
        )
        path = segmentPath(folder, startOffset)
        const file = {
          path,
          sizeBytes: segmentBytes,
          workDirectory: this.#layout.work,
          durable: true,
        }
        if (isUrgent) {
          prepareFile(this.#filesWithReserve, { ...file, preparation: 'sparse' })
          this.#sparseEndOffset = startOffset + segmentBytes
        } else {
          const wantedBytes = segmentBytes + this.#sparseBytes
          const lack =
            this.fillReserve() ?? lackOfRoom(this.#config, files.space(folder), wantedBytes)
          if (lack !== undefined) throw lack
          prepareFile(files, { ...file, preparation: 'allocate' })
        }
      }
      this.#post({ kind: 'prepared', startOffset })
    } catch (error) {
      const failure =
        error instanceof StoreError ? error : storeErrorOf(error, 'create the next segment', path)
      const message = describeError(failure)
      this.#post({ kind: 'not-prepared', startOffset, code: failure.code, message })
    }
  }

  #guarded(act: () => void, task: string): void {
    if (this.#hasEnded) return
    try {
      act()
    } catch (error) {
      this.#fail(task, error)
    }
  }

  #fail(task: string, error: unknown): void {
    if (this.#hasEnded) return
    reportFailure(this.#port, task, error)
    this.end()
  }

  #post(message: Report): void {
    this.#port.postMessage(message)
  }
}
