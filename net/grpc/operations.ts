/**
 * What the service asks of its broker. Requests and results are plain data, because they pass
 * between threads. An operation that fails rejects with a `StatusError`.
 */
import type { MessageTypeName } from './protocol/messages.ts'
import type { Status } from './protocol/status.ts'

export interface Operations {
  route(request: RouteRequest): Route
  /** Registers a client until its peer closes, and renews that. */
  join(request: Membership): GroupSettings | undefined
  send(request: SendRequest): readonly SendResult[]
  /** Checks that the caller may act as a member of the group. */
  checkMember(request: { readonly group: string | undefined }): void
  receive(request: ReceiveRequest): Received
  ack(request: Receipts): readonly Status[]
  changeInvisibleTime(request: Receipts & InvisibleTime): readonly Status[]
  deadLetter(request: Receipts): readonly Status[]
  endTransaction(request: TransactionEnd): void
  /** @returns the id of the message */
  recall(request: { readonly topic: string; readonly recallHandle: string }): string
}

export type OperationName = keyof Operations
export type RequestOf<Name extends OperationName> = Parameters<Operations[Name]>[0]
export type ResultOf<Name extends OperationName> = ReturnType<Operations[Name]>

/** The signature of a call. Only the broker knows the passwords. */
export interface Credentials {
  readonly user: string
  readonly signedText: string
  /** HMAC-SHA1 in hexadecimal digits. */
  readonly signature: string
}

/** A connection, or one client on it. */
export interface PeerAddress {
  readonly remoteHost: string
  readonly remotePort: number
  readonly localHost: string
  readonly localPort: number
}

export interface RouteRequest {
  readonly topic: string
  /** Of a consumer that asks for its assignment. */
  readonly group: string | undefined
  /** `host:port`, if the client is configured with exactly one endpoint. */
  readonly endpoint: string | undefined
}

export interface Route {
  /** The masters that have the topic and serve gRPC, in the order of their names. */
  readonly brokers: readonly BrokerQueues[]
  readonly messageTypes: readonly MessageTypeName[]
  /** Whether the group consumes in order. */
  readonly isFifo: boolean
}

export interface BrokerQueues {
  readonly name: string
  readonly host: string
  readonly port: number
  /** Its `grpcAdvertisedAddresses`. */
  readonly advertised: readonly string[]
  /** Whether the endpoint in the request leads to it. */
  readonly isEndpoint: boolean
  /** Zero without the permission. */
  readonly readQueueCount: number
  readonly writeQueueCount: number
}

export interface Filter {
  readonly isSql: boolean
  readonly expression: string
}

export interface Membership {
  readonly clientId: string
  /** A name of Java's LanguageCode. */
  readonly language: string
  /** The topics whose transactions the client is asked about. */
  readonly producedTopics: readonly string[]
  /** Undefined for a producer. */
  readonly group: string | undefined
  readonly subscriptions: readonly (Filter & { readonly topic: string })[]
  /** When the client sent its subscriptions. */
  readonly subscribedMs: number
}

export interface GroupSettings {
  readonly isFifo: boolean
  readonly attemptsMax: number
  /** Delays between deliveries. The last one repeats. */
  readonly backoffMs: readonly number[]
}

export interface SendRequest {
  readonly topic: string
  readonly messages: readonly NewMessage[]
}

export interface NewMessage {
  readonly type: MessageTypeName
  /** Empty for a message that may go to any queue. */
  readonly messageGroup: string
  readonly deliveryMs: number | undefined
  readonly bornMs: number
  /** As records store them. */
  readonly properties: string
  readonly body: Uint8Array
}

export interface SendResult {
  readonly status: Status
  readonly offset?: number
  readonly transactionId?: string | undefined
  readonly recallHandle?: string | undefined
}

export interface ReceiveRequest {
  readonly group: string
  readonly topic: string
  readonly filter: Filter
  readonly messageCountMax: number
  readonly invisibleMs: number
  readonly waitMs: number
  readonly attemptId: string | undefined
}

export interface Received {
  readonly deliveries: readonly (Delivery & { readonly receiptHandle: string })[]
  /** Whether a request with the same attempt id gets them again. */
  readonly isRepeatable: boolean
  /** The group's `retryMaxTimes`. */
  readonly retryCountMax: number
}

/** Deliveries to one group. Operations return a status for each. */
export interface Receipts {
  readonly group: string
  readonly topic: string
  readonly receiptHandles: readonly string[]
}

export interface InvisibleTime {
  readonly invisibleMs: number
  /** The delivery does not count as a failed attempt. */
  readonly isSuspended: boolean
}

export interface TransactionEnd {
  readonly topic: string
  readonly messageId: string
  readonly transactionId: string
  readonly isCommit: boolean
  readonly isChecked: boolean
}

/** A stored message on its way to a client. */
export interface Delivery {
  readonly record: Uint8Array
  /** The topic that the client knows. The record may be one of a retry topic. */
  readonly topic: string
  readonly receiptHandle?: string | undefined
  /** 1 for the first delivery. */
  readonly attempt: number
}

/** The broker asks a producer about an undecided transaction. */
export interface TransactionCheck extends Delivery {
  readonly transactionId: string
}
