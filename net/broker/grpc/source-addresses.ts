/**
 * Policies may name source addresses. Without a ticket (`tickets.ts`), a broker cannot prove the
 * address of a client whose calls it forwards. The other broker then requires the permission for
 * both addresses, so a client gains none, but may lose one. This module foresees that loss.
 */

import type { Cluster, RouteRequest } from '../../grpc/operations.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { type Need, needsToConsume, needToSend } from '../base/permissions.ts'
import type { GatewayParts } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'
import { getsTickets } from './tickets.ts'

/** Name servers are asked for further brokers after this time. */
const CHECK_MS = 10_000

/** Whether these brokers would deny a client for this one's address, if they have its policies. */
export function isDeniedIfForwarded(
  parts: GatewayParts,
  { connection, name }: GrpcCaller,
  { group, topic }: RouteRequest,
  brokers: readonly { readonly name: string }[],
): boolean {
  const { config, guard } = parts
  if (getsTickets(parts) || config.accessControl !== 'enforce') return false
  if (!brokers.some((one) => isSeparate(parts, one.name))) return false
  const needs: readonly Need[] =
    group === undefined
      ? [needToSend(topic), { type: 'Topic', name: topic, actions: ['Sub'] }]
      : needsToConsume(group, [topic])
  return needs.some((need) => {
    const code = need.actions.includes('Pub') ? RequestCode.SEND_MESSAGE : RequestCode.POP_MESSAGE
    const allows = (remoteHost: string) => guard.allows(name, code, need, { remoteHost })
    return allows(connection.remoteHost) && ![config.brokerIP1, connection.localHost].some(allows)
  })
}

/** Names the missing setting once, as soon as there are such a policy and a separate broker. */
export class SourceAddressWarning {
  readonly #parts: GatewayParts
  readonly #cluster: Pick<Cluster, 'otherNames'>
  /** By `performance.now()`. */
  #dueMs = 0
  #isChecking = false
  #hasWarned = false

  constructor(parts: GatewayParts, cluster: Pick<Cluster, 'otherNames'>) {
    this.#parts = parts
    this.#cluster = cluster
  }

  everySecond(nowMs: number): void {
    if (nowMs < this.#dueMs) return
    this.#dueMs = nowMs + CHECK_MS
    void this.check(undefined)
  }

  /** @param userName undefined for all users */
  async check(userName: string | undefined): Promise<void> {
    const parts = this.#parts
    if (this.#hasWarned || this.#isChecking || getsTickets(parts)) return
    const subject = parts.guard.subjectWithSources(userName)
    if (subject === undefined) return
    this.#isChecking = true
    const other = (await this.#cluster.otherNames()).find((name) => isSeparate(parts, name))
    this.#isChecking = false
    if (other === undefined) return
    this.#hasWarned = true
    parts.logger.warn(
      `the ACL of ${subject} has source addresses, so gRPC calls that this broker forwards to ` +
        `${other} are denied unless it allows this broker's address too: ` +
        'set innerClientAuthenticationCredentials on all brokers',
    )
  }
}

/** Shards prove an address with their common key. */
function isSeparate({ config, shardPlaces = [] }: GatewayParts, name: string): boolean {
  return ![config, ...shardPlaces].some(({ brokerName }) => brokerName === name)
}
