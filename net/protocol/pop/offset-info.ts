/**
 * The fields of a pop's response from which clients build receipts (ExtraInfoUtil). Each has
 * entries for the queues of the response, separated by `;`:
 *
 *     startOffsetInfo   retryKind queueId startOffset
 *     msgOffsetInfo     retryKind queueId offset,offset,…
 *     orderCountInfo    retryKind qo<queueId>%<offset> count   for each redelivered message
 *                       retryKind queueId count                for the others of the queue
 */
import { fieldInvalid } from '../errors.ts'
import { parseInt32, parseInt64 } from '../field-value.ts'
import { parseRetryKind } from './extra-info.ts'
import type { RetryKind } from './retry-topics.ts'

/** The messages of one queue in a response. */
export interface PoppedQueue {
  readonly retryKind: RetryKind
  readonly queueId: number
  readonly startOffset: number
  readonly queueOffsets: readonly number[]
  /** Only for orderly pops: the earlier deliveries of each message. */
  readonly orderCounts?: readonly number[] | undefined
}

export interface OffsetInfo {
  readonly startOffsetInfo?: string | undefined
  readonly msgOffsetInfo?: string | undefined
  readonly orderCountInfo?: string | undefined
}

export function encodeOffsetInfo(queues: readonly PoppedQueue[]): OffsetInfo {
  const counts = queues.flatMap(orderCountEntries)
  return {
    startOffsetInfo: queues.map((queue) => `${keyOf(queue)} ${queue.startOffset}`).join(';'),
    msgOffsetInfo: queues.map((queue) => `${keyOf(queue)} ${queue.queueOffsets.join()}`).join(';'),
    orderCountInfo: counts.length === 0 ? undefined : counts.join(';'),
  }
}

/** @throws {ProtocolError} `PROTOCOL_FIELD_INVALID` */
export function decodeOffsetInfo(info: OffsetInfo): PoppedQueue[] {
  const starts = entriesOf('startOffsetInfo', info.startOffsetInfo)
  const counts = entriesOf('orderCountInfo', info.orderCountInfo)
  return [...entriesOf('msgOffsetInfo', info.msgOffsetInfo)].map(([key, offsets]) => {
    const [kind = '', queueId = ''] = key.split(' ')
    const queueOffsets = offsets.split(',').map((offset) => parseInt64('msgOffsetInfo', offset))
    const countOf = (offset: number) => {
      const count = counts.get(`${kind} qo${queueId}%${offset}`) ?? counts.get(key) ?? '0'
      return parseInt32('orderCountInfo', count)
    }
    return {
      retryKind: parseRetryKind('msgOffsetInfo', kind),
      queueId: parseInt32('msgOffsetInfo', queueId),
      startOffset: parseInt64('startOffsetInfo', starts.get(key) ?? ''),
      queueOffsets,
      orderCounts: counts.size === 0 ? undefined : queueOffsets.map(countOf),
    }
  })
}

function keyOf({ retryKind, queueId }: PoppedQueue): string {
  return `${retryKind} ${queueId}`
}

function orderCountEntries(queue: PoppedQueue): string[] {
  const { retryKind, queueId, queueOffsets, orderCounts } = queue
  if (orderCounts === undefined) return []
  const ofMessages = orderCounts.flatMap((count, index) => {
    return count === 0 ? [] : [`${retryKind} qo${queueId}%${queueOffsets[index]} ${count}`]
  })
  return [...ofMessages, `${keyOf(queue)} ${Math.min(...orderCounts)}`]
}

/** The last part of each entry, by its first two. */
function entriesOf(field: string, text: string | undefined): Map<string, string> {
  const entries = new Map<string, string>()
  if (text === undefined || text === '') return entries
  for (const entry of text.split(';')) {
    const [kind, queue, value, ...more] = entry.split(' ')
    if (value === undefined || more.length > 0) {
      throw fieldInvalid(field, 'has an entry that does not consist of three parts')
    }
    entries.set(`${kind} ${queue}`, value)
  }
  return entries
}
