/** One sign-in. It ends with its user, its password or its time, and nothing brings it back. */
import { describeError } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { toError } from '../../engine/base/realms.ts'
import { within } from '../../engine/base/within.ts'
import { ClientError, type ClusterBroker } from '../client/admin/index.ts'
import { CREDENTIALS_ID_ROW } from '../protocol/access.ts'
import { accessFailureIn } from '../protocol/access-failure.ts'
import type { Workspace } from './workspace.ts'

export const SESSION_SECONDS = 12 * 3600
/** A broker that hangs must not keep the page from showing that. */
const CHECK_MS_MAX = 2_000

export class Session {
  readonly workspace: Workspace
  readonly #endMs = performance.now() + SESSION_SECONDS * 1000
  readonly #ending = new AbortController()
  /** By broker name. They tell a user from a later one with the same name and password. */
  readonly #credentialsIds = new Map<string, string | undefined>()
  #check: Promise<unknown> | undefined
  #closing: Promise<void> | undefined

  constructor(workspace: Workspace) {
    this.workspace = workspace
  }

  /** Aborts when the session ends. */
  get signal(): AbortSignal {
    return this.#ending.signal
  }

  get hasEnded(): boolean {
    return this.signal.aborted || performance.now() >= this.#endMs
  }

  /**
   * Asks all masters about the credentials, and resolves when the first has accepted them. One that
   * hangs thus delays nothing, and can still end the session later.
   * @throws {ClientError} the first master's, when none accepts them
   */
  async authenticate(): Promise<void> {
    const masters = await this.workspace.admin.masters()
    if (masters.length === 0) return
    await Promise.any(masters.map((broker) => this.#authenticateAt(broker))).catch(
      ({ errors }: AggregateError) => Promise.reject(toError(errors[0])),
    )
  }

  /** Ends the session if its user or password is gone. An outage does not end it. */
  async verify(): Promise<void> {
    if (!this.hasEnded) await (this.#check ??= within(CHECK_MS_MAX, this.#checkCredentials()))
    if (this.hasEnded) void this.end()
  }

  /** Never rejects. */
  end(): Promise<void> {
    const { workspace } = this
    this.#ending.abort()
    this.#closing ??= workspace.close().catch((error: unknown) => {
      workspace.logger.warn(`console: cannot close a session: ${describeError(error)}`)
    })
    return this.#closing
  }

  /** A broker that has never known the user ends no session. */
  async #authenticateAt(broker: ClusterBroker): Promise<void> {
    const ids = this.#credentialsIds
    try {
      const id = (await this.workspace.admin.brokers.runtime(broker)).get(CREDENTIALS_ID_ROW)
      if (ids.getOrInsert(broker.brokerName, id) !== id) this.#ending.abort()
    } catch (error) {
      const isRejected = accessFailureIn(describeError(error)) === 'authentication'
      if (isRejected && ids.has(broker.brokerName)) this.#ending.abort()
      throw error
    }
  }

  async #checkCredentials(): Promise<void> {
    try {
      await this.authenticate()
    } catch (error) {
      // No master responds, or `#authenticateAt` has ended the session.
      if (!(error instanceof ClientError)) throw error
    } finally {
      this.#check = undefined
    }
  }
}
