import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { HealthCheck } from '../../protocol/health.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { HoldingHandler } from '../../remoting/request-routes.ts'
import type { HotRoute, Route } from './routes.ts'
import type { RuntimeRows } from './runtime-rows.ts'
import type { Table, TableRound } from './table.ts'

/**
 * One capability of the broker. It provides what it has and leaves out the rest. `broker-parts.ts`
 * lists all capabilities with their roles, and calls them in the order of that list.
 *
 * A capability of one role is opened when the broker takes that role, and closed when it leaves it.
 * Those of all roles get {@link onPromotion}. A demoted broker closes all and opens them again, so
 * no state of its epoch survives, except in tables.
 */
export interface Capability {
  readonly routes?: readonly Route<HoldingHandler>[]
  /**
   * For requests that change tables of the kind `decisions`. The response is held until the changes
   * are durable. A slave forwards these requests to its master.
   */
  readonly decisionRoutes?: readonly Route[]
  /** For requests that come for every message. What they decline goes to {@link routes}. */
  readonly hotRoutes?: readonly HotRoute[]
  /**
   * Saved every `flushConsumerOffsetIntervalMs` and at the end, and replicated as their kinds say.
   * Only a capability of all roles has replicated tables. With a keyed table, one shard at a time
   * runs its {@link decisionRoutes}.
   */
  readonly tables?: readonly Table[]
  /** Called when the broker starts as a master or becomes one, before its capabilities open. */
  onPromotion?(): void
  /** Called on a slave after it has adopted changes of its master's tables, or found none. */
  onTablesCopied?(round: TableRound): void
  /** Called when a topic was added, changed or deleted. */
  onTopicChange?(topic: string, isDeleted: boolean): void
  /** Called when a group of connected consumers wants other messages of a topic than before. */
  onSubscriptionChange?(group: string, topic: string): void
  /** Called when a request has changed settings, with the fields of `BrokerConfig` that changed. */
  onSettingsChange?(fields: ReadonlySet<string>): void
  /**
   * Called when users, policies or settings have changed. Whatever outlasts the check of its
   * request has to pass `AccessGuard.recheck` then.
   * @param userName the only user that is affected; undefined for all
   */
  onAccessChange?(userName: string | undefined): void
  onConnectionClosed?(connection: Peer): void
  /** Work to do once a second. @param nowMs by `performance.now()` */
  everySecond?(nowMs: number): void
  /** Its part of the table that `brokerStatus` shows. */
  runtimeRows?(): RuntimeRows
  /** Writes its rows of the metrics, see `net/metrics/series.ts`. */
  writeMetrics?(writer: SnapshotWriter): void
  /** What it should be able to do, see `net/protocol/health.ts`. Called several times a second. */
  healthChecks?(): readonly HealthCheck[]
  close?(): Promise<void> | void
}
