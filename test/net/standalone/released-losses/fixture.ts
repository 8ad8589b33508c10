/** Contents of test/fixtures/store-agena/VERSION-losses, for their generator and their test. */
import { join } from 'node:path'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { RunningShards } from '../../cli/shards/running-shards.ts'
import { shardSettings } from '../released-streams/fixture.ts'

export function fixtureOf(version: string): string {
  return join(packageRoot, `test/fixtures/store-agena/${version}-losses`)
}

/** The messages of `Orders`, which has one queue. They fill several segments. */
export const ORDERS = Array.from({ length: 100 }, (_, id) => `订单 ${id}`.padEnd(3000, '.'))
/** The queue's end after the loss. Later messages have the offsets of lost ones. */
export const KEPT_COUNT = 60
export const LOST_COUNT = 10

/** Since 0.4.0: the messages of `Scans`, three in a segment. A salvage gave up the second. */
export const SCANS = Array.from({ length: 8 }, (_, id) => `scan ${id}`.padEnd(20_000, '.'))
export const SALVAGED_SCANS = SCANS.toSpliced(3, 3)

/** Since 0.4.0: FIFO topics, with their `message.group.routing`. */
export const ROUTINGS = { Payments: 'server', Refunds: 'client' }

export const BOOKS = { consumerGroup: 'books', topic: 'Orders', queueId: 0 }
export const BOOKS_OFFSET = 4

/** Starts a broker on `data` and `tier` in this folder. */
export function startBroker(folder: string): Promise<RunningShards> {
  return RunningShards.start(folder, 'none', ...shardSettings(folder))
}
