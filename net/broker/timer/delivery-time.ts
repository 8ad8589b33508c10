/** The second and the millisecond in which a message is delivered. */
import { SECOND_MS } from '../../../engine/base/units.ts'

/** The time of the slot of a message: the last whole second before its delivery. */
export function slotMsOf(deliveryMs: number): number {
  return Math.floor((deliveryMs - 1) / SECOND_MS) * SECOND_MS
}

/**
 * The exact time of a stored message. Messages that RocketMQ stored may have none: then it is the
 * end of their slot, so that they never come early.
 */
export function exactTimeOf(slotMs: number, deliverMs: number): number {
  const isExact = deliverMs > slotMs && deliverMs <= slotMs + SECOND_MS
  return isExact ? deliverMs : slotMs + SECOND_MS
}
