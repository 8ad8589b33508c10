import { isDeepStrictEqual } from 'node:util'
import type { Logger } from '../../../engine/base/logger.ts'
import type { Credentials } from '../../protocol/request-signature.ts'
import { isMutualTls } from '../../remoting/exposure.ts'
import type { Capability } from '../base/capability.ts'
import type { RequestGuard, Route } from '../base/routes.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { Table } from '../base/table.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { AccessGuard } from './access-guard.ts'
import { accessChanges, accessRoutes } from './access-routes.ts'
import type { AccessTables } from './access-tables.ts'
import type { FrameGuard } from './frames/frame-guard.ts'
import type { SlaveAccess } from './slave-access.ts'
import { userTable } from './user-table.ts'

export interface AccessControlParts {
  readonly config: BrokerConfig
  readonly access: AccessTables
  readonly guard: AccessGuard
  readonly slaveAccess: SlaveAccess
  /** Undefined while access is open to all, and where WebAssembly cannot run. */
  readonly frameGuard: FrameGuard | undefined
  /** Whether this broker has a master, slaves or other shards beside it. */
  readonly isReplicated: () => boolean
  readonly logger: Logger
}

/** The settings that declare Super users. */
const DECLARED_USERS = [
  { field: 'initAuthenticationUser', key: 'initAuthenticationUser' },
  { field: 'innerClientCredentials', key: 'innerClientAuthenticationCredentials' },
] as const

/** Users, their policies, and the check of each request. */
export class AccessControl implements Capability {
  readonly routes: readonly Route[]
  readonly decisionRoutes: readonly Route[]
  readonly tables: readonly Table[]
  /** Undefined while access is open to all. The fast path asks the same {@link FrameGuard}. */
  readonly requestGuard: RequestGuard | undefined
  readonly #parts: AccessControlParts
  /** By field. A shard gets earlier changes again, which must not bring back a deleted user. */
  readonly #declared = new Map<string, Credentials>()

  constructor(parts: AccessControlParts) {
    const { access, guard, frameGuard } = parts
    this.#parts = parts
    const guarded = ([code, answer]: Route): Route => [
      code,
      (request, connection) => {
        guard.checkAdministration(request, connection)
        return answer(request, connection)
      },
    ]
    this.routes = accessRoutes(access).map(guarded)
    this.decisionRoutes = accessChanges(access, parts.isReplicated).map(guarded)
    const addFirstUsers = () => this.#declareUsers(DECLARED_USERS)
    this.tables = [userTable(parts, addFirstUsers)]
    addFirstUsers()
    if (!guard.isOn) {
      const check = parts.slaveAccess.noteRequest.bind(parts.slaveAccess)
      const open = { passes: () => true, wouldPass: () => true, check }
      if (isMutualTls(parts.config.tls)) this.requestGuard = open
      return
    }
    this.requestGuard = {
      passes: (frame, connection) => frameGuard?.passes(frame, connection) ?? false,
      wouldPass: (request, connection) => guard.wouldPass(request, connection),
      check: (request, connection) => {
        guard.check(request, connection)
        parts.slaveAccess.noteRequest(request, connection)
      },
    }
    this.#warnWithoutAdministrator()
    this.#warnWithoutAccounts()
  }

  /** `accessControl` may change to `enforce`, and the whitelists and declared users may change. */
  onSettingsChange(fields: ReadonlySet<string>): void {
    this.#parts.guard.noteSettingsChange()
    this.#parts.frameGuard?.forget()
    const { config } = this.#parts
    this.#declareUsers(
      DECLARED_USERS.filter(
        ({ field }) => !isDeepStrictEqual(config[field], this.#declared.get(field)),
      ),
    )
    if (fields.has('accessControl')) this.#warnWithoutAdministrator()
  }

  runtimeRows(): RuntimeRows {
    if (!this.#parts.guard.isOn) return []
    return [['accessRefused', String(this.#parts.guard.refusedCount)]]
  }

  /** An existing user stays as it is: an old file must not bring back a revoked password. */
  #declareUsers(settings: readonly (typeof DECLARED_USERS)[number][]): void {
    const { access, config, logger } = this.#parts
    for (const { field, key } of settings) {
      const { accessKey: name, secretKey: password } = config[field]
      this.#declared.set(field, config[field])
      if (name !== '' && access.user(name) === undefined) {
        access.putUser({ name, password, type: 'Super', status: 'enable' })
        logger.info(`created the Super user ${name}`)
      } else if (access.differingPassword(config[field]) !== undefined) {
        logger.warn(
          `the user ${name} keeps its password, which differs from that in ${key}: ` +
            'change it with "agena admin updateUser", or correct the setting',
        )
      }
    }
  }

  #warnWithoutAccounts(): void {
    const { access, config, logger } = this.#parts
    const declared = DECLARED_USERS.map(({ field }) => config[field].accessKey)
    if (!config.aclEnable || access.users.some(({ name }) => !declared.includes(name))) return
    logger.warn(
      'aclEnable turns access control on, but plain_acl.yml is not read: ' +
        'import its accounts with "agena admin importAcl"',
    )
  }

  #warnWithoutAdministrator(): void {
    const { access, logger } = this.#parts
    if (access.hasAdministrator) return
    logger.warn(
      'access control is on, but no Super user exists to create users and ACLs: ' +
        'set initAuthenticationUser',
    )
  }
}
