import type { Connection } from './connection.ts'
import type { RawFrame } from './frame-splitter.ts'
import type { RemotingCommand } from './remoting-command.ts'

/**
 * Answers one request; undefined sends no response, and neither does a one-way request. The handler
 * may keep the request and its body.
 *
 * A thrown error becomes a response with its message as the remark. The code is the error's
 * `responseCode`, or SYSTEM_ERROR (1) without one.
 */
export type RequestHandler = (
  request: RemotingCommand,
  connection: Connection,
) => RemotingCommand | undefined | Promise<RemotingCommand | undefined>

/** The connection keeps the frame, and reads no further until {@link Connection.retryHeld}. */
export const HELD: unique symbol = Symbol('held')

/** A {@link RequestHandler} that applies backpressure when it has no room. */
export interface HoldingHandler {
  (request: RemotingCommand, connection: Connection): ReturnType<RequestHandler> | typeof HELD
  /**
   * The body is not copied for it, and is valid only during the call. A held request
   * would be copied again for each retry.
   * @default false
   */
  readonly borrowsBody?: boolean | undefined
  /** Gets a request before its turn, see {@link Connection.previewHeld}. */
  readonly preview?: ((request: RemotingCommand, connection: Connection) => void) | undefined
}

/** The result of a {@link HotHandler}. */
export const HotOutcome = Object.freeze({
  /** The handler answers the request, now or later. */
  HANDLED: 0,
  /** The frame goes to the handler of its request code. */
  DECLINED: 1,
} as const)
export type HotOutcome = (typeof HotOutcome)[keyof typeof HotOutcome]

/**
 * Gets every frame first, responses included. Its bytes are valid only during the call. It must not
 * throw, whatever a peer sends.
 */
export type HotHandler = (frame: RawFrame, connection: Connection) => HotOutcome

/**
 * Handles the first frames of received bytes in one step. They may end with an unfinished frame.
 * @returns the position of the first frame that it leaves to {@link HotHandler}
 */
export type BurstHandler = (
  buffer: Buffer,
  start: number,
  end: number,
  connection: Connection,
) => number

/** The handlers of a server or client. */
export interface RequestRoutes {
  /** The handler of a request code. Without one, the answer is REQUEST_CODE_NOT_SUPPORTED. */
  route(code: number): HoldingHandler | undefined
  readonly hot?: HotHandler
  readonly burst?: BurstHandler
  /** Requests that a server accepts beyond its connection limit. @default none */
  readonly reservedCodes?: ReadonlySet<number>
  /** Name of the peer, to log beside its address. */
  nameOf?(connection: Connection): string | undefined
  onConnect?(connection: Connection): void
  /** Called once when a connection is gone, with the reason unless it was closed normally. */
  onClose?(connection: Connection, reason: Error | undefined): void
}
