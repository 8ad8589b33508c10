/**
 * SyncLiteSubscription. Clients send it to one address, and any broker of the parent topic may have
 * a name. So each of them gets the call.
 */

import { LITE_ACTIONS, type OffsetOption } from '../../protocol/lite-topic.ts'
import { traitsOf } from '../clients/client-traits.ts'
import type { Clients, Origin } from '../clients/clients.ts'
import type { OfGroup } from '../delivery/requests.ts'
import { noteOf } from '../forwarding/link.ts'
import { TIMEOUT_MS } from '../forwarding/spread-clients.ts'
import { nameOf } from '../protocol/messages.ts'
import { Code, OK, type Status } from '../protocol/status.ts'
import type { CallContext, ServiceParts } from './call-context.ts'

/** By the fields of the `oneof`. */
const OFFSET_TYPES = { policy: 'POLICY', offset: 'OFFSET', tailN: 'TAIL_N', timestamp: 'TIMESTAMP' }
type OffsetField = keyof typeof OFFSET_TYPES

interface SyncRequest extends OfGroup {
  readonly action: number
  liteTopicSet: string[]
  readonly offsetOption: (Record<OffsetField, number> & { offsetType?: OffsetField }) | null
}

/** With these, a broker has no part in the subscription, and the others decide. */
const ABSTENTIONS: readonly Code[] = [Code.TOPIC_NOT_FOUND, Code.HA_NOT_AVAILABLE]

export async function syncLiteSubscription(
  parts: ServiceParts,
  context: CallContext,
  request: SyncRequest,
): Promise<object> {
  if (isSplit(context, request)) request.liteTopicSet = [request.liteTopicSet.join('')]
  const own = await subscribeHere(parts, context, request)
  const isRejection = ({ code }: Status) => code !== Code.OK && !ABSTENTIONS.includes(code)
  if (isRejection(own) || noteOf(context.call) !== undefined) return { status: own }
  const others = await subscribeElsewhere(parts, context, request)
  // An unreachable broker gets the names when the client repeats them, but not their start.
  const isLost = ({ code }: Status) =>
    code === Code.HA_NOT_AVAILABLE && request.offsetOption !== null
  const status = others.find((one) => isRejection(one) || isLost(one))
  return { status: status ?? others.find(({ code }) => code === Code.OK) ?? own }
}

async function subscribeHere(
  { broker, clients }: ServiceParts,
  { address, caller, clientId }: CallContext,
  request: SyncRequest,
): Promise<Status> {
  const change = {
    action: LITE_ACTIONS[request.action] ?? String(request.action),
    clientId,
    group: nameOf(request.group),
    topic: nameOf(request.topic),
    liteTopicSet: request.liteTopicSet,
    offsetOption: offsetOptionOf(request),
  }
  try {
    await broker.subscribeLite(caller, change, notifierOf(clients, { address, caller, clientId }))
    return OK
  } catch (error) {
    return broker.statusOf(error)
  }
}

async function subscribeElsewhere(
  { broker, links }: ServiceParts,
  { call, caller }: CallContext,
  request: SyncRequest,
): Promise<Status[]> {
  const { cluster } = broker
  const { group, topic } = request
  const names = { topic: nameOf(topic), plainTopic: topic?.name ?? '', group: nameOf(group) }
  const { brokers } = await broker.route(caller, names)
  const asked = brokers
    .filter(({ isAbsent, name }) => !isAbsent && (name !== cluster.ownName || !cluster.isLeading()))
    .map(({ name }) => links.ask(name, call, request, { timeoutMs: TIMEOUT_MS }))
  return (await Promise.all(asked)).flatMap((response) => response?.status ?? [])
}

function isSplit({ call }: CallContext, { action, liteTopicSet }: SyncRequest): boolean {
  if (LITE_ACTIONS[action] !== 'PARTIAL_ADD' || liteTopicSet.length < 2) return false
  const { splitsLiteTopic } = traitsOf(call.language, call.clientVersion)
  return splitsLiteTopic && liteTopicSet.every(({ length }) => length === 1)
}

/** It outlasts the call, and keeps nothing of it. */
function notifierOf(clients: Clients, origin: Origin): (liteTopic: string) => void {
  return (liteTopic) =>
    clients.find(origin)?.streamOn(origin.address)?.notifyUnsubscribed(liteTopic)
}

function offsetOptionOf({ offsetOption }: SyncRequest): OffsetOption | undefined {
  const field = offsetOption?.offsetType
  return field && { type: OFFSET_TYPES[field], value: offsetOption[field] }
}
