/** QueryRoute and QueryAssignment. */
import { isIPv4, isIPv6 } from 'node:net'
import { isLoopback } from '../../remoting/exposure.ts'
import type { BrokerQueues } from '../operations.ts'
import {
  type Endpoints,
  type MessageQueue,
  MessageType,
  nameOf,
  type Resource,
} from '../protocol/messages.ts'
import { Code, OK, StatusError } from '../protocol/status.ts'
import type { CallContext, ServiceParts } from './call-context.ts'

const Permission = { NONE: 1, READ: 2, WRITE: 3, READ_WRITE: 4 } as const
const Scheme = { IPV4: 1, IPV6: 2, DOMAIN_NAME: 3 } as const
const ALL_QUEUES = -1
/** Time for the client to take the route. See `TelemetryStream.repeatSettings`. */
const SETTINGS_DELAY_MS = 50

interface RouteQuery {
  readonly topic: Resource | null
  readonly endpoints: Endpoints | null
}

export async function queryRoute(
  { broker, clients }: ServiceParts,
  context: CallContext,
  query: RouteQuery,
): Promise<object> {
  const route = await broker.run('route', context, { topic: nameOf(query.topic), group: undefined })
  const acceptMessageTypes = route.messageTypes.map((name) => MessageType[name])
  const messageQueues = route.brokers.flatMap((queues) => {
    const count = Math.max(1, queues.readQueueCount, queues.writeQueueCount)
    const shared = { ...placeOf(queues, query, context), acceptMessageTypes }
    return Array.from({ length: count }, (_, id): MessageQueue => {
      return { ...shared, id, permission: permissionOf(queues, id) }
    })
  })
  const stream = clients.find(context)?.streamOn(context.address)
  if (stream !== undefined) setTimeout(() => stream.repeatSettings(), SETTINGS_DELAY_MS).unref()
  return { status: OK, messageQueues }
}

/** Consumers share all queues. Those of a FIFO group get an entry for each, to work in parallel. */
export async function queryAssignment(
  { broker }: ServiceParts,
  context: CallContext,
  query: RouteQuery & { readonly group: Resource | null },
): Promise<object> {
  const topic = nameOf(query.topic)
  const route = await broker.run('route', context, { topic, group: nameOf(query.group) })
  const readable = route.brokers.filter(({ readQueueCount }) => readQueueCount > 0)
  if (readable.length === 0) throw new StatusError(Code.FORBIDDEN, `${topic} is not readable`)
  const assignments = readable.flatMap((queues) => {
    const shared = { ...placeOf(queues, query, context), permission: permissionOf(queues, 0) }
    const ids = route.isFifo ? [...new Array(queues.readQueueCount).keys()] : [ALL_QUEUES]
    return ids.map((id) => ({ messageQueue: { ...shared, id } }))
  })
  return { status: OK, assignments }
}

function permissionOf({ readQueueCount, writeQueueCount }: BrokerQueues, id: number): number {
  if (id < readQueueCount) return id < writeQueueCount ? Permission.READ_WRITE : Permission.READ
  return id < writeQueueCount ? Permission.WRITE : Permission.NONE
}

function placeOf(
  queues: BrokerQueues,
  { topic, endpoints }: RouteQuery,
  context: CallContext,
): Pick<MessageQueue, 'topic' | 'broker'> {
  return {
    topic,
    broker: { name: queues.name, endpoints: endpointsOf(queues, endpoints, context) },
  }
}

/**
 * The address by which the client has reached this broker works also behind a mapped port. Of
 * several addresses, it is not known which one that is.
 */
function endpointsOf(
  { host: registered, port, isSelf }: BrokerQueues,
  given: Endpoints | null,
  { address }: CallContext,
): Endpoints {
  const only = given?.addresses.length === 1 ? given.addresses[0] : undefined
  if (isSelf && given !== null && only !== undefined) return given
  // Brokers of one command, such as shards, know each other by the loopback address.
  const host = isLoopback(registered) ? (only?.host ?? address.localHost) : registered
  const scheme = isIPv4(host) ? Scheme.IPV4 : isIPv6(host) ? Scheme.IPV6 : Scheme.DOMAIN_NAME
  return { scheme, addresses: [{ host, port }] }
}
