/**
 * The delay levels of `messageDelayLevel` (ScheduleMessageService.parseDelayLevel), starting with
 * 1. A delayed message waits in {@link DelayLevels.topic}. Its queue unit contains the delivery
 * time instead of the hash of its tags.
 */
import { assert } from '../base/assert.ts'
import { StoreError } from '../base/errors.ts'
import { MS_PER_UNIT } from '../base/written-units.ts'

export const DELAY_LEVELS_DEFAULT = '1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h'

export class DelayLevels {
  /** Topic of waiting delayed messages (TopicValidator.RMQ_SYS_SCHEDULE_TOPIC). */
  readonly topic = 'SCHEDULE_TOPIC_XXXX'
  readonly delaysMs: readonly number[]

  /**
   * @throws {StoreError} `STORE_OPTION_INVALID` for a level that is not a number with s, m, h or d.
   */
  constructor(levels: string = DELAY_LEVELS_DEFAULT) {
    this.delaysMs = levels.trim().split(/\s+/).map(parseLevel)
  }

  /** The highest level. Higher values count as this one. */
  get levelMax(): number {
    return this.delaysMs.length
  }

  /** Delivery time of a message with this level (1 or more), in ms since 1970. */
  deliverTimestampMs(level: number, storeTimestampMs: number): number {
    const delayMs = this.delaysMs[Math.min(level, this.levelMax) - 1]
    assert(delayMs !== undefined, 'the first level is 1')
    return storeTimestampMs + delayMs
  }
}

function parseLevel(text: string): number {
  const match = /^(\d+)([smhd])$/.exec(text)
  const unitMs = MS_PER_UNIT[match?.[2] ?? '']
  if (match === null || unitMs === undefined) {
    throw new StoreError('STORE_OPTION_INVALID', `delay level ${text} is not like 10s, 5m or 2h`)
  }
  return Number(match[1]) * unitMs
}
