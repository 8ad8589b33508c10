import { GetStatus } from '../../engine/read/get-status.ts'
import type { QueueName } from './arguments.ts'
import type { KeyedMessage } from './log-record.ts'
import type { LogRange, LogSource } from './log-source.ts'
import { PagedScan } from './scan.ts'
import { planScan } from './scan-options.ts'
import { scanPages } from './scan-pages.ts'

/** The result of `read`. */
export interface LogRead {
  /**
   * `FOUND`, or why there are no messages: `NO_MESSAGE_IN_QUEUE`, `OFFSET_TOO_SMALL`,
   * `OFFSET_OVERFLOW_ONE` at the end, or `OFFSET_OVERFLOW_BADLY` beyond it.
   */
  readonly status: GetStatus
  /** Queue offset to continue with. */
  readonly nextOffset: number
  /** Offset of the queue's oldest message. */
  readonly minOffset: number
  /** Offset of the queue's next message. */
  readonly maxOffset: number
  readonly messages: readonly KeyedMessage[]
}

interface PageRequest {
  readonly offset: number
  readonly countMax: number
  readonly durable: boolean
}

/** See `LogStore.read`. */
export async function readPage(
  source: LogSource,
  queue: QueueName,
  { offset, countMax, durable }: PageRequest,
): Promise<LogRead> {
  const range = await source.readable({ queue, durable })
  const outside = outsideOf(range, offset)
  if (outside !== undefined) return { ...range, ...outside, messages: [] }
  const to = Math.min(offset + countMax, range.maxOffset)
  // The range is durable already, if it has to be.
  const plan = {
    ...planScan({ ...queue, from: offset, to }, false),
    skipsGone: true,
    hasHadTurn: true,
  }
  const scan = new PagedScan(
    (stop) => scanPages(source, plan, stop),
    (page) => page,
  )
  const messages: KeyedMessage[] = []
  let nextOffset = to
  for await (const page of scan.pages()) {
    for (const record of page) messages.push(record.toMessage())
    nextOffset = page.at(-1)!.nextQueueOffset
  }
  return { ...range, status: GetStatus.FOUND, nextOffset, messages }
}

function outsideOf(
  { minOffset, maxOffset }: LogRange,
  offset: number,
): Pick<LogRead, 'status' | 'nextOffset'> | undefined {
  if (maxOffset === 0) return { status: GetStatus.NO_MESSAGE_IN_QUEUE, nextOffset: 0 }
  if (offset < minOffset) return { status: GetStatus.OFFSET_TOO_SMALL, nextOffset: minOffset }
  if (offset < maxOffset) return undefined
  const status =
    offset > maxOffset ? GetStatus.OFFSET_OVERFLOW_BADLY : GetStatus.OFFSET_OVERFLOW_ONE
  return { status, nextOffset: maxOffset }
}
