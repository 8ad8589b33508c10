import { ResponseCode } from '../../protocol/response-code.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { masterAddressOf, noMaster } from '../instance/broker-choice.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { refusal } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'

/** A topic on one broker. */
export interface BrokerTopic {
  readonly topic: string
  readonly brokerName: string
}

/** A broker may be busy, so a long poll gets more time than it asks for, in milliseconds. */
const POLL_GRACE_MS = 10_000

/** Responses that are no failures. Only pops get the last three, when they find no message. */
const ACCEPTED_CODES: ReadonlySet<number> = new Set([
  ResponseCode.SUCCESS,
  ResponseCode.POLLING_TIMEOUT,
  ResponseCode.POLLING_FULL,
  ResponseCode.PULL_NOT_FOUND,
])

/** Responses of a broker that is not the master, or not yet. */
const NO_MASTER_CODES: ReadonlySet<number> = new Set([
  ResponseCode.SERVICE_NOT_AVAILABLE,
  ResponseCode.SLAVE_NOT_AVAILABLE,
])

/**
 * Sends a request to the master of a broker: only that knows which messages are in flight.
 * @param waitMs time for which the broker may hold the request
 * @throws {ClientError} as any request
 */
export async function askMaster(
  instance: ClientInstance,
  { brokerName, topic }: BrokerTopic,
  request: RemotingCommand,
  waitMs = 0,
): Promise<RemotingCommand> {
  const { brokers, masterSearch, routes } = instance
  if (routes.masterAddress(brokerName) === undefined) await routes.refresh(topic)
  const address = masterAddressOf(routes, brokerName)
  const response = await (waitMs === 0
    ? brokers.invoke(address, request)
    : brokers.poll(address, request, waitMs + POLL_GRACE_MS))
  const { code } = response
  if (ACCEPTED_CODES.has(code)) return response
  const error = refusal(response, `broker ${address}`)
  if (code === ResponseCode.TOPIC_NOT_EXIST) instance.refreshRoutesSoon()
  if (!NO_MASTER_CODES.has(code)) throw error
  masterSearch.seek(brokerName)
  // With this cause, callers treat the broker as away, and try again.
  const facts = { responseCode: code, cause: noMaster(brokerName) }
  throw new ClientError(error.code, error.message, facts)
}
