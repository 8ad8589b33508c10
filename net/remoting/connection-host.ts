import type { LimitedLogger } from '../../engine/base/limited-logger.ts'
import type { CommandReader } from './command-reader.ts'
import type { Connection } from './connection.ts'
import type { ConnectionLimit } from './connection-limit.ts'
import type { FrameBuffers } from './frame-buffers.ts'
import type { InflightBytes } from './inflight-bytes.ts'
import type { LoneClient } from './lone-client.ts'
import type { ConnectionConfig } from './remoting-options.ts'
import type { RequestDispatcher } from './request-dispatcher.ts'
import type { RequestRoutes } from './request-routes.ts'
import type { SharedOutput } from './shared-output.ts'
import type { Transport } from './transport.ts'
import type { UnsentBytes } from './unsent-bytes.ts'

/** The parts of a server or client that its connections share. */
export interface ConnectionHost {
  readonly side: 'server' | 'client'
  readonly config: ConnectionConfig
  readonly routes: RequestRoutes
  readonly dispatcher: RequestDispatcher
  /** Without one, each read is handled at once. */
  readonly transport: Transport | undefined
  readonly output: SharedOutput
  /** For a server only. */
  readonly loneClient: LoneClient | undefined
  /** For a server only: a client keeps the buffers of its responses. */
  readonly frameBuffers: FrameBuffers | undefined
  /** For a server only. */
  readonly limit: ConnectionLimit | undefined
  readonly inflight: InflightBytes
  readonly unsent: UnsentBytes
  readonly log: LimitedLogger
  readonly received: CommandReader
  /**
   * Counts a change in the size of a connection's frame buffer; false when the sum is too large.
   */
  countBuffered(deltaBytes: number): boolean
  /** Removes a connection that is gone. */
  remove(connection: Connection): void
}
