/**
 * SEND_LINKED_MESSAGE, which RocketMQ does not have: a SEND_MESSAGE_V2 that is stored only after
 * its predecessor on the same connection. Ordered sends can then be in flight together, and a
 * rejected one leaves no gap.
 */
import { type HeaderOf, optional, required } from './header-table.ts'
import { ResponseCode } from './response-code.ts'

/** The most sends in a wave. */
export const WAVE_COUNT_MAX = 1_024
/** For a send whose predecessor is not stored. */
export const LINK_BROKEN = ResponseCode.ILLEGAL_OPERATION

/** The fields beside those of SEND_MESSAGE_V2. */
export const SendLink = {
  /** Names the sends that are in flight together. The broker remembers only the latest wave. */
  wave: required('int64'),
  /** The number of this send in its wave, from 0. */
  place: required('int32'),
  /** That of its predecessor. */
  after: optional('int32'),
} as const
export type SendLink = HeaderOf<typeof SendLink>
