/**
 * Requests to the programs with Apache's gRPC clients: java/src, node-peer.ts and python/peer.py.
 * They are lines as for Toolbox.java. A program holds no test logic. When a client calls a listener
 * or a transaction checker, the program prints a {@link Call} and waits for the request `return`.
 */

export interface Connection {
  /** `host:port`. */
  readonly endpoints: string
  /** Turns TLS on in the clients that have it off by default. */
  readonly tls?: boolean
  readonly namespace?: string
  readonly accessKey?: string
  readonly secretKey?: string
  /** @default the client's, 3 s */
  readonly requestTimeoutMs?: number
}

export interface Outgoing {
  readonly topic: string
  readonly body: string
  readonly tag?: string
  readonly keys?: readonly string[]
  readonly properties?: Readonly<Record<string, string>>
  readonly liteTopic?: string
  readonly messageGroup?: string
  /** In ms since 1970. */
  readonly deliverAtMs?: number
  readonly priority?: number
}

export interface Receipt {
  readonly messageId: string
  readonly recallHandle: string | null
  /** Names the open transaction in the program. */
  readonly transaction: number | null
}

export interface Incoming {
  /** Names this delivery in the program. */
  readonly delivery: number
  readonly messageId: string
  readonly topic: string
  readonly body: string
  readonly tag: string | null
  readonly keys: readonly string[]
  readonly properties: Readonly<Record<string, string>>
  readonly liteTopic: string | null
  readonly messageGroup: string | null
  readonly deliverAtMs: number | null
  readonly attempt: number
  readonly receiptHandle: string
}

export interface Subscription {
  readonly group: string
  readonly topics: readonly string[]
  /** Tags, as `*` or `a || b`, or an SQL92 condition. */
  readonly expression: string
  readonly isSql: boolean
  /** Makes it a lite consumer of the first topic. */
  readonly liteTopics?: readonly string[] | undefined
}

export type ConsumeResult = 'SUCCESS' | 'FAILURE'
export type Resolution = 'COMMIT' | 'ROLLBACK' | 'UNKNOWN'

export interface Call {
  readonly call: number
  readonly client: string
  readonly message: Incoming
}

/** Requests by their name. Each also has `client`, the name that the test gave to a client. */
export interface Requests {
  readonly startProducer: Connection & { readonly topics: readonly string[] }
  readonly send: Outgoing & { readonly isTransactional: boolean }
  readonly endTransaction: { readonly transaction: number; readonly resolution: Resolution }
  readonly recall: { readonly topic: string; readonly recallHandle: string }
  readonly startSimpleConsumer: Connection & Subscription & { readonly awaitMs: number }
  readonly receive: { readonly count: number; readonly invisibleMs: number }
  readonly ack: { readonly delivery: number; readonly receiptHandle: string }
  /** Returns the new receipt handle. */
  readonly changeInvisible: { readonly delivery: number; readonly invisibleMs: number }
  readonly startPushConsumer: Connection & Subscription
  readonly return: { readonly call: number; readonly result: ConsumeResult | Resolution }
  readonly close: object
}
