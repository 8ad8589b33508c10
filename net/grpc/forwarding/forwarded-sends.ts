/**
 * A send names no broker. One with a message group goes to the broker of that group. The others
 * stay where they arrive, unless that broker cannot store them, or the client's route has this
 * endpoint for several brokers: then those take turns, as the client has meant them to.
 */
import { javaHash } from '../../../engine/format/java-hash.ts'
import { wayOut } from '../../protocol/group-homes.ts'
import type { CallContext, ServiceParts } from '../calls/call-context.ts'
import { scanSendResponse } from '../calls/send-message.ts'
import type { SendSummary } from '../operations.ts'
import { nameOf, type SentMessage } from '../protocol/messages.ts'
import { usedTopic } from '../protocol/namespaces.ts'
import { MESSAGE_COUNT_MAX } from '../protocol/send-limits.ts'
import { type NewMessage, type SendRequest, topicNameOf } from '../protocol/send-request.ts'
import { Code } from '../protocol/status.ts'
import { noteOf } from './link.ts'
import { notForwarded } from './links.ts'

/** From the scanner, or from protobufjs. */
export type AnySend = SendRequest | { readonly messages: readonly SentMessage[] }

/** @returns empty for this broker's name, or a promise after which to ask again */
export function brokerOfSend(
  parts: ServiceParts,
  context: CallContext,
  request: AnySend,
): string | Promise<void> {
  const { call, caller } = context
  const { cluster, placement } = parts.broker
  const among = parts.spread.atEndpoint(call)
  if (among === undefined && 'isScanned' in request) {
    const { messages, topic, topicStart, topicEnd } = request
    if (placement.isLocal(topic, topicStart, topicEnd, messages.some(hasGroup))) return ''
  }
  // The handler rejects it.
  if (request.messages.length === 0 || request.messages.length > MESSAGE_COUNT_MAX) return ''
  const send = summaryOf(parts, context, request)
  const hasGroups = send.groupHashes.length > 0
  if (among === undefined && !('isScanned' in request)) {
    const topic = Buffer.from(send.topic)
    if (placement.isLocal(topic, 0, topic.length, hasGroups)) return ''
  }
  cluster.authorize(caller, call.method.name, [send.topic])
  const isPlaced = !hasGroups && noteOf(call) !== undefined
  return (
    placement.whenKnown(send.topic) ?? (isPlaced ? '' : (placement.brokerOf(send, among) ?? ''))
  )
}

/** Ends a call with the owner's response. One that fails loses its turn until the next route. */
export function forwardSend(
  { links, spread }: ServiceParts,
  context: CallContext,
  owner: string,
  request: AnySend,
  topics: readonly string[],
  bytes: Buffer,
): undefined {
  const { call } = context
  const isHome =
    'isScanned' in request ? request.messages.some(hasGroup) : request.messages.some(groupOf)
  links.exchange(owner, call, bytes, (outcome) => {
    if (typeof outcome === 'string') {
      spread.atEndpoint(call)?.delete(owner)
      const why = isHome ? `${outcome}; ${wayOut(owner)}` : outcome
      call.end([{ status: notForwarded(owner, why).status }])
      return
    }
    const response = outcome.length === 1 ? outcome[0]! : Buffer.concat(outcome)
    const { code, isHalf } = scanSendResponse(response)
    if (isFaultOfBroker(code)) spread.atEndpoint(call)?.delete(owner)
    if (isHalf) for (const topic of topics) spread.noteTransaction(context, owner, topic)
    call.endFramed(outcome)
  })
}

function isFaultOfBroker(code: number): boolean {
  return code >= Code.INTERNAL_SERVER_ERROR || code === Code.FORBIDDEN || code === Code.UNAUTHORIZED
}

function hasGroup({ groupHash }: NewMessage): boolean {
  return groupHash !== undefined
}

function groupOf({ systemProperties: system }: SentMessage): string | undefined {
  return system?.messageGroup || system?.liteTopic || undefined
}

function summaryOf({ broker }: ServiceParts, { call }: CallContext, request: AnySend): SendSummary {
  if ('isScanned' in request) {
    const groupHashes = request.messages.filter(hasGroup).map(({ groupHash }) => groupHash!)
    return { topic: topicNameOf(request), groupHashes }
  }
  const topic = request.messages[0]?.topic
  const groups = request.messages.flatMap((message) => groupOf(message) ?? [])
  return {
    topic: nameOf(topic && usedTopic(broker.namespaces, call.namespace, topic)),
    groupHashes: groups.map((group) => javaHash(group)),
  }
}
