import { setTimeout as sleep } from 'node:timers/promises'
import { HaStatus } from '../../../net/protocol/ha-status.ts'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import type { ProtectionName } from './protection.ts'
import type { Server } from './server.ts'

/** RocketMQ's slaves can take a minute to find their master. */
const COPIED_MS_MAX = 120_000
const POLL_MS = 100

/** Running name server and broker of Agena or RocketMQ. */
export interface Side extends Server {
  readonly name: SideName
  /** `host:port` of the name server. */
  readonly nameServer: string
  readonly nameServerPid: number
  /** `host:port`, with `hasGrpc`. */
  readonly grpcEndpoint: string | undefined
  /** Time from the start of the broker's process until it is ready. */
  readonly readyMs: number
  /** Shuts down cleanly, for a store that is opened again. */
  stop(): Promise<void>
}

export type SideName = 'Agena' | 'RocketMQ'

export interface SideOptions extends SideShape {
  /** Folder of the broker's store. */
  readonly dataDirectory: string
  /** Folder for logs and settings. */
  readonly scratch: string
}

/** The settings in which brokers of the comparison differ. */
export interface SideShape {
  readonly flush: 'async' | 'sync'
  /** Size of the commit log's files. @default 1 GiB */
  readonly segmentBytes?: number | undefined
  /** See {@link Copies}. @default none */
  readonly copies?: Copies | undefined
  /** Whether messages can be looked up by key. @default true */
  readonly isIndexed?: boolean
  /** RocketMQ's broker then runs in Apache's proxy (local mode). @default false */
  readonly hasGrpc?: boolean
  /** Only for Agena. @default none */
  readonly protection?: ProtectionName
}

/**
 * A slave copies the broker, in a process of its own. With `sync`, a message is acknowledged when
 * the slave has it.
 */
export type Copies = 'async' | 'sync'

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
    ...(copies === 'sync' ? { brokerRole: 'SYNC_MASTER', inSyncReplicas: '2' } : {}),
  }
}

/** Waits until a master sends its log to a slave that is near its end. */
export async function whenCopied(master: string): Promise<void> {
  await using client = new RemotingClient()
  const endMs = performance.now() + COPIED_MS_MAX
  while (performance.now() < endMs) {
    const question = createRequest(RequestCode.GET_BROKER_HA_STATUS)
    const { body } = await client.invoke(master, question, COPIED_MS_MAX)
    if (decodeBody(HaStatus, body).inSyncSlaveNums > 0) return
    await sleep(POLL_MS)
  }
  throw new Error(`no slave copies ${master}`)
}
