/**
 * Answers pulls. The header is built in the connection's buffer, and records are sent from the
 * store's memory.
 */

import { GetStatus, type Leases, type QueueRecords } from '../../../workers/store/store.ts'
import {
  buildPullResponseHead,
  PULL_RESPONSE_HEAD_BYTES_MAX,
  PullResponseValues,
} from '../../protocol/pull-response-builder.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { asciiBytes } from '../../remoting/ascii-bytes.ts'
import type { Connection } from '../../remoting/connection.ts'
import { appendSpans } from '../base/lent-records.ts'
import type { Pull } from './pull-request.ts'

const REMARKS = Object.fromEntries(
  Object.values(GetStatus).map((status) => [status, asciiBytes(status)]),
) as Readonly<Record<GetStatus, Uint8Array>>

const CODES: Readonly<Record<GetStatus, number>> = {
  FOUND: ResponseCode.SUCCESS,
  NO_MATCHED_MESSAGE: ResponseCode.PULL_RETRY_IMMEDIATELY,
  MESSAGE_WAS_REMOVING: ResponseCode.PULL_RETRY_IMMEDIATELY,
  OFFSET_FOUND_NULL: ResponseCode.PULL_NOT_FOUND,
  OFFSET_OVERFLOW_ONE: ResponseCode.PULL_NOT_FOUND,
  OFFSET_OVERFLOW_BADLY: ResponseCode.PULL_OFFSET_MOVED,
  OFFSET_TOO_SMALL: ResponseCode.PULL_OFFSET_MOVED,
  OFFSET_RESET: ResponseCode.PULL_OFFSET_MOVED,
  NO_MATCHED_LOGIC_QUEUE: ResponseCode.PULL_NOT_FOUND,
  NO_MESSAGE_IN_QUEUE: ResponseCode.PULL_NOT_FOUND,
}

/** The response code for a status (PullMessageProcessor.composeResponseHeader). */
export function pullResponseCode(status: GetStatus, askedOffset: number): number {
  const isEmptyQueue =
    status === GetStatus.NO_MATCHED_LOGIC_QUEUE || status === GetStatus.NO_MESSAGE_IN_QUEUE
  if (isEmptyQueue && askedOffset !== 0) return ResponseCode.PULL_OFFSET_MOVED
  return CODES[status]
}

export class PullResponder {
  readonly #values = new PullResponseValues()
  readonly #leases: Leases

  constructor(leases: Leases) {
    this.#leases = leases
  }

  /** @param reply the response code, and the id of the broker to read from next */
  answer(
    pull: Pull,
    result: QueueRecords,
    { code, brokerId }: { readonly code: number; readonly brokerId: number },
  ): void {
    const values = this.#values
    values.serializeType = pull.serializeType
    values.code = code
    values.opaque = pull.opaque
    values.remark = REMARKS[result.status]
    values.nextBeginOffset = result.nextBeginOffset
    values.minOffset = result.minOffset
    values.maxOffset = result.maxOffset
    values.suggestWhichBrokerId = brokerId
    values.bodyBytes = code === ResponseCode.SUCCESS ? result.totalBytes : 0
    const { connection } = pull
    const reservation = connection.reserve(PULL_RESPONSE_HEAD_BYTES_MAX + values.remark.length)
    const end = buildPullResponseHead(values, reservation.buffer, reservation.at)
    connection.commit(end - reservation.at)
    if (values.bodyBytes > 0) appendSpans(connection, result.spans, this.#leases, cutStalled)
  }
}

/** Bytes that a socket has are never changed, so only its end frees them. */
function cutStalled(connection: Connection): void {
  connection.cut('REMOTING_OUTPUT_STALLED', 'its unread responses refer to an expired segment')
}
