/** ReceiveMessage, and the calls that end or prolong its deliveries. */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { LONG_POLLING_MS, RECEIVE_COUNT_MAX } from '../clients/client-settings.ts'
import { groupsLiteTopics } from '../clients/client-traits.ts'
import { keyOf } from '../clients/clients.ts'
import { RENEWED_MS } from '../clients/renewals.ts'
import { type Content, needsUnpacking } from '../delivery/content.ts'
import {
  ACK_COUNT_MAX,
  type AckEntry,
  type AckRequest,
  type ChangeRequest,
  type OfGroup,
  type ReceiveMessageRequest,
} from '../delivery/requests.ts'
import { ackResponse, changeResponse, receiveResponses } from '../delivery/responses.ts'
import { noteOf } from '../forwarding/link.ts'
import type { Receipts, Received, ReceiveRequest } from '../operations.ts'
import { filterOf, msOf, nameOf, type Time } from '../protocol/messages.ts'
import { namedAs } from '../protocol/namespaces.ts'
import { Code, type Status, StatusError } from '../protocol/status.ts'
import type { Call } from '../transport/call.ts'
import { Wait } from '../wait.ts'
import type { CallContext, ServiceParts } from './call-context.ts'
import { SentResponse } from './sent-response.ts'

/** The limits of RocketMQ's proxy. */
const RECEIVE_INVISIBLE_MS_MIN = 10_000
const INVISIBLE_MS_MAX = 12 * 3_600_000
const WAIT_MS_MAX = 60_000
/** The wait ends this much before the deadline, so that the response arrives in time. */
const DEADLINE_MARGIN_MS = 500
const NO_MESSAGE = { code: Code.MESSAGE_NOT_FOUND, message: 'no new message' }
export const UNREAD = {
  code: Code.TOO_MANY_REQUESTS,
  message: 'the requests and unread responses of this connection take too much memory',
}
const UNACKNOWLEDGED = {
  code: Code.TOO_MANY_REQUESTS,
  message: 'unacknowledged messages take the heap that this client may use (--max-old-space-size)',
}
/** The objects and texts of a delivery or an acknowledgement, without its bytes. */
const WAITING_ENTRY_BYTES = 256
/** The result of a method that has written its responses itself. */
const WRITTEN: readonly object[] = []

const LITE_GROUPS = 'lite groups'

type Delivered = Received['deliveries'][number]

/** @returns the responses of the stream */
export async function receiveMessage(
  parts: ServiceParts,
  context: CallContext,
  given: ReceiveMessageRequest,
): Promise<readonly object[]> {
  const { clients, unpacker } = parts
  const { call } = context
  const request = receiveRequestOf(given, context)
  clients.find(context)?.unconfirmed.noteReceive(request.topic, request.attemptId)
  const lack = lackOf(parts, context, given)
  if (lack !== undefined) return [{ status: lack }]
  const received = await receive(parts, context, request)
  const { deliveries } = received
  if (deliveries.length === 0) return [{ status: NO_MESSAGE }]
  const response = new SentResponse(parts, context, request, received)
  const lateLack = lackOf(parts, context, given)
  if (lateLack !== undefined) {
    response.giveBackAll()
    return [{ status: lateLack }]
  }
  let contents: readonly Content[] | undefined
  try {
    const replicated = parts.broker.whenReplicated(request.group)
    const isPacked = deliveries.some(({ record }) => needsUnpacking(record))
    if (replicated !== undefined || isPacked) {
      const bytes = deliveries.reduce((sum, { record }) => sum + record.length, 0)
      call.hold(bytes)
      call.holdHeap(deliveries.length * WAITING_ENTRY_BYTES)
      await replicated
      if (isPacked) contents = await unpacker.unpack(deliveries, call)
      call.hold(-bytes)
    }
  } catch (error) {
    response.withdraw()
    throw error
  }
  if (!call.isOpen) {
    response.withdraw()
    return WRITTEN
  }
  response.follow(context, largestOf(deliveries, contents), given.autoRenew)
  let named = namedAs(given.messageQueue?.topic, deliveries)
  if (received.isLite && needsLiteGroups(call)) {
    named = named.map((one) => ({ ...one, hasLiteGroup: true }))
  }
  call.writeFramed(receiveResponses(named, contents, systemClock()))
  return WRITTEN
}

/** The note for a receive that is forwarded, which then has no language. */
export function receiveNoteOf(call: Call): string {
  return needsLiteGroups(call) ? LITE_GROUPS : ''
}

function needsLiteGroups(call: Call): boolean {
  const note = noteOf(call)
  if (note !== undefined) return note === LITE_GROUPS
  return groupsLiteTopics(call.language)
}

/** Why a consumer may get no messages now. A receive asks before it waits for them, and after. */
function lackOf(
  { clients }: ServiceParts,
  context: CallContext,
  { autoRenew }: ReceiveMessageRequest,
): Status | undefined {
  if (!context.call.connection.account.mayRead) return UNREAD
  return autoRenew && !clients.hasRoomFor(context) ? UNACKNOWLEDGED : undefined
}

function largestOf(deliveries: readonly Delivered[], contents?: readonly Content[]): Delivered {
  const sizes = deliveries.map(({ record }, at) => (contents?.[at]?.body ?? record).length)
  return deliveries[sizes.indexOf(Math.max(...sizes))]!
}

export function ackMessage(
  parts: ServiceParts,
  context: CallContext,
  request: AckRequest,
): Promise<undefined> | undefined {
  if (request.entries.length > ACK_COUNT_MAX) {
    throw new StatusError(Code.BAD_REQUEST, `a request has at most ${ACK_COUNT_MAX} entries`)
  }
  const statuses = acknowledge(parts, context, request)
  const replicated = parts.broker.whenReplicated(nameOf(request.group))
  const respond = () => endWith(context, ackResponse(request.entries, statuses))
  if (replicated === undefined) return respond()
  context.call.holdHeap(request.entries.reduce((sum, entry) => sum + heapBytesOf(entry), 0))
  return replicated.then(respond)
}

/** Its response has to wait for `whenReplicated`. */
export function acknowledge(
  parts: ServiceParts,
  context: CallContext,
  request: AckRequest,
): readonly Status[] {
  const handles = request.entries.map(({ receiptHandle }) => receiptHandle)
  const receipts = receiptsOf(request, handles)
  const statuses = parts.broker.ack(context.caller, receipts)
  parts.clients.find(context)?.renewals.remove(receipts)
  return statuses
}

export function heapBytesOf({ messageId, receiptHandle }: AckEntry): number {
  return WAITING_ENTRY_BYTES + 2 * (messageId.length + receiptHandle.length)
}

/** Also a push consumer's rejection of a message, with its back-off. The handle stays the same. */
export function changeInvisibleDuration(
  parts: ServiceParts,
  context: CallContext,
  request: ChangeRequest,
): Promise<undefined> | undefined {
  const { invisibleDuration, receiptHandle, suspend } = request
  const invisibleMs = invisibleMsOf(invisibleDuration, 0)
  const receipts = receiptsOf(request, [receiptHandle])
  // First, or a renewal could follow and replace the new time.
  parts.clients.find(context)?.renewals.remove(receipts)
  const change = { ...receipts, invisibleMs, isSuspended: suspend === true }
  const [status] = parts.broker.changeInvisibleTime(context.caller, change)
  const respond = () => endWith(context, changeResponse(status!, receiptHandle))
  return parts.broker.whenReplicated(receipts.group)?.then(respond) ?? respond()
}

function endWith({ call }: CallContext, response: readonly Buffer[]): undefined {
  call.endFramed(response)
}

/** The client for C++ sends only the id of the message, which may be at any broker. */
export async function forwardToDeadLetterQueue(
  parts: ServiceParts,
  context: CallContext,
  request: OfGroup & { readonly receiptHandle: string; readonly messageId: string },
): Promise<object> {
  const { messageId } = request
  const message = { ...receiptsOf(request, []), clientId: context.clientId, messageId }
  const handle = request.receiptHandle || (await parts.broker.findReceipt(context.caller, message))
  if (handle === '') {
    const others = await parts.spread.askAll(context, request)
    const decisive =
      others.find(({ code }) => code === Code.OK) ??
      others.find(({ code }) => code !== Code.INVALID_RECEIPT_HANDLE)
    if (decisive !== undefined) return { status: decisive }
  }
  const receipts = receiptsOf(request, [handle])
  const [status] = await parts.broker.deadLetter(context.caller, receipts)
  parts.clients.find(context)?.renewals.remove(receipts)
  await parts.broker.whenReplicated(receipts.group)
  return { status }
}

/** Waits until there are messages, the time is over, or the client abandons the call or leaves. */
async function receive(
  { broker, clients, waits }: ServiceParts,
  context: CallContext,
  request: ReceiveRequest,
): Promise<Received> {
  const wait = new Wait()
  const ofClient = clients.find(context)?.waits.add(wait)
  waits.set(wait, context.call)
  context.call.onClose(() => wait.cancel())
  try {
    return await broker.receive(context.caller, request, wait)
  } finally {
    ofClient?.delete(wait)
    waits.delete(wait)
  }
}

/** As in RocketMQ, the queue only selects the broker: messages come from all its queues. */
function receiveRequestOf(given: ReceiveMessageRequest, context: CallContext): ReceiveRequest {
  const timeoutMs = context.call.timeoutMs
  const { attemptId, autoRenew, batchSize, invisibleDuration, longPollingTimeout } = given
  if (batchSize < 1) throw new StatusError(Code.BAD_REQUEST, 'the batch size is at least 1')
  const askedMs = longPollingTimeout === null ? LONG_POLLING_MS : msOf(longPollingTimeout)
  return {
    clientId: context.clientId,
    isCongested: () => context.call.connection.account.isPortCongested,
    group: nameOf(given.group),
    topic: nameOf(given.messageQueue?.topic),
    filter: filterOf(given.filterExpression),
    messageCountMax: Math.min(batchSize, RECEIVE_COUNT_MAX),
    invisibleMs: autoRenew
      ? RENEWED_MS
      : invisibleMsOf(invisibleDuration, RECEIVE_INVISIBLE_MS_MIN),
    waitMs: Math.floor(Math.max(0, Math.min(askedMs, WAIT_MS_MAX, timeoutMs - DEADLINE_MARGIN_MS))),
    attemptId: attemptId === null || attemptId === '' ? undefined : attemptId,
    prefetcher: autoRenew ? keyOf(context) : undefined,
  }
}

function invisibleMsOf(duration: Time | null, minMs: number): number {
  const ms = duration === null ? 0 : msOf(duration)
  if (ms >= minMs && ms <= INVISIBLE_MS_MAX) return ms
  const message = `the invisible time is ${ms} ms, but must be ${minMs} to ${INVISIBLE_MS_MAX} ms`
  throw new StatusError(Code.ILLEGAL_INVISIBLE_TIME, message)
}

function receiptsOf({ group, topic }: OfGroup, receiptHandles: readonly string[]): Receipts {
  return { group: nameOf(group), topic: nameOf(topic), receiptHandles }
}
