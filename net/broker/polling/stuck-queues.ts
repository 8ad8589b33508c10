/**
 * Notices queues whose reads keep returning nothing although they have messages there. It judges by
 * the results alone, so it also finds causes that nobody has thought of. Locks and rate limits
 * prevent the read, and a filter moves the offset, so neither shows here.
 */
import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { countedNameOf } from '../../../engine/format/light-names.ts'
import type { QueueRecords, Store } from '../../../workers/store/store.ts'
import { failing, type HealthCheck } from '../../protocol/health.ts'
import type { Capability } from '../base/capability.ts'

/** Reads at one offset have failed for so long. Consumers repeat theirs at least every 30 s. */
const STUCK_MS = 15_000
/** A queue that nobody has tried for so long is forgotten. */
const FORGET_MS = 60_000
/** So many queues are watched at a time. One is enough for the alert. */
const WATCHED_COUNT_MAX = 10_000
const LOGGED_PER_SECOND_MAX = 10

export interface StuckQueuesParts {
  readonly store: Pick<Store, 'building' | 'isBuilding' | 'log' | 'progress'>
  readonly logger: Logger
}

interface Place {
  readonly topic: string
  readonly queueId: number
  readonly offset: number
}

/** A place from which reads return nothing. All times are by `performance.now()`. */
interface Obstacle extends Place {
  /** The message is before this physical offset. */
  readonly logEnd: number
  /** The first failed read after the replicas have confirmed the message, and the last one. */
  sinceMs: number | undefined
  lastMs: number
  /** The status or the error of the last read. */
  reason: string
  isReported: boolean
}

export class StuckQueues implements Capability {
  readonly #parts: StuckQueuesParts
  /** By topic, then by queue id. Most last a moment, until the message's unit is built. */
  readonly #obstacles = new Map<string, Map<number, Obstacle>>()
  /** The reads that wait for the disk or the tier. */
  readonly #waiting = new Set<Place>()
  #count = 0
  #stuckCount = 0

  constructor(parts: StuckQueuesParts) {
    this.#parts = parts
  }

  /** Call it with the result of each read for a consumer. */
  noteRead(topic: string, queueId: number, offset: number, result: QueueRecords): void {
    if (result.nextBeginOffset <= offset) {
      if (offset < result.maxOffset) this.#noteFailure({ topic, queueId, offset }, result.status)
    } else if (this.#count > 0) {
      const obstacle = this.#obstacles.get(topic)?.get(queueId)
      const isPassed =
        obstacle && offset <= obstacle.offset && obstacle.offset < result.nextBeginOffset
      if (isPassed === true) this.#remove(obstacle, 'is read again')
    }
  }

  /**
   * Like {@link noteRead} for a read that waits, also if it fails or never ends.
   * @returns the same promise: its spans are valid only for a moment
   */
  watch(
    topic: string,
    queueId: number,
    offset: number,
    read: Promise<QueueRecords>,
  ): Promise<QueueRecords> {
    const waiting = { topic, queueId, offset }
    this.#waiting.add(waiting)
    void read
      .then(
        (result) => this.noteRead(topic, queueId, offset, result),
        (error: unknown) => {
          // QUEUE_BLOCKED reports that.
          if (systemErrorCode(error) === 'STORE_RECORD_CORRUPT') return
          this.#noteFailure(waiting, describeError(error))
        },
      )
      .finally(() => this.#waiting.delete(waiting))
    return read
  }

  everySecond(nowMs: number): void {
    for (const place of this.#waiting) this.#noteFailure(place, 'the read has not ended')
    let loggedCount = 0
    for (const obstacle of [...this.#obstacles.values()].flatMap((ids) => [...ids.values()])) {
      const { lastMs, offset, reason, sinceMs = lastMs } = obstacle
      if (nowMs - lastMs > FORGET_MS) this.#remove(obstacle, 'is no longer read at that offset')
      else if (lastMs - sinceMs >= STUCK_MS && !obstacle.isReported) {
        if (loggedCount++ >= LOGGED_PER_SECOND_MAX) continue
        obstacle.isReported = true
        this.#stuckCount += 1
        const what = `reads of its message at offset ${offset} return nothing (${reason})`
        this.#parts.logger.error(`${nameOf(obstacle)} is stuck: ${what}`)
      }
    }
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (!isDeleted) return
    for (const [name, obstacles] of this.#obstacles) {
      if (countedNameOf(name) !== topic) continue
      for (const obstacle of obstacles.values()) this.#remove(obstacle, 'is deleted')
    }
  }

  /** The other queues work, so the broker stays ready. A stop of all has a code of its own. */
  healthChecks(): HealthCheck[] {
    const { isBuilding, progress } = this.#parts.store
    if (this.#stuckCount === 0 || !isBuilding || progress.pause !== undefined) return []
    const queues = this.#stuckCount === 1 ? 'a queue' : `${this.#stuckCount} queues`
    return [failing('queues', 'QUEUE_STUCK', `cannot read the messages of ${queues}: see its log`)]
  }

  #noteFailure(place: Place, reason: string): void {
    const obstacle = this.#obstacleAt(place)
    if (obstacle === undefined) return
    obstacle.lastMs = performance.now()
    obstacle.reason = reason
    const isConfirmed = this.#parts.store.building.buildableOffset >= obstacle.logEnd
    obstacle.sinceMs = isConfirmed ? (obstacle.sinceMs ?? obstacle.lastMs) : undefined
  }

  /** An older obstacle stays while it is met: other groups may fail for a moment further on. */
  #obstacleAt({ offset, queueId, topic }: Place): Obstacle | undefined {
    const known = this.#obstacles.get(topic)?.get(queueId)
    if (known !== undefined) return known.offset === offset ? known : undefined
    if (this.#count >= WATCHED_COUNT_MAX) return undefined
    const logEnd = this.#parts.store.log.writtenOffset
    const times = { sinceMs: undefined, lastMs: 0 }
    const obstacle = { topic, queueId, offset, logEnd, ...times, reason: '', isReported: false }
    this.#obstacles.set(topic, (this.#obstacles.get(topic) ?? new Map()).set(queueId, obstacle))
    this.#count += 1
    return obstacle
  }

  #remove(obstacle: Obstacle, why: string): void {
    const ofTopic = this.#obstacles.get(obstacle.topic)!
    ofTopic.delete(obstacle.queueId)
    if (ofTopic.size === 0) this.#obstacles.delete(obstacle.topic)
    this.#count -= 1
    if (!obstacle.isReported) return
    this.#stuckCount -= 1
    this.#parts.logger.info(`${nameOf(obstacle)} ${why}`)
  }
}

function nameOf({ queueId, topic }: Obstacle): string {
  return `queue ${queueId} of ${topic}`
}
