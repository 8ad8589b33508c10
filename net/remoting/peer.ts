import type { LifecycleStatus } from '../../engine/base/lifecycle.ts'

/** The other end of a connection, whatever protocol it speaks. */
export interface Peer {
  readonly remoteHost: string
  /**
   * Of a connection for another host's calls, if that is unproven: policies must allow both hosts.
   * @internal
   */
  secondHost?: string | undefined
  readonly remotePort: number
  /** `host:port` of the peer. */
  readonly remoteAddress: string
  /** The address by which the peer reached this side, or this side left. */
  readonly localHost: string
  readonly localPort: number
  /** As RocketMQ's metrics name it. @default 'remoting' */
  readonly protocol?: string
  /** State that the owner of the server or client keeps with this peer. */
  attachment: unknown

  readonly status: LifecycleStatus
  /** Resolves when the peer is gone: with the reason, or undefined after {@link close}. */
  readonly closed: Promise<Error | undefined>
  /** False once it is closing, or one of the two sides has ended it. */
  readonly callable: boolean

  /** Lets requests in progress finish and output leave, then closes. */
  close(): Promise<void>
  /** Closes at once; calls in progress fail with `reason`. */
  destroy(reason: Error): Promise<void>
}
