import { stderrLogger } from '../../../../engine/base/logger.ts'
import {
  ClientError,
  type ClientOptions,
  type Filter,
  type Message,
} from '../../../../net/client/index.ts'
import type { OutgoingMessage } from '../../java-toolbox.ts'
import { securedOptions } from '../../security.ts'
import type { ClientRequest, Refusal, Subscription } from '../requests.ts'

/** Short intervals as in Clients.java, instead of 30 s and 5 s. */
const ROUTE_INTERVAL_MS = 1_000
export const PERSIST_INTERVAL_MS = 500
/** As for Java's patient clients. */
export const REQUEST_TIMEOUT_MS = 30_000

export function connection(request: ClientRequest): ClientOptions {
  return {
    ...securedOptions(request),
    nameServers: [request.nameServer],
    clientIp: '127.0.0.1',
    instanceName: request.instanceName,
    namespace: request.namespace,
    enableTrace: request.trace,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    routeIntervalMs: ROUTE_INTERVAL_MS,
    logger: stderrLogger,
  }
}

export function messageOf(topic: string, message: OutgoingMessage): Message {
  const { deliverAfterMs: delayMs, deliverAtMs: deliverAt } = message
  const { body, delayLevel, flag, keys, priority, properties, tags } = message
  return { topic, body, delayLevel, delayMs, deliverAt, flag, keys, priority, properties, tags }
}

export function filterOf({ expression, sql }: Subscription): Filter {
  return sql === undefined ? (expression ?? '*') : { sql }
}

/** Describes an error of the client. Rethrows all others. */
export function refusalOf(error: unknown): Refusal {
  if (!(error instanceof ClientError)) throw error
  return { exception: error.code, code: error.responseCode ?? -1, message: error.message }
}
