/** ACK_MESSAGE (200051), CHANGE_MESSAGE_INVISIBLETIME (200053), BATCH_ACK_MESSAGE (200151). */
import { lightNameOf } from '../../../engine/format/light-names.ts'
import type { Store } from '../../../workers/store/store.ts'
import { decodeHeader, encodeHeaderFields, type HeaderOf } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { AckScanner } from '../../protocol/pop/ack-scanner.ts'
import { BatchAckRequestBody, decodeAckBits } from '../../protocol/pop/batch-ack.ts'
import { decodeExtraInfo, parseRetryKind } from '../../protocol/pop/extra-info.ts'
import {
  AckMessageRequestHeader,
  ChangeInvisibleTimeRequestHeader,
  ChangeInvisibleTimeResponseHeader,
} from '../../protocol/pop/pop-headers.ts'
import { poppedTopicOf, RetryKind, retryKindOf } from '../../protocol/pop/retry-topics.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { SUCCESS_BYTES_MAX, writeSuccess } from '../../protocol/success-response.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { type HotHandler, HotOutcome } from '../../remoting/request-routes.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { isQueueOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { PopHandle, PopOperations } from './pop-operations.ts'

/** Bounds the work of one request. A response has at most 32 messages. */
const BATCH_OFFSETS_MAX = 100_000

export interface AckRouteParts {
  readonly store: Pick<Store, 'reads' | 'maxQueueOffset' | 'isLight' | 'usedQueueIds'>
  readonly topics: TopicConfigs
  readonly pops: PopOperations
}

type AckHeader = Pick<
  HeaderOf<typeof AckMessageRequestHeader>,
  'consumerGroup' | 'topic' | 'queueId' | 'offset'
> & { readonly liteTopic?: string | undefined }

type Response = RemotingCommand | Promise<RemotingCommand>

export function ackRoutes(parts: AckRouteParts): Capability {
  let scanner: AckScanner | undefined
  const hot: HotHandler = (frame, connection) => {
    if (!parts.pops.isLeading) return HotOutcome.DECLINED
    scanner ??= new AckScanner()
    // Whatever acknowledges nothing, or has to wait, is decoded, and gets its response from `ack`.
    if (!scanner.scan(frame)) return HotOutcome.DECLINED
    const handle = handleOf(scanner, scanner.popTimeMs)
    if (parts.pops.needsReplicas(handle) || !parts.pops.ack(handle)) return HotOutcome.DECLINED
    const { buffer, at } = connection.reserve(SUCCESS_BYTES_MAX)
    connection.commit(writeSuccess(buffer, at, frame.serializeType, scanner.opaque) - at)
    return HotOutcome.HANDLED
  }
  return {
    hotRoutes: [[RequestCode.ACK_MESSAGE, hot]],
    routes: [
      [RequestCode.ACK_MESSAGE, (request) => ack(parts, request)],
      [RequestCode.BATCH_ACK_MESSAGE, (request) => ackBatch(parts, request)],
      [RequestCode.CHANGE_MESSAGE_INVISIBLETIME, (request) => changeInvisibleTime(parts, request)],
    ],
  }
}

/** As in RocketMQ, an acknowledgement that comes twice or too late succeeds. */
function ack(parts: AckRouteParts, request: RemotingCommand): Response {
  const header = decodeHeader(AckMessageRequestHeader, request.extFields)
  const { popTimeMs } = decodeExtraInfo(header.extraInfo)
  const handle = handleOf(header, popTimeMs)
  const isOrderly = parts.pops.needsReplicas(handle)
  if (!parts.pops.ack(handle)) checkPosition(parts, header)
  return replicated(parts.pops, isOrderly, createResponse(request, ResponseCode.SUCCESS))
}

function ackBatch({ pops }: AckRouteParts, request: RemotingCommand): Response {
  const acks = request.body.length === 0 ? [] : decodeBody(BatchAckRequestBody, request.body).acks
  if (acks.length === 0) throw new BrokerError(ResponseCode.NO_MESSAGE, 'the batch is empty')
  const handles: PopHandle[] = []
  for (const { c: group, t: topic, r, q: queueId, pt: popTimeMs, so, b } of acks) {
    const retryKind = parseRetryKind('r', r)
    for (const queueOffset of decodeAckBits(so, b)) {
      handles.push({ group, topic, retryKind, queueId, queueOffset, popTimeMs })
      if (handles.length <= BATCH_OFFSETS_MAX) continue
      const remark = `a batch acknowledges at most ${BATCH_OFFSETS_MAX} messages`
      throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
    }
  }
  const isOrderly = handles.some((handle) => pops.needsReplicas(handle))
  for (const handle of handles) pops.ack(handle)
  return replicated(pops, isOrderly, createResponse(request, ResponseCode.SUCCESS))
}

/** The response keeps the pop time, so the receipts from before and after it are both valid. */
function changeInvisibleTime(parts: AckRouteParts, request: RemotingCommand): Response {
  const header = decodeHeader(ChangeInvisibleTimeRequestHeader, request.extFields)
  const { popTimeMs, reviveQueueId } = decodeExtraInfo(header.extraInfo)
  const change = { invisibleMs: header.invisibleTime, isSuspended: header.suspend }
  const handle = handleOf(header, popTimeMs)
  const isOrderly = parts.pops.needsReplicas(handle)
  const dueMs = parts.pops.changeInvisibleTime(handle, change)
  if (dueMs === undefined) {
    checkPosition(parts, header)
    const remark = 'the message is not in flight: it was acknowledged, or is delivered again'
    throw new BrokerError(ResponseCode.NO_MESSAGE, remark)
  }
  const extFields = encodeHeaderFields(ChangeInvisibleTimeResponseHeader, {
    popTime: popTimeMs,
    invisibleTime: dueMs - popTimeMs,
    reviveQid: reviveQueueId,
  })
  const response = createResponse(request, ResponseCode.SUCCESS, { extFields })
  return replicated(parts.pops, isOrderly, response)
}

function replicated(pops: PopOperations, isOrderly: boolean, response: RemotingCommand): Response {
  return pops.whenReplicated(isOrderly)?.then(() => response) ?? response
}

function handleOf(header: AckHeader, popTimeMs: number): PopHandle {
  const { consumerGroup: group, liteTopic, queueId, offset: queueOffset } = header
  const storedTopic = liteTopic ? lightNameOf(header.topic, liteTopic) : header.topic
  const popped = poppedTopicOf(storedTopic, group)
  const retryKind = popped === undefined ? RetryKind.NONE : retryKindOf(storedTopic)
  return { group, topic: popped ?? storedTopic, retryKind, queueId, queueOffset, popTimeMs }
}

/** @throws {BrokerError} TOPIC_NOT_EXIST, MESSAGE_ILLEGAL or NO_MESSAGE, as RocketMQ */
function checkPosition({ store, topics }: AckRouteParts, header: AckHeader): void {
  const { topic, queueId, offset } = header
  // The name may have expired since.
  if (header.liteTopic || store.isLight(topic)) return
  if (!isQueueOf(store, topics.existing(topic), queueId)) {
    const remark = `topic ${topic} has no queue ${queueId}`
    throw new BrokerError(ResponseCode.MESSAGE_ILLEGAL, remark)
  }
  const first = store.reads.recentMinOffsetSync(topic, queueId)
  const end = store.maxQueueOffset(topic, queueId)
  if (offset >= first && offset <= end) return
  const range = `${first} to ${end}`
  const remark = `offset ${offset} is outside queue ${queueId} of ${topic}, which has ${range}`
  throw new BrokerError(ResponseCode.NO_MESSAGE, remark)
}
