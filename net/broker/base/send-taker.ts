/** Sends that reach the fast path without their connections, see network/shortcuts.ts. */
import type { RemotingCommand } from '../../remoting/remoting-command.ts'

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

export interface SendTaker {
  /** @returns false when no send can be taken at the moment */
  begin(): boolean
  /** @returns false when the send is left to its connection */
  take(send: OfferedSend): boolean
  end(senders: Senders): void
}
