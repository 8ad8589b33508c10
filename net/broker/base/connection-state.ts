import { hostOf } from '../../../engine/format/host.ts'
import type { Peer } from '../../remoting/peer.ts'

/** The user with whose password a request was signed. */
export interface Signer {
  readonly name: string
  readonly password: string
  readonly credentialsId?: string | undefined
}

/** Where a request came from. */
export interface Sender {
  readonly connection: Peer
  /** Undefined without a valid signature, and without access control. */
  readonly signer?: Signer | undefined
}

/** State that the broker keeps with each connection. */
export interface ConnectionState {
  /** The peer's address and port as records store them. */
  readonly bornHost: Buffer
  /** Bytes of its sends that are not flushed and answered yet. */
  waitingBytes: number
  /** When its sends began to be held back, by `performance.now()`; 0 while they are accepted. */
  heldSinceMs: number
  /** When one of them was last held back, by `performance.now()`. */
  heldNotedMs: number
  /** See {@link currentSigner}. */
  signer: Signer | undefined
}

/** The state of a connection, which is made at its first use. */
export function connectionState(connection: Peer): ConnectionState {
  const known = connection.attachment as ConnectionState | undefined
  if (known !== undefined) return known
  const bornHost = hostOf(connection.remoteHost, connection.remotePort)
  const state = { bornHost, waitingBytes: 0, heldSinceMs: 0, heldNotedMs: 0, signer: undefined }
  connection.attachment = state
  return state
}

/** The signer of the request that is being handled. A handler reads it before its first `await`. */
export function currentSigner({ attachment }: Peer): Signer | undefined {
  return (attachment as ConnectionState | undefined)?.signer
}

/** Whether a change of access concerns a sender. See `Capability.onAccessChange`. */
export function isAffected({ signer }: Sender, userName: string | undefined): boolean {
  return userName === undefined || signer?.name === userName
}
