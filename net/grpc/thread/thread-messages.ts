/** Messages between the broker's event loop and the gRPC thread. They travel in batches. */
import type { SecureContextOptions } from 'node:tls'
import type { LogLevel } from '../../../engine/base/logger.ts'
import type { ServerTls } from '../../remoting/tls/server-tls.ts'
import type { Credentials, OperationName, PeerAddress, TransactionCheck } from '../operations.ts'
import type { Status } from '../protocol/status.ts'

/** Settings of the broker. It sends them before the first connection and after each change. */
export interface ServiceSettings {
  readonly bodyBytesMax: number
  /** A connection without traffic, or a request that is unfinished, is ended after this time. */
  readonly idleMs: number
  readonly tls: ConfiguredTls | 'self-signed' | 'disabled'
}

export interface ConfiguredTls extends Pick<ServerTls, 'isRequired' | 'clientAuth'> {
  readonly options: SecureContextOptions
}

export type ToGrpcThread =
  | { readonly kind: 'configure'; readonly settings: ServiceSettings }
  /** The descriptor stays open until `adopted`. */
  | { readonly kind: 'accept'; readonly descriptor: number }
  | { readonly kind: 'result'; readonly id: number; readonly result: unknown }
  | { readonly kind: 'failure'; readonly id: number; readonly status: Status }
  | { readonly kind: 'check'; readonly peer: number; readonly check: TransactionCheck }
  /** The broker has ended a peer, such as a client without heartbeats. */
  | { readonly kind: 'evict'; readonly peer: number }
  | { readonly kind: 'stop' }

export interface OperationCall {
  readonly kind: 'call'
  readonly id: number
  readonly peer: number
  readonly credentials: Credentials | undefined
  readonly name: OperationName
  readonly request: unknown
}

export type FromGrpcThread =
  | { readonly kind: 'adopted'; readonly descriptor: number }
  | { readonly kind: 'open'; readonly peer: number; readonly address: PeerAddress }
  | { readonly kind: 'close'; readonly peer: number }
  | OperationCall
  /** The client no longer waits. The operation still ends with a result or a failure. */
  | { readonly kind: 'cancel'; readonly id: number }
  | { readonly kind: 'log'; readonly level: LogLevel; readonly message: string }
