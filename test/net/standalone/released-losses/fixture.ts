/** Contents of test/fixtures/store-agena/0.3.0-losses, for its generator and its test. */
import { join } from 'node:path'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { RunningShards } from '../../cli/shards/running-shards.ts'
import { shardSettings } from '../released-streams/fixture.ts'

export const FIXTURE = join(packageRoot, 'test/fixtures/store-agena/0.3.0-losses')

/** The messages of `Orders`, which has one queue. They fill several segments. */
export const ORDERS = Array.from({ length: 100 }, (_, id) => `订单 ${id}`.padEnd(3000, '.'))
/** The queue's end after the loss. Later messages have the offsets of lost ones. */
export const KEPT_COUNT = 60
export const LOST_COUNT = 10

export const BOOKS = { consumerGroup: 'books', topic: 'Orders', queueId: 0 }
export const BOOKS_OFFSET = 4

/** Starts a broker on `data` and `tier` in this folder. */
export function startBroker(folder: string): Promise<RunningShards> {
  return RunningShards.start(folder, 'none', ...shardSettings(folder))
}
