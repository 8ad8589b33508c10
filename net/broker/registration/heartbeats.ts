import type { Logger } from '../../../engine/base/logger.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { BrokerHeartbeatRequestHeader } from '../../protocol/register-broker.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ServerList } from '../../remoting/server-list.ts'
import { type Periodic, startPeriodic } from '../base/periodic.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

/** Java: brokerHeartbeatInterval. */
const INTERVAL_MS = 1_000

export interface HeartbeatParts {
  readonly config: BrokerConfig
  readonly client: RemotingClient
  readonly nameServers: ServerList
  /** `host:port` under which clients reach the broker. */
  readonly brokerAddress: () => string
  readonly logger: Logger
}

/**
 * Tells the name servers every second that this broker is alive, so that a slave soon acts for a
 * master that hangs (BROKER_HEARTBEAT, 904).
 */
export function startHeartbeats(parts: HeartbeatParts): Periodic {
  const { config, client, nameServers, brokerAddress, logger } = parts
  return startPeriodic(
    'sending heartbeats',
    INTERVAL_MS,
    async () => {
      const { clusterName, brokerName, brokerId } = config
      const extFields = encodeHeaderFields(BrokerHeartbeatRequestHeader, {
        clusterName,
        brokerName,
        brokerId,
        brokerAddr: brokerAddress(),
      })
      const request = createRequest(RequestCode.BROKER_HEARTBEAT, { extFields })
      // The registration reports name servers that cannot be reached.
      await Promise.allSettled(
        nameServers.addresses.map((address) => client.invokeOneway(address, request)),
      )
    },
    logger,
  )
}
