/** Contents of test/fixtures/store-agena/0.2.0-streams, for its generator and its tests. */
import { join } from 'node:path'
import { packageRoot } from '../../../../scripts/package-root.ts'

export const FIXTURE = join(packageRoot, 'test/fixtures/store-agena/0.2.0-streams')
export const LIBRARY = { size: 'small', segmentBytes: 8_192, flush: 'sync' } as const

/** An acknowledged event. `expected.json` of a library lists them in the order of the log. */
export type Event = [topic: string, stream: string, streamOffset: number, physicalOffset: number]

export function bodyOf(index: number): string {
  return `event ${index} 转账`.padEnd(100, '.')
}

/** The messages of the shards' topic `Orders`. They fill several segments. */
export const ORDERS = Array.from({ length: 120 }, (_, id) => `order ${id}`.padEnd(3000, '.'))

/** The settings of shards with a tier in the same folder. Nothing expires. */
export function shardSettings(folder: string): string[] {
  const settings = [
    `tier=${join(folder, 'tier')}`,
    'mappedFileSizeCommitLog=65536',
    'mappedFileSizeConsumeQueue=6000',
    'tierIntervalMs=200',
    'tierLocalBytesMax=131072',
    'fileReservedTime=500000',
    'tieredStoreFileReservedTime=500000',
  ]
  return settings.flatMap((setting) => ['--set', setting])
}
