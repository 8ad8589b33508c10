/** Contents of test/fixtures/store-agena/VERSION-layouts, for their generator and their test. */
import { join } from 'node:path'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { RunningShards } from '../../cli/shards/running-shards.ts'
import { shardSettings } from '../released-streams/fixture.ts'

export function fixtureOf(version: string): string {
  return join(packageRoot, `test/fixtures/store-agena/${version}-layouts`)
}

/** The messages of each lite topic under `Chats`. They fill several segments. */
export const CHATS = {
  ann: Array.from({ length: 50 }, (_, id) => `你好 ${id}`.padEnd(3000, '.')),
  bo: ['hello', 'bye'],
}
/** The group `gateways` has consumed so many messages of `ann`. */
export const CONSUMED_COUNT = 3

/** From 0.6.0 on, the store has this subscription. */
export const SUBSCRIBER = {
  clientId: 'phone',
  group: 'phones',
  topic: 'Chats',
  liteTopicSet: ['bo'],
}
export const SUBSCRIPTIONS_FILE = 'data/agena/lite-subscriptions.json'

/** The messages of `Sensors` that have also entered a light queue. */
export const DOOR = { queue: '%LMQ%door', bodies: ['open', 'closed'] }

/** The other broker of the FIFO topic `Payments`. Its port is outside the ephemeral range. */
export const PARTNER = { name: 'partner', port: 1991 }

/** Starts a broker on `data` and `tier` in this folder. */
export function startBroker(folder: string): Promise<RunningShards> {
  return RunningShards.start(folder, 'none', ...shardSettings(folder), '--set', 'enableLmq=true')
}
