import { performance } from '../../../engine/base/real-timers.ts'
import type { Peer } from '../../remoting/peer.ts'
import { currentSigner } from '../base/connection-state.ts'
import type { ClientMember } from './client-member.ts'

/** Longer bodies are not kept, to bound the memory for thousands of clients. */
const KEPT_BYTES_MAX = 4096

interface Heartbeat {
  readonly body: Buffer
  readonly member: ClientMember
  /** The version of what it depends on, after it was handled. */
  readonly version: number
}

/**
 * The last heartbeat of each connection. Clients repeat theirs every 30 s. While nothing else has
 * changed, a repeated one only says that the client is still there, and need not be decoded.
 */
export class RepeatedHeartbeats {
  readonly #last = new WeakMap<Peer, Heartbeat>()
  readonly #version: () => number

  /** @param version grows with every change that the effect of a heartbeat depends on */
  constructor(version: () => number) {
    this.#version = version
  }

  /** Renews the client if this is its last heartbeat again. @returns false for any other */
  renew(connection: Peer, body: Buffer): boolean {
    const last = this.#last.get(connection)
    if (last === undefined || last.version !== this.#version() || !last.body.equals(body)) {
      return false
    }
    if (last.member.signer !== currentSigner(connection)) return false
    last.member.seenMs = performance.now()
    return true
  }

  /** Keeps a heartbeat that was handled. @param member made of it, in all groups of the client */
  keep(member: ClientMember, body: Buffer): void {
    const { connection } = member
    if (body.length > KEPT_BYTES_MAX) this.#last.delete(connection)
    else this.#last.set(connection, { body: Buffer.from(body), member, version: this.#version() })
  }
}
