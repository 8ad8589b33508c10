/**
 * The journal: records in which a broker changes streams without an event. They are in the log, so
 * a replica, a replay and a restored store apply them in the same order with the events.
 *
 *     {"kind":"offsets","topic":"Chats","group":"readers","names":["ann","bo"],"offsets":[7,1]}
 *     {"kind":"release","topic":"Chats","names":["ann"]}
 *     {"kind":"remove-group","group":"readers","beforeOffset":4096}
 *
 * Names are escaped. Retention may delete these records like any other: each follows the events
 * that it concerns, so those are gone too.
 */
import {
  type Checked,
  fieldsOf,
  isCount,
  isText,
  listOf,
  oneOf,
  parseJson,
} from '../base/json-checks.ts'
import { LIGHT_JOURNAL_TOPIC } from '../format/light-names.ts'
import type { RecordView } from '../format/record-decoder.ts'
import { bodyCrcOf } from '../simd/crc.ts'

export const JOURNAL_TOPIC_BYTES = Buffer.from(LIGHT_JOURNAL_TOPIC)

const STREAMS = { topic: isText, names: listOf(isText) }
const CHECKS = [
  fieldsOf({ kind: oneOf('offsets'), ...STREAMS, group: isText, offsets: listOf(isCount) }),
  fieldsOf({ kind: oneOf('release'), ...STREAMS }),
  // It spares a group whose first offsets are from that physical offset on, so it can be repeated.
  fieldsOf({ kind: oneOf('remove-group'), group: isText, beforeOffset: isCount }),
] as const

export type JournalEntry = Checked<(typeof CHECKS)[number]>

/**
 * RocketMQ and earlier releases let clients send to the topic. A broker's own record differs from
 * theirs: it has no properties, and was born at its store host.
 */
export function isJournalRecord(bytes: Buffer, view: RecordView): boolean {
  const { topicStart, topicEnd, bornHostStart, bornHostEnd } = view
  return (
    view.propertiesEnd === view.propertiesStart &&
    topicEnd - topicStart === JOURNAL_TOPIC_BYTES.length &&
    JOURNAL_TOPIC_BYTES.compare(bytes, topicStart, topicEnd) === 0 &&
    bytes.compare(bytes, bornHostStart, bornHostEnd, view.storeHostStart, view.storeHostEnd) === 0
  )
}

/** Undefined for a corrupt record. */
export function journalEntryOf(bytes: Buffer, view: RecordView): JournalEntry | undefined {
  const { bodyStart, bodyEnd } = view
  if (bodyCrcOf(bytes, bodyStart, bodyEnd) !== view.bodyCrc) return undefined
  return parseJson(bytes.subarray(bodyStart, bodyEnd), isEntry)
}

function isEntry(value: unknown): value is JournalEntry {
  return CHECKS.some((check) => check(value))
}
