import { boolean, int64, object, optional, type ShapeOf, text } from './json-shape.ts'

/** In the store's `agena/`. It tells `agena store inspect` what a broker has last found. */
export const LOG_HOLD_FILE = 'hold.json'

/** Why a broker keeps its oldest segment, although retention would delete it. */
const LogHold = object({
  owner: text,
  /** With the way out. */
  reason: text,
  /** Of the segment. */
  endOffset: int64,
  isInTier: optional(boolean),
})
export type LogHold = ShapeOf<typeof LogHold>

export const LogHoldFile = object({ hold: optional(LogHold) })
