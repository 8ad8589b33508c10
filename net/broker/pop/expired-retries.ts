/** A retry is a copy, and expires together with its original. */
import { PropertyFinder } from '../../../engine/format/properties-codec.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import type { Store } from '../../../workers/store/store.ts'
import { ORIGIN_TIME_PROPERTY, RetryKind } from '../../protocol/pop/retry-topics.ts'
import type { QueueName } from './pop-queue.ts'
import type { QueueRead } from './queue-reader.ts'

const STRUCTURE_ONLY = { checkCrc: false }
const view = createRecordView()
let finder: PropertyFinder | undefined

/** Removes the expired retries from a read, and adds their queue offsets. */
export function withoutExpired(
  store: Store,
  { retryKind, topic }: QueueName,
  read: QueueRead,
): QueueRead & { readonly expiredOffsets?: readonly number[] } {
  if (retryKind === RetryKind.NONE) return read
  const { expiry } = store.reads
  if (expiry?.concerns(topic) !== true) return read
  const expiredOffsets: number[] = []
  const records = read.records.filter((record) => {
    readRecord(record, 0, record.length, view, STRUCTURE_ONLY)
    if (!expiry.hasExpired(topic, originTimeOf(record))) return true
    expiredOffsets.push(view.queueOffset)
    return false
  })
  return { ...read, records, expiredOffsets }
}

/** Of the record in `view`. A copy from before the topic had a lifetime has only its own time. */
function originTimeOf(record: Buffer): number {
  finder ??= new PropertyFinder([ORIGIN_TIME_PROPERTY])
  finder.scan(record, view.propertiesStart, view.propertiesEnd)
  if (!finder.has(0)) return view.storeTimestampMs
  return Number(record.toString('latin1', finder.startOf(0), finder.endOf(0)))
}
