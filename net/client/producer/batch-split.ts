/**
 * Splits a batch of any size into requests. RocketMQ's `MessageBatch` is one request, and refused
 * when it is too large, so that applications have to split it.
 */

import { describeError } from '../../../engine/base/errors.ts'
import { ClientError } from '../message/client-error.ts'
import type { BatchSendResult, SendResult } from '../message/message.ts'
import { type BatchEntry, batchOf } from './outgoing-message.ts'
import type { SendPlan } from './send.ts'
import type { SendPipeline } from './send-pipeline.ts'

/** The answer has an id of up to 57 bytes for each message, and a header has at most 1 MiB. */
const BATCH_MESSAGES_MAX = 16_000

/** Splits `entries` into parts of at most `bytesMax` bytes and `BATCH_MESSAGES_MAX` messages. */
export function splitBatch(
  entries: readonly BatchEntry[],
  bytesMax: number,
): readonly (readonly BatchEntry[])[] {
  const parts: BatchEntry[][] = []
  let roomBytes = 0
  for (const entry of entries) {
    roomBytes -= entry.bytes.length
    const isFull = roomBytes < 0 || parts.at(-1)?.length === BATCH_MESSAGES_MAX
    if (parts.length === 0 || isFull) {
      parts.push([])
      roomBytes = bytesMax - entry.bytes.length
    }
    parts.at(-1)!.push(entry)
  }
  return parts
}

/** Sends entries that fit into one request. @throws {ClientError} as `send` */
export async function sendPart(
  entries: readonly BatchEntry[],
  plan: SendPlan,
  pipeline: SendPipeline,
): Promise<BatchSendResult> {
  return batchResultOf(await pipeline.send(batchOf(entries), plan))
}

/** @param result of a batch, with its ids joined by commas */
export function batchResultOf(result: SendResult): BatchSendResult {
  const { messageId, offsetMessageId, ...place } = result
  return {
    messageIds: messageId.split(','),
    offsetMessageIds: offsetMessageId.split(','),
    ...place,
  }
}

/**
 * Sends one part after the other and stops at the first failure. All take their place at once.
 * @throws {ClientError} as `send`; with several parts, it has `batchesStored`
 */
export async function sendParts(
  parts: readonly (readonly BatchEntry[])[],
  plan: SendPlan,
  pipeline: SendPipeline,
): Promise<readonly BatchSendResult[]> {
  const sends: Promise<BatchSendResult>[] = []
  for (const part of parts) sends.push(sendPart(part, { ...plan, after: sends.at(-1) }, pipeline))
  const results: BatchSendResult[] = []
  for (const end of await Promise.allSettled(sends)) {
    if (end.status === 'fulfilled') results.push(end.value)
    else if (parts.length === 1 || !(end.reason instanceof ClientError)) throw end.reason
    else throw partFailed(end.reason, parts.length, results)
  }
  return results
}

function partFailed(
  cause: ClientError,
  partCount: number,
  batchesStored: readonly BatchSendResult[],
): ClientError {
  const part = batchesStored.length + 1
  const message = `part ${part} of ${partCount} of a batch: ${describeError(cause)}`
  const { brokersTried, code, mayBeStored, responseCode, result } = cause
  return new ClientError(code, message, {
    batchesStored,
    brokersTried,
    cause,
    mayBeStored,
    responseCode,
    result,
  })
}
