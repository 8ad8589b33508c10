/** Requests to client programs. Toolbox.java and agena-client-peer.ts have the same tools. */

import type { ListenerRule, OutgoingMessage, ProduceResult } from '../java-toolbox.ts'
import type { SecuredRequest } from '../security.ts'

/** Options of all clients. */
export interface ClientRequest extends SecuredRequest {
  readonly nameServer: string
  readonly group: string
  /** @default a random name */
  readonly instanceName?: string
  readonly namespace?: string
  /** Writes message traces. @default false */
  readonly trace?: boolean
}

export type CompressType = 'ZLIB' | 'LZ4' | 'ZSTD'

export interface ProducerStart extends ClientRequest {
  readonly compressFromBytes?: number
  readonly compressType?: CompressType
  /** Gathers single messages into batches. @default false */
  readonly autoBatch?: boolean
}

export interface Send {
  readonly topic: string
  /** Ignored with `queueIds` or `shardingKey`. @default sync */
  readonly mode?: 'sync' | 'async' | 'oneway' | 'batch'
  readonly queueIds?: readonly number[]
  readonly shardingKey?: string
  readonly messages: readonly OutgoingMessage[]
}

/** Sends a message and waits for a reply. */
export interface ReplyRequest {
  readonly topic: string
  readonly message: OutgoingMessage
  readonly timeoutMs: number
}

/** Finds messages by `messageId`, which can be of either kind, or by `key`. */
export interface Find {
  readonly topic: string
  readonly messageId?: string
  readonly key?: string
}

export interface Recall extends ClientRequest {
  readonly topic: string
  readonly recallHandle: string
}

export interface Recalled {
  readonly messageId?: string
  readonly failure?: Refusal
}

export interface Refusal {
  readonly exception: string
  /** Response code of the broker, or error code of the client. */
  readonly code: number
  readonly message: string
}

export interface Reply {
  readonly body?: string
  readonly topic?: string
  readonly failure?: Refusal
}

export type SendOutcome = ProduceResult

export interface Subscription {
  readonly topic: string
  /** Tags, as `*` or `a || b`. */
  readonly expression?: string
  readonly sql?: string
}

export interface PushStart extends ClientRequest, Subscription {
  /** A number is ms since 1970. @default first */
  readonly from?: 'first' | 'last' | number
  /** @default concurrently */
  readonly mode?: 'concurrently' | 'orderly'
  /** @default clustering */
  readonly model?: 'clustering' | 'broadcasting'
  /** @default averagely */
  readonly strategy?: 'circle' | 'consistentHash'
  readonly rules?: readonly ListenerRule[]
  /** Starts a producer for the replies of `rules`. @default false */
  readonly replies?: boolean
  readonly maxReconsumeTimes?: number
  readonly batchSizeMax?: number
  readonly pullCountMax?: number
  readonly concurrency?: number
  readonly suspendMs?: number
  readonly queueCountMax?: number
  readonly totalCountMax?: number
  readonly queueSpanMax?: number
  readonly consumeTimeoutMs?: number
}

export interface PushStarted {
  readonly consumer?: string
  readonly clientId?: string
  /** Message of a client that refuses to start. */
  readonly failure?: string
}

export interface PushAction extends Partial<Subscription> {
  readonly action: 'assigned' | 'subscribe' | 'unsubscribe' | 'pause' | 'resume'
}

export interface Await {
  readonly count: number
  readonly timeoutMs: number
  readonly quietMs: number
}

/** Subscribes when `topic` is given. */
export interface LiteStart extends ClientRequest, Partial<Subscription> {
  readonly from?: 'first' | 'last'
  /** @default false */
  readonly autoCommit?: boolean
}

export interface LiteAction {
  readonly action:
    | 'assign'
    | 'assigned'
    | 'poll'
    | 'seek'
    | 'commit'
    | 'committed'
    | 'pause'
    | 'resume'
  readonly topic: string
  /** @default all of the topic's queues */
  readonly queueIds?: readonly number[]
  readonly to?: number | 'first' | 'last'
  /** Seeks the first message that was stored at this time or later, in ms since 1970. */
  readonly atMs?: number
  readonly timeoutMs?: number
}

export interface Outcome {
  readonly result?: unknown
  readonly failure?: Refusal
}

export interface PullOnce extends ClientRequest {
  readonly topic: string
  readonly brokerName: string
  readonly queueId: number
  readonly offset: number
  readonly expression: string
}

export interface PulledOnce {
  /** Name in Java's `PullStatus`. */
  readonly status: string
  readonly nextOffset: number
  readonly count: number
}

export interface RunningInfo {
  readonly queues: readonly { readonly cachedCount: number; readonly locked: boolean }[]
}

export interface Connection {
  readonly clientIds: readonly string[]
}
