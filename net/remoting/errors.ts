import { AgenaError } from '../../engine/base/errors.ts'

/** Codes of {@link RemotingError}. */
export type RemotingErrorCode =
  /** An option is missing, malformed or out of range. Correct the one that the message names. */
  | 'REMOTING_OPTION_INVALID'
  /** An address is not `host:port` or `[v6]:port`. Write it in one of these forms. */
  | 'REMOTING_ADDRESS_INVALID'
  /**
   * The server cannot listen on its address, or runs on Bun. Choose a free port and an address of
   * this machine, and use Node.js.
   */
  | 'REMOTING_LISTEN_FAILED'
  /**
   * No connection to the address could be made. Check that the server runs, its `--host`, and the
   * firewall.
   */
  | 'REMOTING_CONNECT_FAILED'
  /**
   * No response came before the deadline. Check the server's load, or allow more time. The request
   * may have taken effect.
   */
  | 'REMOTING_TIMEOUT'
  /**
   * The length words of a frame contradict each other. Check that the peer uses RocketMQ's remoting
   * protocol.
   */
  | 'REMOTING_FRAME_INVALID'
  /**
   * A frame announces more bytes than this side accepts. Send less at once, or raise
   * `frameMaxLength`.
   */
  | 'REMOTING_FRAME_TOO_LARGE'
  /** A peer did not finish a frame within the idle time. Check the peer and the network. */
  | 'REMOTING_FRAME_UNFINISHED'
  /**
   * A header cannot be read, or a command does not fit into one. Check the peer's protocol, and
   * shorten very long fields.
   */
  | 'REMOTING_HEADER_INVALID'
  /**
   * The peer speaks TLS, for which this server has no certificate. Give it one, or turn TLS off in
   * the client.
   */
  | 'REMOTING_TLS_UNSUPPORTED'
  /**
   * The peer does not speak TLS, which this server demands. Turn TLS on in the client; for
   * commands, set `AGENA_TLS=true`.
   */
  | 'REMOTING_TLS_REQUIRED'
  /**
   * A setting for TLS, or a file that it names, cannot be used. Check the certificate, key and
   * password.
   */
  | 'REMOTING_TLS_INVALID'
  /**
   * The connection was lost or closed. Repeat the request if a duplicate does no harm; the peer's
   * log may have the reason.
   */
  | 'REMOTING_CONNECTION_CLOSED'
  /**
   * Nothing was received or sent for the idle time. No action is needed: the next request
   * reconnects.
   */
  | 'REMOTING_CONNECTION_IDLE'
  /** The peer has stopped reading. Check whether its process is blocked or paused. */
  | 'REMOTING_OUTPUT_STALLED'
  /**
   * A limit on bytes or connections is reached. Keep fewer requests in flight, or raise `ulimit -n`
   * for more connections.
   */
  | 'REMOTING_OVERLOADED'
  /** The client or server is closed or closing. Start a new one. */
  | 'REMOTING_CLOSED'

/** A failure between two peers: of a connection, a frame or a call. */
export class RemotingError extends AgenaError<RemotingErrorCode> {
  override readonly name = 'RemotingError'
}
