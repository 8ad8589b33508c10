/**
 * The step before each handler: a call that names another broker goes to that broker's master. A
 * slave does the same with the calls for its own name. Both brokers check the caller's permissions.
 * No call is forwarded twice, so stale addresses cannot make a loop.
 *
 * A name that the cluster does not know may be an earlier one of this broker, which then serves the
 * call: clients would repeat an acknowledgement without end.
 */
import { decodeRecallHandle } from '../../protocol/recall-message.ts'
import type { CallContext, ServiceParts } from '../calls/call-context.ts'
import { acknowledge, heapBytesOf, receiveNoteOf, UNREAD } from '../calls/receives.ts'
import {
  ACK_COUNT_MAX,
  type AckEntry,
  type AckRequest,
  type ReceiveMessageRequest,
} from '../delivery/requests.ts'
import { ackResponse } from '../delivery/responses.ts'
import { brokerOfReceipt, parseTransactionId } from '../protocol/broker-names.ts'
import { nameOf, type Resource } from '../protocol/messages.ts'
import { resolved, resolveNames } from '../protocol/namespaces.ts'
import { type SendRequest, topicNameOf } from '../protocol/send-request.ts'
import { Code, type Status, StatusError } from '../protocol/status.ts'
import { Wait } from '../wait.ts'
import { type AnySend, brokerOfSend, forwardSend } from './forwarded-sends.ts'
import { noteOf } from './link.ts'
import { NO_GRPC, notForwarded } from './links.ts'

/** The owner of acknowledgements for more than one broker. No name has a blank. */
const SEVERAL = 'several brokers'
/** Bounds the calls that one request causes. */
const OWNERS_MAX = 256

/** The fields that this step reads. Each method has some of them. */
interface Request extends AckRequest, Pick<ReceiveMessageRequest, 'messageQueue'> {
  readonly receiptHandle: string
  readonly recallHandle: string
  readonly transactionId: string
  readonly messages?: readonly { readonly topic: Resource | null }[]
}

/**
 * The broker to which a request has to go; undefined when this one serves it. After a promise, ask
 * again.
 */
export function ownerOf(
  parts: ServiceParts,
  context: CallContext,
  request: object,
): string | Promise<void> | undefined {
  const { cluster } = parts.broker
  const { ownName } = cluster
  const method = context.call.method.name
  const name =
    method === 'SendMessage'
      ? brokerOfSend(parts, context, request as AnySend)
      : nameIn(method, request as Request, ownName)
  if (name !== '' && name !== ownName) return name
  return cluster.isLeading() ? undefined : ownName
}

/** @returns empty for the master of any name; undefined when a slave can serve it too */
function nameIn(method: string, request: Request, ownName: string): string | undefined {
  switch (method) {
    case 'AckMessage':
      return ownerOfAll(request.entries, ownName)
    case 'ReceiveMessage':
      return request.messageQueue?.broker?.name ?? ''
    case 'ChangeInvisibleDuration':
    case 'ForwardMessageToDeadLetterQueue':
      if (request.receiptHandle === '') return undefined
      return brokerOfReceipt(request.receiptHandle, ownName)
    case 'EndTransaction':
      return parseTransactionId(request.transactionId).brokerName
    case 'RecallMessage':
      return decodeRecallHandle(request.recallHandle)?.brokerName ?? ''
    default:
      return undefined
  }
}

function ownerOfAll(entries: readonly AckEntry[], ownName: string): string | undefined {
  // The handler rejects it.
  if (entries.length > ACK_COUNT_MAX) return undefined
  let owner: string | undefined
  for (const { receiptHandle } of entries) {
    const name = brokerOfReceipt(receiptHandle, ownName) || ownName
    if (owner !== undefined && name !== owner) return SEVERAL
    owner = name
  }
  return owner
}

/**
 * Ends a call with the responses of its owner.
 * @param bytes are copied before it returns
 * @param onFailure has to end a call that names its owner, and has got no response
 */
export function forward(
  parts: ServiceParts,
  context: CallContext,
  owner: string,
  request: object,
  bytes: Buffer,
  onFailure: (why: string) => void,
): Promise<undefined> | undefined {
  const { call } = context
  if (noteOf(call) !== undefined) throw notForwarded(owner, 'its master has moved')
  const topics = authorize(parts, context, request as Request)
  if (owner === SEVERAL) return forwardAcks(parts, context, request as Request)
  if (call.method.name === 'SendMessage') {
    return forwardSend(parts, context, owner, request as AnySend, topics, bytes)
  }
  const wait = call.method.name === 'ReceiveMessage' ? new Wait() : undefined
  if (wait !== undefined) {
    if (!call.connection.account.mayRead) throw new StatusError(UNREAD.code, UNREAD.message)
    parts.spread.noteBroker(context, owner)
    parts.waits.set(wait, call)
  }
  const onOutcome = (outcome: Buffer[] | string) => {
    if (wait !== undefined) parts.waits.delete(wait)
    if (typeof outcome === 'string') onFailure(outcome)
    else call.endFramed(outcome)
  }
  const options = wait && { note: receiveNoteOf(call) }
  const forwarded = parts.links.exchange(owner, call, bytes, onOutcome, options)
  if (wait !== undefined) wait.pending = forwarded
  return undefined
}

/**
 * The owner's check is not enough: it may not know the client's address, or be open to all.
 * @returns the full names of the request's topics
 */
function authorize(
  { broker }: ServiceParts,
  { call, caller }: CallContext,
  given: Request,
): string[] {
  const fullNameOf = (resource: Resource | null | undefined) =>
    nameOf(resource && resolved(broker.namespaces, call.namespace, resource))
  let topics: string[]
  if ('isScanned' in given) topics = [topicNameOf(given as unknown as SendRequest)]
  else if (given.messages === undefined) topics = [fullNameOf((given.messageQueue ?? given).topic)]
  else topics = [...new Set(given.messages.map(({ topic }) => fullNameOf(topic)))]
  const group = given.group === undefined ? undefined : fullNameOf(given.group)
  broker.cluster.authorize(caller, call.method.name, topics, group)
  return topics
}

/** Each broker gets its own entries. */
async function forwardAcks(
  parts: ServiceParts,
  context: CallContext,
  { entries, group, topic }: AckRequest,
): Promise<undefined> {
  const { call } = context
  const { ownName } = parts.broker.cluster
  const shares = new Map<string, number[]>()
  for (const [at, { receiptHandle }] of entries.entries()) {
    const owner = brokerOfReceipt(receiptHandle, ownName) || ownName
    shares.getOrInsert(owner, []).push(at)
  }
  if (shares.size > OWNERS_MAX) {
    throw new StatusError(Code.BAD_REQUEST, `a request names at most ${OWNERS_MAX} brokers`)
  }
  call.holdHeap(entries.reduce((sum, one) => sum + heapBytesOf(one), 0))
  const statuses = new Array<Status>(entries.length)
  const settled = [...shares].map(async ([owner, share]) => {
    const request = { group, topic, entries: share.map((at) => entries[at]!) }
    const results = await acknowledgeAt(parts, context, owner, request)
    for (const [index, at] of share.entries()) statuses[at] = results[index]!
  })
  await Promise.all(settled)
  call.endFramed(ackResponse(entries, statuses))
}

async function acknowledgeAt(
  parts: ServiceParts,
  context: CallContext,
  owner: string,
  request: AckRequest,
): Promise<readonly Status[]> {
  const { broker, links } = parts
  const { call } = context
  const { cluster } = broker
  if (owner === cluster.ownName ? cluster.isLeading() : await cluster.isUnknown(owner)) {
    resolveNames(broker.namespaces, call.namespace, request)
    const statuses = acknowledge(parts, context, request)
    await broker.whenReplicated(nameOf(request.group))
    return statuses
  }
  const response = await links.ask<{ entries: { status: Status }[] }>(owner, call, request)
  const overall = response ?? notForwarded(owner, NO_GRPC)
  return request.entries.map((_, at) => (response?.entries?.[at] ?? overall).status)
}
