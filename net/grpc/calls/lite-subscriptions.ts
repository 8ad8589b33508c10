/**
 * SyncLiteSubscription. Clients send it to one address, and any broker of the parent topic may have
 * a name. So each of them gets the call.
 */

import { LITE_ACTIONS, nextLiteVersion, type OffsetOption } from '../../protocol/lite-topic.ts'
import { traitsOf } from '../clients/client-traits.ts'
import type { Clients, Origin } from '../clients/clients.ts'
import type { OfGroup } from '../delivery/requests.ts'
import { noteOf } from '../forwarding/link.ts'
import { LATE } from '../forwarding/missed-changes.ts'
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
  /** Set by the broker that forwards it. */
  version: number | null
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
  const isForwarded = noteOf(context.call) !== undefined
  if (!isForwarded) request.version = nextLiteVersion()
  const own = await subscribeHere(parts, context, request)
  if (own === OK && isForwarded) nextLiteVersion(request.version ?? 0)
  if (isRejection(own) || isForwarded) return { status: own }
  const { statuses, missedBy } = await subscribeElsewhere(parts, context, request)
  // A start that is applied later could skip messages.
  const isLost = ({ code }: Status) =>
    code === Code.HA_NOT_AVAILABLE && request.offsetOption !== null
  const failure = statuses.find((one) => isRejection(one) || isLost(one))
  const status = failure ?? statuses.find(({ code }) => code === Code.OK) ?? own
  if (status.code === Code.OK && isPartial(request)) {
    const late = { ...request, offsetOption: null }
    for (const name of missedBy) parts.missedChanges.add(name, context.call, late)
  }
  return { status }
}

function isRejection({ code }: Status): boolean {
  return code !== Code.OK && !ABSTENTIONS.includes(code)
}

function isPartial({ action }: SyncRequest): boolean {
  return LITE_ACTIONS[action]?.startsWith('PARTIAL') === true
}

async function subscribeHere(
  { broker, clients }: ServiceParts,
  { address, call, caller, clientId }: CallContext,
  request: SyncRequest,
): Promise<Status> {
  const change = {
    action: LITE_ACTIONS[request.action] ?? String(request.action),
    clientId,
    group: nameOf(request.group),
    topic: nameOf(request.topic),
    liteTopicSet: request.liteTopicSet,
    offsetOption: offsetOptionOf(request),
    version: request.version ?? undefined,
  }
  const notifier = notifierOf(clients, { address, caller, clientId })
  try {
    await broker.subscribeLite(
      caller,
      change,
      notifier,
      noteOf(call) === LATE ? 'late' : 'repeatedly',
    )
    return OK
  } catch (error) {
    return broker.statusOf(error)
  }
}

/** @returns the responses, and the names of the brokers that have not got the change */
async function subscribeElsewhere(
  { broker, links, missedChanges }: ServiceParts,
  { call, caller }: CallContext,
  request: SyncRequest,
): Promise<{ statuses: Status[]; missedBy: string[] }> {
  const { cluster } = broker
  const { group, topic } = request
  const names = { topic: nameOf(topic), plainTopic: topic?.name ?? '', group: nameOf(group) }
  const { absentNames = [], brokers } = await broker.route(caller, names)
  const others = brokers.filter(
    ({ name }) => !absentNames.includes(name) && (name !== cluster.ownName || !cluster.isLeading()),
  )
  const mayFollow = isPartial(request) && request.offsetOption === null
  const statuses: Status[] = []
  const missedBy = [...absentNames]
  const asked = others.map(async ({ name }) => {
    if (mayFollow && missedChanges.has(name)) return void missedBy.push(name)
    const response = await links.ask(name, call, request, { timeoutMs: TIMEOUT_MS })
    if (response !== undefined) statuses.push(response.status)
    const isMissed = response === undefined || response.status.code === Code.HA_NOT_AVAILABLE
    if (isMissed) missedBy.push(name)
  })
  await Promise.all(asked)
  return { statuses, missedBy }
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
