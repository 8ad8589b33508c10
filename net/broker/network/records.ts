/** What the event loop and a network thread tell each other. The README has the rules. */
import { KIB } from '../../../engine/base/units.ts'
import type { HandshakeRules } from '../../remoting/tls/handshakes.ts'
import type { SigningKey } from '../access/frames/key-table.ts'
import type { ChannelRecord } from './channel.ts'
import type { WakePipe } from './wake-pipe.ts'

/** A thread stops reading a socket when the event loop has not consumed this much of its input. */
export const INPUT_WINDOW_BYTES = 256 * KIB
/**
 * This much copied output counts as sent without a confirmation, as in the kernel's buffer. Most
 * acknowledgements then need no report.
 */
export const UNCONFIRMED_BYTES_MAX = 16 * KIB

/** To the thread. */
export const Command = Object.freeze({
  /** Send the payload. */
  SEND: 0,
  /** Send `count` bytes at `address`. They stay there until the next confirmation, or the close. */
  SEND_LENT: 1,
  /** Report when all earlier output is written. */
  CONFIRM: 2,
  /** `count` bytes of input are consumed. */
  CONSUMED: 3,
  /** Report the progress of the output. */
  PROBE: 4,
  /** End the output, and confirm that. */
  END: 5,
  CLOSE: 6,
  /** The input consists of remoting's frames. */
  EXPECT_FRAMES: 7,
  /** Send the payload, which responds to a `SEND` of `count` bytes. Those are consumed. */
  RESPOND: 8,
  /** Return a second descriptor. */
  RECALL: 9,
  /** Close the thread's descriptor when all output is written. None follows. */
  RELEASE: 10,
} as const)
export type Command = (typeof Command)[keyof typeof Command]

/** A thread, as the senders of its commands see it. */
export interface Commander {
  /** For the next command. */
  readonly record: ChannelRecord<Command>
  command(record: ChannelRecord<Command>): void
}

/** To the event loop. */
export const Report = Object.freeze({
  /** The thread has its own descriptor, and accepts commands for the socket. */
  ADOPTED: 0,
  /** The TLS handshake, if any, has succeeded. */
  READY: 1,
  /** The first `count` bytes of the payload are input. The scans of some frames may follow. */
  RECEIVED: 2,
  CONFIRMED: 3,
  /** `count` changes when the peer takes output. */
  PROGRESS: 4,
  /** The peer has ended the input. */
  ENDED: 5,
  /** The last report of a socket. A payload describes its error. */
  CLOSED: 6,
  /** The thread has waited `count` ms for room in the channel. */
  WAITED: 7,
  /** Like `RECEIVED`, for one send that expects a response, from a peer that reads those. */
  SEND: 8,
  /** `count` is a descriptor for the event loop, or -1 if none is free. */
  RETURNED: 9,
  /** The thread's first report. */
  STARTED: 10,
} as const)
export type Report = (typeof Report)[keyof typeof Report]

export function isInput(kind: Report): boolean {
  return kind === Report.RECEIVED || kind === Report.SEND
}

export interface ThreadSetup {
  readonly name: string
  readonly commands: SharedArrayBuffer
  readonly reports: SharedArrayBuffer
  readonly commandPipe: WakePipe
  readonly reportPipe: WakePipe
}

/** To the thread, for what does not fit into a record. */
export type ThreadMessage = Adoption | KeyUpdate

/** For the verification of signatures. */
export interface KeyUpdate {
  readonly keys: readonly SigningKey[]
  /** Whether they replace all earlier ones. */
  readonly isFresh: boolean
}

/** Gives a socket to the thread. */
export interface Adoption {
  readonly id: number
  /** The event loop keeps it open until the first report. */
  readonly descriptor: number
  readonly tls: TlsStart | undefined
}

export interface TlsStart {
  readonly firstBytes: Uint8Array
  readonly protocol: HandshakeRules['protocol']
  /** Undefined while they are the same as for the last socket of this protocol. */
  readonly rules: HandshakeRules | undefined
}
