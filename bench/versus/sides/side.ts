import type { ReadLimits, SlowDiskOptions } from '../../../scripts/slow-disk/slow-disk.ts'
import type { Protection, ProtectionName } from './protection.ts'
import type { Server } from './server.ts'

/** Running name server and broker of Agena or RocketMQ. */
export interface Side extends Server {
  readonly name: SideName
  /** `host:port` of the name server. */
  readonly nameServer: string
  readonly nameServerPid: number
  /** `host:port`, with `hasGrpc`. */
  readonly grpcEndpoint: string | undefined
  /** With `hasMetrics`. */
  readonly metricsUrl?: string | undefined
  /** Waits until its slave is in sync, if it has one. */
  readonly whenCopied?: () => Promise<void>
  /** Time from the start of the broker's process until it is ready. */
  readonly readyMs: number
}

export type SideName = 'Agena' | 'RocketMQ'

export interface SideOptions extends Omit<SideShape, 'protection'> {
  readonly protection?: Protection | undefined
  /** Folder of the broker's store. */
  readonly dataDirectory: string
  /** Folder for logs and settings. */
  readonly scratch: string
}

/** Disks with 1 ms of latency, and the limits of two usual cloud volumes. */
export const CAPPED_DISKS = {
  '3000-iops': { requestsPerSecond: 3_000, bytesPerSecond: 125_000_000 },
  '100-iops': { requestsPerSecond: 100, bytesPerSecond: 20_000_000 },
} as const satisfies Record<string, ReadLimits>

export type CappedDisk = keyof typeof CAPPED_DISKS

/** Recent kernels give this `read_ahead_kb` to disks that report themselves as rotational. */
export const LARGE_READ_AHEAD_KIB = 2_560

/** `slow` has 1 ms of latency, and no limits. `ahead` is the same with a large read-ahead. */
export type BacklogDisk = 'local' | 'slow' | 'ahead' | CappedDisk

/** Disks with 1 ms per write, for sends with sync flush. */
export const SEND_DISKS = {
  ext4: {},
  xfs: { fileSystem: 'xfs' },
  capped: { writtenBytesPerSecond: CAPPED_DISKS['3000-iops'].bytesPerSecond },
} as const satisfies Record<string, SlowDiskOptions>

/** The settings in which brokers of the comparison differ. */
export interface SideShape {
  readonly flush: 'async' | 'sync'
  /** Size of the commit log's files. @default 1 GiB */
  readonly segmentBytes?: number | undefined
  /** For backlogs. Agena hashes no segments, which would load them. */
  readonly backlogDisk?: BacklogDisk
  /** @default the local disk */
  readonly sendDisk?: keyof typeof SEND_DISKS
  /** Only for Agena: the folder of a built checkout. @default this one */
  readonly build?: string
  /** Whether messages can be looked up by key. @default true */
  readonly isIndexed?: boolean
  /** RocketMQ's broker then runs in Apache's proxy (local mode). @default false */
  readonly hasGrpc?: boolean
  /** A slave copies the broker; with `sync`, sends wait for it. @default none */
  readonly copies?: 'async' | 'sync'
  /** Only for Agena. @default false */
  readonly hasMetrics?: boolean
  /** Only for Agena, which takes `auto` as on 16 cores. @default the broker's */
  readonly networkThreads?: number | 'auto'
  /** @default none */
  readonly protection?: ProtectionName
}

export const clusterName = 'VersusCluster'
export const brokerName = 'versus-a'

/** The settings of both brokers, by RocketMQ's names. All others have their defaults. */
export function brokerSettings(options: SideOptions): Readonly<Record<string, string>> {
  const { flush, segmentBytes, copies, isIndexed = true } = options
  return {
    brokerClusterName: clusterName,
    brokerName,
    brokerIP1: '127.0.0.1',
    brokerIP2: '127.0.0.1',
    bindAddress: '127.0.0.1',
    flushDiskType: flush === 'sync' ? 'SYNC_FLUSH' : 'ASYNC_FLUSH',
    messageIndexEnable: String(isIndexed),
    ...(segmentBytes === undefined ? {} : { mappedFileSizeCommitLog: String(segmentBytes) }),
    ...(copies === 'sync' && { brokerRole: 'SYNC_MASTER', inSyncReplicas: '2' }),
  }
}
