/**
 * The topic attribute `reserve.time`: for how long the messages of a topic are kept. RocketMQ has
 * it for tiered storage, as a number of hours, and takes 0 and -1 for none. Units are Agena's.
 */

import { MS_PER_UNIT } from '../../engine/base/written-units.ts'
import type { TopicConfig } from './topic-config.ts'

export const RESERVE_TIME = 'reserve.time'

const DURATION = /^\+?(\d{1,19})([smhd]?)$/

/** @returns 0 for none, undefined for an invalid value */
export function parseReserveTime(value: string): number | undefined {
  if (value === '-1') return 0
  const [, count, unit] = DURATION.exec(value) ?? []
  return count === undefined ? undefined : Number(count) * MS_PER_UNIT[unit || 'h']!
}

/** The lifetime of a topic's messages; 0 when only the broker's retention applies. */
export function lifetimeMsOf({ attributes }: Pick<TopicConfig, 'attributes'>): number {
  const value = attributes.get(RESERVE_TIME)
  return value === undefined ? 0 : (parseReserveTime(value) ?? 0)
}
