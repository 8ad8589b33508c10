import { stat } from 'node:fs/promises'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import type { Store } from '../../../workers/store/store.ts'
import { APPENDS, BROKER, DISK_READS, DISKS, FLUSHES, OWN_READS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { PausedCounts } from '../../remoting/remoting-server.ts'
import { type DiskUsage, diskUsage } from '../admin/disk-usage.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { EventLoopWatch } from './event-loop-watch.ts'

export interface BrokerRowsParts {
  readonly config: BrokerConfig
  readonly store: Store
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly stats: BrokerStats
  readonly logger: Logger
  /** Connections that are not read at the moment. @default none */
  readonly pausedCounts?: (() => PausedCounts) | undefined
}

const DISK_CHECK_MS = 10_000
const NO_MESSAGE = { offset: -1, storedMs: Number.NaN }

/** Figures of the whole broker. */
export class BrokerRows {
  readonly #parts: BrokerRowsParts
  readonly #log: LimitedLogger
  readonly #loop: EventLoopWatch
  readonly #pausedSeconds = { answers: 0, sends: 0, requests: 0 }
  #sampledMs = performance.now()
  #disks: ReadonlyMap<string, DiskUsage> = new Map()
  #usedBytes = Number.NaN
  #diskCheckMs = Number.NEGATIVE_INFINITY
  /** Start of the log, and the time of the message there. */
  #oldest = NO_MESSAGE

  /** @param onBeat called several times a second while the event loop runs */
  constructor(parts: BrokerRowsParts, onBeat: () => void) {
    this.#loop = new EventLoopWatch(onBeat)
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  /** Takes samples of what has no counter. Call it once a second. */
  sample(): void {
    const nowMs = performance.now()
    const elapsedSeconds = (nowMs - this.#sampledMs) / SECOND_MS
    this.#sampledMs = nowMs
    const paused = this.#parts.pausedCounts?.()
    if (paused !== undefined) {
      this.#pausedSeconds.answers += paused.answers * elapsedSeconds
      this.#pausedSeconds.sends += paused.sends * elapsedSeconds
      this.#pausedSeconds.requests += paused.requests * elapsedSeconds
    }
    this.#loop.sample()
    if (nowMs - this.#diskCheckMs < DISK_CHECK_MS) return
    this.#diskCheckMs = nowMs
    this.#look().catch((error: unknown) => {
      this.#log.warn('disk', `metrics of the disk are missing: ${describeError(error)}`)
    })
  }

  write(writer: SnapshotWriter): void {
    const { config, store, topics, groups, stats } = this.#parts
    const { writtenOffset } = store.log
    const ageMs = Math.max(0, systemClock() - this.#oldest.storedMs)
    const loop = this.#loop
    const { answers, sends, requests } = this.#pausedSeconds
    const values = [
      stats.bootTimeMs / SECOND_MS,
      config.brokerPermission,
      topics.size,
      groups.size,
      Math.max(0, writtenOffset - store.flushedOffset),
      Math.max(0, writtenOffset - store.reputOffset),
      ageMs,
      this.#usedBytes,
      ageMs / SECOND_MS,
      stats.storedSendCount + stats.putFailedCount,
      loop.busySeconds,
      loop.delaySeconds(0.5),
      loop.delaySeconds(0.99),
      loop.delaySeconds(1),
      answers,
      sends,
      requests,
    ]
    if (writer.row(BROKER)) for (const value of values) writer.value(value)
    writer.histogram(APPENDS, stats.putTimes.all)
    writer.histogram(FLUSHES, store.flushTimes)
    writer.histogram(DISK_READS, store.reads.retryPolicy.waitTimes)
    const { failedCount, corruptCount } = store.reads
    if (writer.row(OWN_READS)) for (const value of [failedCount, corruptCount]) writer.value(value)
    for (const [folder, { availableBytes, usedRatio }] of this.#disks) {
      if (!writer.row(DISKS)) continue
      writer.label(folder)
      writer.value(availableBytes)
      writer.value(usedRatio)
    }
  }

  close(): void {
    this.#loop.close()
  }

  /** Looks at the file systems of the store, and at the oldest message. */
  async #look(): Promise<void> {
    const { store } = this.#parts
    const { root, logFolders } = store.layout
    const disks = new Map<string, DiskUsage>()
    const devices = new Set<number>()
    for (const folder of [root, ...logFolders]) {
      const { dev } = await stat(folder)
      const usage = devices.has(dev) ? undefined : await diskUsage(folder)
      devices.add(dev)
      if (usage !== undefined) disks.set(folder, usage)
    }
    this.#disks = disks
    const log = await diskUsage(store.layout.commitLog)
    if (log !== undefined) this.#usedBytes = log.totalBytes - log.freeBytes
    const { startOffset } = store.reads
    if (startOffset === this.#oldest.offset) return
    this.#oldest = NO_MESSAGE
    const storedMs = await store.reads.oldestTime()
    if (storedMs !== undefined) this.#oldest = { offset: startOffset, storedMs }
  }
}
