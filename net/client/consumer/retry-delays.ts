/** The delays of failed messages. */

import { SECOND_MS } from '../../../engine/base/units.ts'

/** Delay level by which a listener gives messages up at once. */
export const TO_DEAD_LETTERS = -1
/** Level of the first retry, 10 s by default. Each further one has the next level. */
export const FIRST_DELAY_LEVEL = 3

/** Of the levels from 1 on, in a broker's default table. */
const DELAY_SECONDS = [
  1, 5, 10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1_200, 1_800, 3_600, 7_200,
]

/** The level of a message's next retry. @param chosen by the listener; 0 for none */
export function retryLevelOf(chosen: number, reconsumeTimes: number): number {
  return chosen > 0 ? chosen : FIRST_DELAY_LEVEL + reconsumeTimes
}

/** The delay of a level where no broker's table applies. */
export function delayMsOf(level: number): number {
  return SECOND_MS * (DELAY_SECONDS[level - 1] ?? DELAY_SECONDS.at(-1)!)
}
