/** The entry of a broker's fast path. What it does not take goes to the routes. */
import type { RemotingCommand } from './remoting-command.ts'
import type { BurstHandler } from './request-routes.ts'

/** The connections of the sends that were taken together. Each gets one response, in that order. */
export interface Senders {
  /** Responds to the next one. */
  send(response: RemotingCommand): void
  /** Responds to all. The bytes are valid only during the call. */
  sendFrames(bytes: Buffer, start: number, end: number): void
}

/** A send that expects a response. Its positions are in the memory of the scanner. */
export interface OfferedSend {
  at: number
  end: number
  bornHostAt: number
  bornHostBytes: number
  /** Of the sends of its connection that have no response yet. */
  waitingBytes: number
}

export interface SendIntake {
  /** For the sends of one connection. */
  readonly takeBurst: BurstHandler
  /**
   * These three are for the sends of many, which pass their connections by.
   * @returns false when no send can be taken at the moment
   */
  begin(): boolean
  /** @returns false when the send is left to its connection */
  take(send: OfferedSend): boolean
  end(senders: Senders): void
}
