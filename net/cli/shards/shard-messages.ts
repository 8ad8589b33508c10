/** Messages between the command and the processes of its shards. */

import type { CallMessage } from '../../../engine/base/remote-calls.ts'
import type { ShardPlace } from '../../broker/admin/broker-health.ts'
import type { BrokerConfig, BrokerOptions } from '../../broker/options/broker-options.ts'
import type { HealthCheck } from '../../protocol/health.ts'

export interface ShardSettings {
  readonly config: BrokerConfig
  /** Its name in the log. @default the broker's */
  readonly name?: string | undefined
  /** See `ShardLink`. Undefined for a replica, which has the tables of its master instead. */
  readonly link?: { readonly hasMetricsPort: boolean } | undefined
  /** All shards of the command. Undefined for a replica. */
  readonly shardPlaces?: readonly ShardPlace[] | undefined
}

export interface ShardAddress {
  /** The `host:port` it listens on. */
  readonly listenAddress: string
  /** The `host:port` in its registration with the name servers. */
  readonly address: string
  readonly port: number
}

/** What the command may call, besides the methods of a `Follower`. They wait for the start. */
export interface BrokerCalls {
  /** The present settings of a replica. */
  config(): Promise<BrokerConfig>
  /** Changes the settings of a replica. */
  configure(options: BrokerOptions): Promise<void>
  /** Serves the metrics on a free port of the loopback interface. @returns that port */
  serveMetrics(): Promise<number>
}

export type ToShard =
  ({ readonly kind: 'start' } & ShardSettings) | { readonly kind: 'stop' } | CallMessage

export type FromShard =
  | ({ readonly kind: 'ready' } & ShardAddress)
  /** Comes at an interval, for as long as its event loop runs. */
  | {
      readonly kind: 'health'
      readonly checks: readonly HealthCheck[]
      readonly config: BrokerConfig
    }
  /** The shard cannot start, or not stop in order, and ends. */
  | { readonly kind: 'failed'; readonly code: string | undefined; readonly text: string }
  | CallMessage
