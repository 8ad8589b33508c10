/**
 * Decides who may change the routes, the elections and the settings of a name server:
 *
 * - the hosts of `brokerAllowedHosts`,
 * - whoever signs with the password of `innerClientAuthenticationCredentials`,
 * - and the users whom a registered broker permits it, since only brokers have users.
 *
 * Reading needs no permission, as in RocketMQ.
 */
import { describeError } from '../../engine/base/errors.ts'
import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import { encodePermissionQuery, REGISTRATION_REQUESTS } from '../protocol/name-server-access.ts'
import { RequestCode } from '../protocol/request-code.ts'
import { ACCESS_KEY, hasSignatureOf } from '../protocol/request-signature.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { isWithin } from '../remoting/address-ranges.ts'
import type { Connection } from '../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../remoting/remoting-command.ts'
import { type AccessRules, isEnforced } from './access-rules.ts'
import type { NameServerContext, NameServerHandler } from './name-server-context.ts'

/** Together, the attempts take less than the 3 s that admin tools wait. */
const BROKER_TIMEOUT_MS = 800
const SILENT_BROKERS_MAX = 3
const REMEDY =
  'sign it as a Super user (for a broker: innerClientAuthenticationCredentials), or list the ' +
  'host in brokerAllowedHosts (with agena standalone: haAllowedHosts)'

export class NameServerGuard {
  /** Replaced to follow the settings of the brokers of the same command. */
  rules = (): AccessRules => this.#context.settings.current
  readonly #context: NameServerContext
  readonly #log: LimitedLogger
  /** Connections of brokers that have authenticated. They outlast a change of the password. */
  readonly #brokers = new WeakSet<Connection>()

  constructor(context: NameServerContext) {
    this.#context = context
    this.#log = new LimitedLogger(context.settings.current.logger)
  }

  /** The handler for those who may make a change. */
  around(handler: NameServerHandler): NameServerHandler {
    return (context, request, connection) => {
      if (this.#isAdmitted(request, connection)) return handler(context, request, connection)
      return this.#rejectionOf(request, connection).then((why) =>
        why === undefined
          ? handler(context, request, connection)
          : this.#reject(request, connection, why),
      )
    }
  }

  #isAdmitted(request: RemotingCommand, connection: Connection): boolean {
    // First, so that a broker can vouch for users as soon as the guard is turned on.
    if (this.#isBroker(request, connection)) return true
    const rules = this.rules()
    if (rules.accessControl !== 'report' && !isEnforced(rules)) return true
    if (isWithin(connection.remoteHost, rules.brokerAllowedHosts)) return true
    if (rules.accessControl !== 'report') return false
    // Waiting for a broker could reorder requests that pass in any case.
    void this.#rejectionOf(request, connection).then((why) => {
      if (why === undefined) return
      this.#log.warn(connection.remoteHost, `would be rejected: ${why}: ${REMEDY}`)
    })
    return true
  }

  #isBroker(request: RemotingCommand, connection: Connection): boolean {
    if (this.#brokers.has(connection) && REGISTRATION_REQUESTS.has(request.code)) return true
    const { secretKey } = this.#context.settings.current.innerClientCredentials
    if (secretKey === '' || !hasSignatureOf(request, secretKey)) return false
    this.#brokers.add(connection)
    return true
  }

  /** Undefined if a broker permits the request. Never rejects. */
  async #rejectionOf(
    request: RemotingCommand,
    connection: Connection,
  ): Promise<string | undefined> {
    const { remoteHost: sourceHost } = connection
    const what = `request ${request.code} from ${sourceHost}`
    if (!request.extFields.has(ACCESS_KEY)) return `${what} is not signed (AccessKey)`
    let rejection = `the signature of ${what} is wrong, or no broker is there to verify it`
    let silentCount = 0
    for (const broker of this.#context.seenKeepers) {
      // A broker that was admitted without a guard must not vouch for itself, nor for others.
      if (!this.#isTrusted(broker)) continue
      try {
        const query = encodePermissionQuery({ request, sourceHost })
        const { code, remark } = await broker.invoke(query, BROKER_TIMEOUT_MS)
        if (code === ResponseCode.NO_PERMISSION) rejection = remark ?? rejection
        if (code !== ResponseCode.SUCCESS) continue
        // A registration over a closed connection would stay until its heartbeat timeout.
        const isRegistration = request.code === RequestCode.REGISTER_BROKER
        if (isRegistration && connection.status !== 'open') return `${what} has lost its connection`
        if (REGISTRATION_REQUESTS.has(request.code)) this.#brokers.add(connection)
        return undefined
      } catch (error) {
        rejection = `no broker has verified ${what}: ${describeError(error)}`
        silentCount += 1
        if (silentCount === SILENT_BROKERS_MAX) break
      }
    }
    return rejection
  }

  #isTrusted(broker: Connection): boolean {
    return this.#brokers.has(broker) || isWithin(broker.remoteHost, this.rules().brokerAllowedHosts)
  }

  #reject(request: RemotingCommand, connection: Connection, why: string): RemotingCommand {
    const remark = `${why}: ${REMEDY}`
    this.#log.warn(connection.remoteHost, `rejected: ${remark}`)
    // It may have registered before the guard was turned on.
    if (request.code === RequestCode.REGISTER_BROKER) {
      const { departed, table } = this.#context
      for (const departure of table.ownerGone(connection)) departed(departure, 'it is rejected')
    }
    return createResponse(request, ResponseCode.NO_PERMISSION, { remark })
  }
}
