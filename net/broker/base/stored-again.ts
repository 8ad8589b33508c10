/**
 * The broker stores a message again when it is due, committed, retried or dead-lettered, each time
 * with another topic and more properties. An acknowledged message has to fit every time.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeProperties, encodeProperties } from '../../../engine/format/properties-codec.ts'
import { type RecordSource, recordBytes } from '../../../engine/format/record-encoder.ts'
import { BLANK_RECORD_BYTES, PROPERTIES_MAX_BYTES } from '../../../engine/format/record-format.ts'
import {
  AppendOutcome,
  KEPT_SEGMENTS,
  type Log,
  type QueueTail,
  roomSegmentsOf,
  type Store,
} from '../../../workers/store/store.ts'
import { type Appender, appendDispatched } from './light-dispatch.ts'
import { setProperties } from './message-source.ts'

/**
 * Bytes of a segment that a new record leaves unused. They cover the longest dead-letter topic
 * (260), the timer's properties (125) and an IPv6 store host (12).
 */
export const GROWTH_BYTES = 512

/** Properties that no consumer depends on, the least useful first. */
export const DISPENSABLE_PROPERTIES: readonly string[] = [
  PropertyName.WAIT_STORE_MSG_OK,
  PropertyName.MSG_REGION,
  PropertyName.TRACE_SWITCH,
  PropertyName.CLUSTER,
]

/** Size of the largest record that the broker accepts from a client. */
export function newRecordBytesMax(log: Log): number {
  return log.segments.segmentBytes - BLANK_RECORD_BYTES - GROWTH_BYTES
}

export function hasRoomToGrow(source: RecordSource, log: Log): boolean {
  return recordBytes(source) <= newRecordBytesMax(log)
}

export function hasTooLongProperties({ propertiesStart, propertiesEnd }: RecordSource): boolean {
  return propertiesEnd - propertiesStart > PROPERTIES_MAX_BYTES
}

/** Whether a message fits into a record, and the record into a segment. */
function fits(source: RecordSource, log: Log): boolean {
  const bytes = recordBytes(source) + BLANK_RECORD_BYTES
  return bytes <= log.segments.segmentBytes && !hasTooLongProperties(source)
}

/** Removes the named properties in their order, until the message {@link fits}. */
export function shrinkToFit(source: RecordSource, log: Log, names: readonly string[]): void {
  if (fits(source, log)) return
  const { propertiesStart, propertiesEnd } = source
  const properties = decodeProperties(source.properties, propertiesStart, propertiesEnd)
  for (const name of names) {
    properties.delete(name)
    setProperties(source, encodeProperties(properties))
    if (fits(source, log)) return
  }
}

export function despiteShortage({ log, light }: Appender): Appender {
  return { log, light, append: log.appendDespiteShortage.bind(log) }
}

/**
 * For a record that replaces or ends the message at a physical offset: a delivery, a retry, a dead
 * letter, a commit or a recall. No segment is deleted without such records, so they may use the
 * room above the limit for sends, or a full disk would stay full:
 *
 *   disk:  | in use                | for all such records | for the held segment | minimum |
 *                                  ^limit for sends
 *
 * The messages of the held segment may take all that is left, since its deletion returns the space.
 * The others leave them enough, and then wait. That holds for the disks of slaves too.
 */
export function appenderFor(
  store: Appender & Pick<Store, 'holds' | 'retention'>,
  releasedOffset: number,
): Appender {
  const { holds, log, retention } = store
  const isHeld = releasedOffset < (holds.local?.endOffset ?? 0)
  const keptOffset = log.appendedOffset + KEPT_SEGMENTS * log.segments.segmentBytes
  // Readers need less, so sends go on. A hold that is not known yet may need all of it.
  const isKept = holds.local === undefined || roomSegmentsOf(holds.local) >= KEPT_SEGMENTS
  const ownEndOffset = (isKept ? retention.keptEndOffset : undefined) ?? Infinity
  if (!isHeld && Math.min(ownEndOffset, retention.slavesEndOffset) <= keptOffset) {
    return { log, light: store.light, append: () => AppendOutcome.DISK_FULL }
  }
  if (log.obstacle === undefined) return store
  return isHeld || retention.roomEndOffset > keptOffset ? despiteShortage(store) : store
}

/** Appends a message that was accepted before, even if `maxMessageSize` was lowered since. */
export function appendAgain(store: Appender, source: RecordSource, tail: QueueTail): AppendOutcome {
  const outcome = appendDispatched(store, source, tail)
  if (outcome !== AppendOutcome.MESSAGE_TOO_LARGE) return outcome
  const { log } = store
  const { appendedOffset, messageBytesMax } = log
  log.messageBytesMax = source.bodyEnd - source.bodyStart
  try {
    // A larger limit may write what is staged. If that failed, the caller has to start again.
    const isRolledBack = log.appendedOffset !== appendedOffset
    return isRolledBack ? AppendOutcome.DISK_FULL : appendDispatched(store, source, tail)
  } finally {
    log.messageBytesMax = messageBytesMax
  }
}
