/**
 * The flush loop. While senders wait, it flushes without a break, each time for all that have asked
 * by then. Otherwise it flushes by page count and by time, as RocketMQ's settings say
 * (CommitLog.GroupCommitService, FlushRealTimeService).
 *
 * It sleeps between requests: spinning speeds up a single sender, but raises its p99 and nearly
 * doubles the CPU time of a few. The event loop never blocks on a flush, although that would save
 * a single sender two wake-ups, because it would serve nobody else while the disk is slow.
 */
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { describeError } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { MIB, PAGE_BYTES } from '../../engine/base/units.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { allocatePages, startWriteBack } from '../../engine/file/hints.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { storeLayout } from '../../engine/file/store-layout.ts'
import { LogFlusher } from '../../engine/log/log-flusher.ts'
import { DurableMarkWriter } from '../../engine/store/durable-mark.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import type { JobSteps } from '../threads/job-steps.ts'
import type { FromWorker, NewSettings, WorkerSetup } from '../threads/messages.ts'
import { SharedState, StopStage } from '../threads/shared-state.ts'
import { reportFailure } from '../threads/worker-failure.ts'
import { FlushGroup } from './flush-group.ts'
import { syncInPool } from './pool-syncs.ts'

/**
 * Flush at the latest after this many bytes, so that the writer never hits the kernel's limit of
 * dirty pages.
 */
const EARLY_BYTES = 64 * MIB

export function* flushJob(setup: WorkerSetup, port: MessagePort): JobSteps {
  let loop: FlushLoop | undefined
  try {
    const files = nodeFileSystem()
    port.postMessage({ kind: 'ready' } satisfies FromWorker)
    // Meanwhile the event loop may flush.
    yield
    loop = new FlushLoop(files, setup, port)
    yield* loop.run()
  } catch (error) {
    reportFailure(port, 'flush', error)
  } finally {
    loop?.close()
    port.close()
  }
}

class FlushLoop {
  readonly #port: MessagePort
  readonly #state: SharedState
  readonly #mark: DurableMarkWriter
  readonly #flusher: LogFlusher
  readonly #hasReaders: boolean
  readonly #isOnEventLoop: boolean
  #config: StoreConfig
  #settingsCount = 0
  #isMarkLate = false
  #lastFlushMs: number

  constructor(files: FileSystem, setup: WorkerSetup, port: MessagePort) {
    const { directory, config, state, segmentBytes, endOffset } = setup
    this.#hasReaders = setup.hasReaders === true
    this.#isOnEventLoop = setup.isOnEventLoop === true
    const mark = { durableOffset: endOffset, segmentBytes }
    const { openedMs } = setup
    this.#lastFlushMs =
      openedMs === undefined ? performance.now() : openedMs - performance.timeOrigin
    this.#port = port
    this.#config = config
    this.#state = new SharedState(state)
    this.#mark = new DurableMarkWriter(files, storeLayout(directory), mark)
    const { flushedOffset } = this.#state
    this.#flusher = new LogFlusher(files, { segmentBytes, flushedOffset }, (start) =>
      this.#state.segmentFd(start / segmentBytes),
    )
  }

  *run(): JobSteps {
    const state = this.#state
    const flusher = this.#flusher
    const group = new FlushGroup(state)
    let reportedOffset = flusher.flushedOffset
    for (;;) {
      const tick = state.tick('FLUSH')
      if (state.settingsCount !== this.#settingsCount) this.#takeSettings()
      const isStopping = state.stopStage >= StopStage.FLUSH
      const isWanted = state.flushWantedOffset > flusher.flushedOffset
      if (isWanted && !isStopping && !this.#isOnEventLoop) group.await()
      const { writtenTimestampMs: timestampMs, writtenCount, writtenOffset: offset } = state
      const isFlushing = isWanted || isStopping || this.#isDue(offset)
      state.setFlushing(true)
      if (isFlushing) {
        const beganMs = performance.now()
        if (this.#isOnEventLoop) yield* this.#flushInPool(offset)
        else flusher.flushStep(offset)
        this.#lastFlushMs = performance.now()
        state.flushTimes.record(this.#lastFlushMs - beganMs)
        group.onFlushed(writtenCount, this.#lastFlushMs - beganMs)
        if (this.#hasReaders) this.#writeMark(offset)
        state.publishFlushed(offset, timestampMs)
      } else if (!this.#isOnEventLoop) {
        if (state.preparesPages) flusher.prepareStep(offset, allocatePages)
        flusher.writeBackStep(offset, startWriteBack)
      }
      // Read the flushed offset first and the requested one second; a sender does it the other way
      // round, so no request is missed. Requests that arrived during the flush and are covered by
      // it are answered now, too.
      const coveredOffset = Math.min(state.flushWantedOffset, flusher.flushedOffset)
      if (coveredOffset > reportedOffset) {
        reportedOffset = coveredOffset
        this.#post({ kind: 'flushed' })
      }
      // Without readers, answer the senders first: a durable mark that is behind is still correct.
      this.#writeMark(flusher.flushedOffset)
      state.setFlushing(false)
      if (isStopping && state.writtenOffset === offset) return
      yield isFlushing ? undefined : ['FLUSH', tick, this.#sleepMs()]
    }
  }

  close(): void {
    this.#mark.close()
  }

  *#flushInPool(offset: number): JobSteps {
    for (const fd of this.#flusher.syncsUntil(offset)) {
      const errors: unknown[] = []
      yield syncInPool(fd).catch((error: unknown) => void errors.push(error))
      if (errors.length > 0) throw errors[0]
    }
  }

  /** A mark that is behind is still correct, so after a failure the next round tries again. */
  #writeMark(offset: number): void {
    try {
      this.#mark.write(offset)
      this.#isMarkLate = false
    } catch (error) {
      const message = `readers in other processes see new records late: ${describeError(error)}`
      if (!this.#isMarkLate) this.#post({ kind: 'warning', message })
      this.#isMarkLate = true
    }
  }

  #post(message: FromWorker): void {
    this.#port.postMessage(message)
  }

  /** The loop sleeps on the shared words, so it gets no message events. */
  #takeSettings(): void {
    this.#settingsCount = this.#state.settingsCount
    for (;;) {
      const received = receiveMessageOnPort(this.#port)
      if (received === undefined) return
      const { config }: NewSettings = received.message
      this.#config = config
    }
  }

  /** Until the interval is over, so that wake-ups in between do not delay the next flush. */
  #sleepMs(): number {
    const { flushIntervalMs } = this.#config
    const restMs = this.#lastFlushMs + flushIntervalMs - performance.now()
    return restMs > 0 ? restMs : flushIntervalMs
  }

  #isDue(writtenOffset: number): boolean {
    const { flushIntervalMs, flushPageCountMin, flushThoroughIntervalMs } = this.#config
    const unflushedBytes = writtenOffset - this.#flusher.flushedOffset
    if (unflushedBytes === 0) return false
    const sinceMs = performance.now() - this.#lastFlushMs
    if (unflushedBytes >= EARLY_BYTES || sinceMs >= flushThoroughIntervalMs) return true
    return sinceMs >= flushIntervalMs && unflushedBytes >= flushPageCountMin * PAGE_BYTES
  }
}
