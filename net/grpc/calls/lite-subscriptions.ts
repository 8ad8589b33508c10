/**
 * SyncLiteSubscription. Clients send it to one address, and any broker of the parent topic may have
 * a name. So each of them gets the call. An add in an exclusive group first goes round without its
 * names, which changes nothing: it gets its version, and learns whether its home responds.
 */

import { javaHash } from '../../../engine/format/java-hash.ts'
import { homeOf } from '../../protocol/group-homes.ts'
import { needsHome, versionOf } from '../../protocol/lite-rules.ts'
import { LITE_ACTIONS, type OffsetOption } from '../../protocol/lite-topic.ts'
import { traitsOf } from '../clients/client-traits.ts'
import type { Clients, Origin } from '../clients/clients.ts'
import type { OfGroup } from '../delivery/requests.ts'
import { noteOf } from '../forwarding/link.ts'
import { notForwarded } from '../forwarding/links.ts'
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
  if (noteOf(context.call) !== undefined) {
    return { status: await subscribeHere(parts, context, request) }
  }
  request.version = null
  const others = new OtherBrokers(parts, context, request)
  const obstacle =
    actionOf(request) === 'PARTIAL_ADD' && (await giveVersion(parts, context, request, others))
  if (obstacle) return { status: obstacle }
  const own = await subscribeHere(parts, context, request)
  if (isRejection(own)) return { status: own }
  const statuses = await others.ask(request)
  const failure = await others.failure(request.version !== null)
  if (failure !== undefined) return { status: failure }
  if (![own, ...statuses].some(({ code }) => code === Code.OK)) return { status: own }
  if (actionOf(request).startsWith('PARTIAL')) others.followUp()
  return { status: OK }
}

/** Gives an add its version, if its group is exclusive. @returns why it cannot succeed */
async function giveVersion(
  parts: ServiceParts,
  context: CallContext,
  request: SyncRequest,
  others: OtherBrokers,
): Promise<Status | undefined> {
  const { action, group, topic } = request
  const empty = { action, group, topic, liteTopicSet: [], offsetOption: null, version: null }
  const own = await subscribeHere(parts, context, empty)
  if (isRejection(own)) return own
  const isShared = own === OK
  if (isShared) return undefined
  const statuses = [own, ...(await others.ask(empty))]
  request.version = versionOf(statuses.map(({ message }) => Number(message))) ?? null
  return others.failure(request.version !== null)
}

/** The other brokers of one call's topic, and what has become of the call at each. */
class OtherBrokers {
  readonly #parts: ServiceParts
  readonly #context: CallContext
  readonly #request: SyncRequest
  /** Undefined until the route is known. Brokers that have missed the call leave it. */
  #reached: Set<string> | undefined
  #homes: readonly (string | undefined)[] = []
  readonly #missed = new Set<string>()
  /** Those of the missed that may run, with the reason. */
  readonly #silences = new Map<string, Status>()
  #rejection: Status | undefined

  constructor(parts: ServiceParts, context: CallContext, request: SyncRequest) {
    this.#parts = parts
    this.#context = context
    this.#request = request
  }

  /** @returns the responses of those that have missed nothing so far */
  async ask(request: SyncRequest): Promise<Status[]> {
    this.#reached ??= await this.#find()
    const statuses: Status[] = []
    const asked = [...this.#reached].map(async (name) => {
      const status = await this.#askOne(name, request)
      if (status !== undefined && status.code !== Code.HA_NOT_AVAILABLE) {
        if (isRejection(status)) this.#rejection ??= status
        return void statuses.push(status)
      }
      this.#reached!.delete(name)
      this.#missed.add(name)
      if (status !== undefined) this.#silences.set(name, status)
    })
    await Promise.all(asked)
    return statuses
  }

  /** Why the call cannot succeed, by the responses so far. */
  async failure(isExclusive: boolean): Promise<Status | undefined> {
    if (this.#rejection !== undefined) return this.#rejection
    const { cluster } = this.#parts.broker
    const isEnding = needsHome(actionOf(this.#request), isExclusive)
    for (const [name, status] of this.#silences) {
      // A start that is applied later could skip messages.
      if (this.#request.offsetOption !== null) return status
      // The next master of a group begins without subscriptions.
      if (isEnding && this.#homes.includes(name) && (await cluster.masterOf(name))) return status
    }
    return undefined
  }

  /** Lets the brokers that have missed the change have it later. */
  followUp(): void {
    const late = { ...this.#request, offsetOption: null }
    for (const name of this.#missed) this.#parts.missedChanges.add(name, this.#context.call, late)
  }

  async #find(): Promise<Set<string>> {
    const { broker } = this.#parts
    const { cluster } = broker
    const { group, liteTopicSet, topic } = this.#request
    const names = { topic: nameOf(topic), plainTopic: topic?.name ?? '', group: nameOf(group) }
    const {
      absentNames = [],
      brokers,
      homes = [],
    } = await broker.route(this.#context.caller, names)
    if (!this.#isRepetition) {
      this.#homes = liteTopicSet.map((name) => homeOf(homes, javaHash(name))?.broker.name)
    }
    const reached = new Set(brokers.map(({ name }) => name)).difference(new Set(absentNames))
    if (cluster.isLeading()) reached.delete(cluster.ownName)
    for (const name of absentNames) this.#missed.add(name)
    return reached
  }

  get #isRepetition(): boolean {
    return !actionOf(this.#request).startsWith('PARTIAL')
  }

  /** @returns undefined from a broker that serves no gRPC */
  async #askOne(name: string, request: SyncRequest): Promise<Status | undefined> {
    const { links, missedChanges } = this.#parts
    const mayFollow =
      !this.#isRepetition && this.#request.offsetOption === null && !this.#homes.includes(name)
    if (!mayFollow) await missedChanges.catchUp(name)
    if (missedChanges.has(name)) return notForwarded(name, 'it has missed earlier changes').status
    return (await links.ask(name, this.#context.call, request, { timeoutMs: TIMEOUT_MS }))?.status
  }
}

function isRejection({ code }: Status): boolean {
  return code !== Code.OK && !ABSTENTIONS.includes(code)
}

function actionOf({ action }: SyncRequest): string {
  return LITE_ACTIONS[action] ?? String(action)
}

/** The response has no field for the offer of a version, so that is the message of its status. */
async function subscribeHere(
  { broker, clients }: ServiceParts,
  { address, call, caller, clientId }: CallContext,
  request: SyncRequest,
): Promise<Status> {
  const change = {
    action: actionOf(request),
    clientId,
    group: nameOf(request.group),
    topic: nameOf(request.topic),
    liteTopicSet: request.liteTopicSet,
    offsetOption: offsetOptionOf(request),
    version: request.version ?? undefined,
  }
  const notifier = notifierOf(clients, { address, caller, clientId })
  const arrival = noteOf(call) === LATE ? 'late' : 'repeatedly'
  try {
    const version = await broker.subscribeLite(caller, change, notifier, arrival)
    return version === undefined ? OK : { code: Code.OK, message: String(version) }
  } catch (error) {
    return broker.statusOf(error)
  }
}

function isSplit({ call }: CallContext, request: SyncRequest): boolean {
  const { liteTopicSet } = request
  if (actionOf(request) !== 'PARTIAL_ADD' || liteTopicSet.length < 2) return false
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
