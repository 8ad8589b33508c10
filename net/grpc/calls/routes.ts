/** QueryRoute and QueryAssignment. */
import { traitsOf } from '../clients/client-traits.ts'
import type { BrokerQueues, Route, RouteRequest } from '../operations.ts'
import {
  type Endpoints,
  MessageType,
  type MessageTypeName,
  nameOf,
  type Resource,
} from '../protocol/messages.ts'
import { Code, StatusError } from '../protocol/status.ts'
import type { Asker } from './broker-endpoints.ts'
import type { CallContext, ServiceParts } from './call-context.ts'
import { type QueueList, type Section, writeQueueLists } from './queue-lists.ts'

const Permission = { NONE: 1, READ: 2, WRITE: 3, READ_WRITE: 4 } as const
const ALL_QUEUES = -1
/** Every client knows these. */
const FIRST_TYPES: readonly MessageTypeName[] = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION']
/** Of the texts in a request that the response repeats for every queue. */
const TEXT_CHARS_MAX = 300

interface RouteQuery {
  readonly topic: Resource | null
  readonly endpoints: Endpoints | null
}

/** The queues of one broker in a route. */
interface Entry {
  readonly queues: BrokerQueues
  /** The broker whose addresses they get. */
  readonly reached: BrokerQueues
  readonly types: readonly MessageTypeName[]
}

export async function queryRoute(
  { broker, brokerEndpoints, clients, spread }: ServiceParts,
  context: CallContext,
  query: RouteQuery,
): Promise<object> {
  checkTexts(query)
  const request = requestOf(query, undefined)
  const route = await broker.route(context.caller, request)
  const asker = askerOf(query, context)
  const endpointsOf = await brokerEndpoints.of(route, asker)
  if (!context.call.isOpen) return []
  const listOf = ({ queues, reached, types }: Entry): QueueList => {
    const count = Math.max(1, queues.readQueueCount, queues.writeQueueCount)
    const endpoints = endpointsOf(reached)
    const takesTurns = endpoints === asker.given && !route.isDeniedIfForwarded
    if (takesTurns) spread.noteAtEndpoint(context, reached.name)
    const first = {
      topic: query.topic,
      broker: { name: queues.name, endpoints },
      acceptMessageTypes: typesFor(asker, types).map((name) => MessageType[name]),
    }
    return { count, first, permissionAt: (id) => permissionOf(queues, id) }
  }
  const sections: Section[] = sectionsOf(route, asker).map((entries) => entries.map(listOf))
  await writeQueueLists(context.call, 'messageQueues', sections)
  clients.find(context)?.streamOn(context.address)?.repeatSettingsSoon()
  return []
}

/** Consumers share all queues. Those of a FIFO group get an entry for each, to work in parallel. */
export async function queryAssignment(
  { broker, brokerEndpoints }: ServiceParts,
  context: CallContext,
  query: RouteQuery & { readonly group: Resource | null },
): Promise<object> {
  checkTexts(query)
  const topic = nameOf(query.topic)
  const request = requestOf(query, nameOf(query.group))
  const route = await broker.route(context.caller, request)
  const endpointsOf = await brokerEndpoints.of(route, askerOf(query, context))
  if (!context.call.isOpen) return []
  const readable = route.brokers.filter((one) => one.readQueueCount > 0 && !one.isAbsent)
  if (readable.length === 0) throw new StatusError(Code.FORBIDDEN, `${topic} is not readable`)
  const lists = readable.map((queues): QueueList => {
    const first = {
      topic: query.topic,
      broker: { name: queues.name, endpoints: endpointsOf(queues) },
      ...(route.isFifo ? {} : { id: ALL_QUEUES }),
    }
    const count = route.isFifo ? queues.readQueueCount : 1
    return { count, first, permissionAt: () => permissionOf(queues, 0) }
  })
  await writeQueueLists(context.call, 'assignments', [lists])
  return []
}

function checkTexts({ topic, endpoints }: RouteQuery): void {
  const hosts = endpoints?.addresses.map(({ host }) => host) ?? []
  if ([topic?.resourceNamespace ?? '', ...hosts].every((one) => one.length <= TEXT_CHARS_MAX))
    return
  const message = `a host or a namespace is longer than ${TEXT_CHARS_MAX} characters`
  throw new StatusError(Code.BAD_REQUEST, message)
}

/**
 * A client may reject the whole route for a type that it does not know. So an unknown client gets
 * `PRIORITY` only for a topic that accepts nothing else.
 */
function typesFor(asker: Asker, types: readonly MessageTypeName[]): MessageTypeName[] {
  return types.filter((type) => {
    if (type === 'PRIORITY') return asker.traits.knowsPriorities ?? types.length === 1
    if (type === 'LITE') return types.length === 1
    return FIRST_TYPES.includes(type)
  })
}

function permissionOf({ readQueueCount, writeQueueCount }: BrokerQueues, id: number): number {
  if (id < readQueueCount) return id < writeQueueCount ? Permission.READ_WRITE : Permission.READ
  return id < writeQueueCount ? Permission.WRITE : Permission.NONE
}

/**
 * A simple consumer takes the readable queues in turn, and waits at each for messages of its
 * broker. So the brokers alternate. But where a producer chooses the broker of a message group, it
 * does so by a place among the writable queues, which must never change. So those are listed apart.
 */
function sectionsOf(route: Route, asker: Asker): Entry[][] {
  const entries = entriesOf(route, asker)
  if (!route.needsOwnAddresses) return [entries]
  const without = (count: 'readQueueCount' | 'writeQueueCount') =>
    entries
      .map((entry) => ({ ...entry, queues: { ...entry.queues, [count]: 0 } }))
      .filter(({ queues }) => queues.readQueueCount + queues.writeQueueCount > 0)
  const readable = without('writeQueueCount')
  const isSplit = readable.length > 1 && asker.traits.heedsPermissions
  if (!isSplit) return entries.map((entry) => [entry])
  return [...without('readQueueCount').map((entry) => [entry]), readable]
}

/**
 * The queues of a broker that is down keep their place, so that no message group moves. Clients do
 * not start with a dead address in a route. So those queues lead to another broker, and accept no
 * FIFO messages: the client fails such a send by itself.
 *
 * The client for Node.js does start, and would keep that route for good. It gets the dead address,
 * but not as the first one, where it asks for its assignment.
 */
function entriesOf({ brokers, messageTypes }: Route, { traits }: Asker): Entry[] {
  const live = brokers.find(({ isAbsent }) => !isAbsent)!
  const entries = brokers.map((given): Entry => {
    if (!given.isAbsent) return { queues: given, reached: given, types: messageTypes }
    const queues = { ...given, readQueueCount: 0 }
    if (traits.keepsFirstRoute) return { queues, reached: given, types: messageTypes }
    return {
      queues,
      reached: live,
      types: messageTypes.filter((type) => type !== 'FIFO' && type !== 'LITE'),
    }
  })
  if (!entries[0]!.reached.isAbsent) return entries
  const unused = { ...live, readQueueCount: 0, writeQueueCount: 0 }
  return [{ queues: unused, reached: live, types: messageTypes }, ...entries]
}

function askerOf({ endpoints }: RouteQuery, { address, call }: CallContext): Asker {
  return { given: endpoints, address, traits: traitsOf(call.language, call.clientVersion) }
}

function requestOf(query: RouteQuery, group: string | undefined): RouteRequest {
  const plainTopic = query.topic?.name ?? ''
  return { topic: nameOf(query.topic), plainTopic, group }
}
