import type { BufferPart, Reservation } from './connection-output.ts'
import type { Peer } from './peer.ts'
import type { ResponseWaiter } from './pending-requests.ts'
import type { RemotingCommand } from './remoting-command.ts'

/** A remoting peer, as the handlers of its requests and the callers of a server use it. */
export interface Connection extends Peer {
  /** Bytes that were sent and that the operating system has not taken yet. */
  readonly unsentBytes: number
  /** Number of calls that wait for a response. */
  readonly pendingCount: number
  /** @internal Grows while the peer sends frames. */
  readonly frameCount: number

  /**
   * Sends a response, or a request without waiting for an answer. The body belongs to the
   * connection from here on. False when the connection is gone.
   * @throws {RemotingError} `REMOTING_HEADER_INVALID` when the header cannot be written
   */
  send(command: RemotingCommand): boolean

  /**
   * Room for `bytes` in the connection's output, to build a frame in place. Every call returns the
   * same object, which is valid until the next call on this connection.
   */
  reserve(bytes: number): Reservation

  /** Sends the first `bytes` of the last {@link reserve}. */
  commit(bytes: number): void

  /**
   * Sends `parts[first..end]` of `buffer` without copying them, as long as the socket takes them.
   * The bytes must stay as they are until `onSent`, which is called once, also when the connection
   * is lost.
   */
  appendParts(
    buffer: Buffer,
    parts: readonly BufferPart[],
    first: number,
    end: number,
    onSent: () => void,
  ): void

  /**
   * Sends `request`, gives it an opaque, and waits for the response.
   * @throws {RemotingError} `REMOTING_TIMEOUT`, `REMOTING_CONNECTION_CLOSED`,
   *   `REMOTING_OVERLOADED`, `REMOTING_HEADER_INVALID`
   */
  invoke(request: RemotingCommand, timeoutMs: number): Promise<RemotingCommand>

  /**
   * {@link invoke} without a promise, for many calls: `waiter` gets the response, or the failure of
   * a request that was sent.
   * @throws {RemotingError} as {@link invoke}, when the request cannot be sent
   */
  call(request: RemotingCommand, timeoutMs: number, waiter: ResponseWaiter): void

  /**
   * Sends `request` as one-way.
   * @throws {RemotingError} `REMOTING_CONNECTION_CLOSED`, `REMOTING_OVERLOADED`,
   *   `REMOTING_HEADER_INVALID`
   */
  invokeOneway(request: RemotingCommand): void

  /** Makes {@link close} wait for a response that is sent after its handler has returned. */
  deferResponse(): void

  /** Ends one {@link deferResponse}. Send the response in the same tick. */
  completeResponse(): void

  /** Offers held frames to their handler again. Must not be called from that handler. */
  retryHeld(): void

  /**
   * @internal Shows the requests behind a held one to their handlers, which can then begin slow
   * work for all of them together. Must not be called from a handler.
   */
  previewHeld(): void

  /** Ends the connection of a peer that does not read its responses, with a warning in the log. */
  cut(code: 'REMOTING_OUTPUT_STALLED' | 'REMOTING_OVERLOADED', why: string): void
}
