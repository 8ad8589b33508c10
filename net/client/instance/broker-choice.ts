import { ClientError } from '../message/client-error.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import type { RouteCache } from './route-cache.ts'

/** The broker that gets a request. */
export interface ChosenBroker {
  readonly address: string
  readonly isMaster: boolean
}

/**
 * The address of a broker's master.
 * @throws {ClientError} `CLIENT_BROKER_NOT_FOUND` when no known route has it
 */
export function masterAddressOf(routes: RouteCache, brokerName: string): string {
  const address = routes.masterAddress(brokerName)
  if (address !== undefined) return address
  throw noMaster(brokerName)
}

/** The error for a broker without a master. */
export function noMaster(brokerName: string): ClientError {
  const message =
    `no route has an address for the master of broker ${brokerName}: ` +
    'it is not running, or not registered with the name server'
  return new ClientError('CLIENT_BROKER_NOT_FOUND', message)
}

/**
 * Chooses the broker for a request about `queue`: the one with `brokerId` in its set, or else the
 * master, or else any replica. Asks for the route once when it knows none of them.
 * @throws {ClientError} `CLIENT_BROKER_NOT_FOUND`, and as {@link RouteCache.refresh}
 */
export async function brokerFor(
  routes: RouteCache,
  queue: MessageQueue,
  brokerId: number,
): Promise<ChosenBroker> {
  const known = find(routes, queue.brokerName, brokerId)
  if (known !== undefined) return known
  await routes.refresh(queue.topic)
  const fresh = find(routes, queue.brokerName, brokerId)
  if (fresh !== undefined) return fresh
  const message = `no route has an address for broker ${queue.brokerName}`
  throw new ClientError('CLIENT_BROKER_NOT_FOUND', message)
}

function find(routes: RouteCache, brokerName: string, brokerId: number): ChosenBroker | undefined {
  const master = routes.masterAddress(brokerName)
  const wanted = routes.address(brokerName, brokerId) ?? master
  const anyOther = routes.addresses.find((entry) => entry.brokerName === brokerName)?.address
  const address = wanted ?? anyOther
  return address === undefined ? undefined : { address, isMaster: address === master }
}
