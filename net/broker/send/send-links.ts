import { LINK_BROKEN, type SendLink, WAVE_COUNT_MAX } from '../../protocol/linked-send.ts'
import type { Peer } from '../../remoting/peer.ts'
import { BrokerError } from '../base/broker-error.ts'

/** Which sends of a connection's latest wave are appended, see `protocol/linked-send.ts`. */
export class SendLinks {
  static readonly #byPeer = new WeakMap<Peer, SendLinks>()
  #wave = 0
  #place = 0
  readonly #appended = new Uint8Array(WAVE_COUNT_MAX)

  static of(peer: Peer): SendLinks {
    return SendLinks.#byPeer.getOrInsertComputed(peer, () => new SendLinks())
  }

  /** @throws {BrokerError} unless the predecessor is appended */
  check({ after, place, wave }: SendLink): void {
    if (wave !== this.#wave) this.forget()
    this.#wave = wave
    this.#place = place
    if (after === undefined || this.#appended[after] === 1) return
    throw new BrokerError(LINK_BROKEN, 'the message before this one is not stored')
  }

  /** For the send that was checked last. */
  noteAppended(): void {
    this.#appended[this.#place] = 1
  }

  forget(): void {
    this.#appended.fill(0)
  }
}
