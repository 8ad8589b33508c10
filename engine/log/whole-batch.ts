import { PropertyName } from '../format/message-const.ts'
import { encodeProperties, PROPERTY_SEPARATOR } from '../format/properties-codec.ts'
import type { RecordSource } from '../format/record-encoder.ts'
import { INNER_BATCH_FLAG, NEED_UNWRAP_FLAG } from '../format/sys-flag.ts'
import { AppendOutcome } from './append-outcome.ts'
import type { CommitLog } from './commit-log.ts'
import type { QueueTail } from './queue-tail.ts'

/**
 * Appends a batch as one record, with the body that the producer sent, see inner-batch.ts. Each
 * message gets a queue offset (BatchConsumeQueue.assignQueueOffset).
 * @param source the batch. This function adds the flags and properties that mark it as one
 */
export function appendWholeBatch(
  log: Pick<CommitLog, 'append'>,
  source: RecordSource,
  tail: QueueTail,
  messageCount: number,
): AppendOutcome {
  const { properties, propertiesStart, propertiesEnd } = source
  const isOpen =
    propertiesEnd > propertiesStart && properties[propertiesEnd - 1] !== PROPERTY_SEPARATOR
  source.properties = Buffer.concat([
    properties.subarray(propertiesStart, propertiesEnd),
    Buffer.from(isOpen ? [PROPERTY_SEPARATOR] : []),
    encodeProperties(
      new Map([
        [PropertyName.INNER_NUM, String(messageCount)],
        [PropertyName.INNER_BASE, String(tail.nextQueueOffset)],
      ]),
    ),
  ])
  source.propertiesStart = 0
  source.propertiesEnd = source.properties.length
  source.sysFlag |= INNER_BATCH_FLAG | NEED_UNWRAP_FLAG
  const outcome = log.append(source, tail)
  if (outcome === AppendOutcome.APPENDED) tail.nextQueueOffset += messageCount - 1
  return outcome
}
