/**
 * Decides which hosts may replicate the log. The replication protocol has no authentication, but
 * every slave also sends signed requests to the client port. One that a Super user has signed
 * authenticates the slave's host.
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { SLAVE_SOCKET_FIELD } from '../../protocol/exchange-ha-info.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { type Address, formatAddress } from '../../remoting/address.ts'
import { isWithin } from '../../remoting/address-ranges.ts'
import type { Connection } from '../../remoting/connection.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { currentSigner, type Signer } from '../base/connection-state.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { AccessGuard } from './access-guard.ts'

/** Requests that slaves send regularly, and that admin tools do not send. */
const SLAVE_CODES: ReadonlySet<number> = new Set([
  RequestCode.SYNC_TABLES,
  RequestCode.EXCHANGE_BROKER_HA_INFO,
  RequestCode.GET_ALL_DELAY_OFFSET,
  RequestCode.GET_CANCELLED_DELAYS,
  RequestCode.GET_TIMER_CHECK_POINT,
])
/** A request admits new connections for this long. RocketMQ's slaves send one each minute. */
const VALID_MS = 120_000

export interface SlaveAccessParts {
  readonly config: Pick<BrokerConfig, 'accessControl' | 'haAllowedHosts'>
  readonly guard: Pick<AccessGuard, 'isOn' | 'isSuper'>
}

export class SlaveAccess {
  readonly #parts: SlaveAccessParts
  /** The latest request by host, or by the `host:port` of one socket. The oldest comes first. */
  readonly #requests = new Map<string, { readonly signer: Signer; readonly atMs: number }>()
  #onAuthenticated: () => void = () => undefined

  constructor(parts: SlaveAccessParts) {
    this.#parts = parts
  }

  /** Whether hosts that are neither listed nor authenticated are rejected. */
  get isEnforced(): boolean {
    const { accessControl, haAllowedHosts } = this.#parts.config
    return accessControl === 'enforce' || haAllowedHosts.length > 0
  }

  /** Whether slaves can authenticate at all. */
  get canAuthenticate(): boolean {
    return this.#parts.guard.isOn
  }

  /** Replaces the listener for requests that authenticate a slave. */
  onAuthenticated(listener: () => void): void {
    this.#onAuthenticated = listener
  }

  isListed(host: string): boolean {
    const { haAllowedHosts } = this.#parts.config
    return haAllowedHosts.length > 0 && isWithin(host, haAllowedHosts)
  }

  /** The Super user that has recently authenticated the peer of a replication connection. */
  signerOf({ host, port }: Address): Signer | undefined {
    this.#forgetExpired()
    const signers = [formatAddress(host, port), host].map((key) => this.#requests.get(key)?.signer)
    return signers.find((signer) => this.isValid(signer))
  }

  /** Whether a result of {@link signerOf} still is a Super user with the same password. */
  isValid(signer: Signer | undefined): boolean {
    return this.#parts.guard.isSuper(signer)
  }

  /** Call it for each request, after {@link AccessGuard.check}. */
  noteRequest({ code, extFields }: RemotingCommand, connection: Connection): void {
    if (!SLAVE_CODES.has(code)) return
    const signer = currentSigner(connection)
    if (signer === undefined || !this.isValid(signer)) return
    const key = extFields.get(SLAVE_SOCKET_FIELD) ?? connection.remoteHost
    this.#forgetExpired()
    this.#requests.delete(key)
    this.#requests.set(key, { signer, atMs: performance.now() })
    this.#onAuthenticated()
  }

  #forgetExpired(): void {
    const oldestMs = performance.now() - VALID_MS
    for (const [key, { atMs }] of this.#requests) {
      if (atMs >= oldestMs) return
      this.#requests.delete(key)
    }
  }
}
