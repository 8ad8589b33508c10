import {
  AclInfo,
  AclInfos,
  DeleteAclHeader,
  ListAclsHeader,
  ListUsersHeader,
  SubjectHeader,
  UserHeader,
  UserInfo,
  UserInfos,
} from '../../protocol/access.ts'
import { decodeBody, type JsonShape } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { requireOptions } from '../instance/option-merge.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { requestBody, requestFields } from '../instance/request-content.ts'
import { type AdminCalls, addressOf, type BrokerTarget, isRefusal } from './admin-calls.ts'

/** The permissions to give to a user. */
export interface AclInput {
  /** `User:NAME`. The user must exist. */
  readonly subject: string | undefined
  /**
   * Each entry needs a `resource` such as `Topic:Orders`, `actions` such as `Pub` and `Sub`, and
   * the `decision` `Allow` or `Deny`.
   */
  readonly policies: readonly {
    readonly policyType?: string | undefined
    readonly entries: readonly {
      readonly resource: string
      readonly actions: readonly string[]
      readonly sourceIps?: readonly string[] | undefined
      readonly decision?: string | undefined
    }[]
  }[]
}

/** Options of `access.acls`. */
export interface AclFilter {
  /** Part of the subject, such as `alice`. @default all */
  readonly subject?: string | undefined
  /** Part of the resource, such as `Topic:Orders`. @default all */
  readonly resource?: string | undefined
}

/**
 * Users and their permissions. Each broker has its own; replicas copy them from their master. Every
 * method may fail as any request.
 */
export class AccessAdmin {
  readonly #calls: AdminCalls

  /** @internal */
  constructor(calls: AdminCalls) {
    this.#calls = calls
  }

  /** Creates a user. */
  async createUser(broker: BrokerTarget, user: UserInfo): Promise<void> {
    await this.#putUser(broker, RequestCode.AUTH_CREATE_USER, user)
  }

  /** Changes a user. What is missing in `user` stays as it is. */
  async updateUser(broker: BrokerTarget, user: UserInfo): Promise<void> {
    await this.#putUser(broker, RequestCode.AUTH_UPDATE_USER, user)
  }

  /** Deletes a user. */
  async deleteUser(broker: BrokerTarget, username: string): Promise<void> {
    const extFields = requestFields(UserHeader, { username })
    await this.#calls.broker(broker, RequestCode.AUTH_DELETE_USER, { extFields })
  }

  /** A user; undefined when there is none of this name. */
  async user(broker: BrokerTarget, username: string): Promise<UserInfo | undefined> {
    const extFields = requestFields(UserHeader, { username })
    return this.#find(broker, RequestCode.AUTH_GET_USER, extFields, UserInfo)
  }

  /** The users whose names contain `filter`. */
  async users(broker: BrokerTarget, filter = ''): Promise<readonly UserInfo[]> {
    const extFields = requestFields(ListUsersHeader, { filter })
    return (await this.#find(broker, RequestCode.AUTH_LIST_USER, extFields, UserInfos)) ?? []
  }

  /** Adds entries to a user's ACL. An entry replaces the one for the same resource. */
  async createAcl(broker: BrokerTarget, acl: AclInput): Promise<void> {
    await this.#putAcl(broker, RequestCode.AUTH_CREATE_ACL, acl)
  }

  /** Has the same effect as {@link createAcl}. */
  async updateAcl(broker: BrokerTarget, acl: AclInput): Promise<void> {
    await this.#putAcl(broker, RequestCode.AUTH_UPDATE_ACL, acl)
  }

  /**
   * Deletes policies of a subject.
   * @param resource only for this resource. @default all
   */
  async deleteAcl(broker: BrokerTarget, subject: string, resource?: string): Promise<void> {
    const extFields = requestFields(DeleteAclHeader, { subject, resource: resource ?? '' })
    await this.#calls.broker(broker, RequestCode.AUTH_DELETE_ACL, { extFields })
  }

  /** The policies of a subject, such as `User:alice`; undefined when it has none. */
  async acl(broker: BrokerTarget, subject: string): Promise<AclInfo | undefined> {
    const extFields = requestFields(SubjectHeader, { subject })
    return this.#find(broker, RequestCode.AUTH_GET_ACL, extFields, AclInfo)
  }

  /** The policies of all subjects that the filter matches. */
  async acls(broker: BrokerTarget, filter: AclFilter = {}): Promise<readonly AclInfo[]> {
    requireOptions(filter)
    const { resource = '', subject = '' } = filter
    const header = { subjectFilter: subject, resourceFilter: resource }
    const extFields = requestFields(ListAclsHeader, header)
    return (await this.#find(broker, RequestCode.AUTH_LIST_ACL, extFields, AclInfos)) ?? []
  }

  async #putUser(broker: BrokerTarget, code: RequestCode, user: UserInfo): Promise<void> {
    const body = requestBody('user', UserInfo, user)
    const extFields = requestFields(UserHeader, { username: user.username ?? '' })
    await this.#calls.broker(broker, code, { extFields, body })
  }

  async #putAcl(broker: BrokerTarget, code: RequestCode, acl: AclInput): Promise<void> {
    const body = requestBody('acl', AclInfo, acl as AclInfo)
    const extFields = requestFields(SubjectHeader, { subject: acl.subject ?? '' })
    await this.#calls.broker(broker, code, { extFields, body })
  }

  /** Reads an answer whose body is empty when nothing was found. */
  async #find<T>(
    broker: BrokerTarget,
    code: RequestCode,
    extFields: Map<string, string>,
    shape: JsonShape<T>,
  ): Promise<T | undefined> {
    try {
      const { body } = await this.#calls.broker(broker, code, { extFields })
      if (body.length === 0) return undefined
      return readAnswer(`broker ${addressOf(broker)}`, () => decodeBody(shape, body))
    } catch (error) {
      const codes = [ResponseCode.USER_NOT_EXIST, ResponseCode.POLICY_NOT_EXIST]
      if (codes.some((missing) => isRefusal(error, missing))) return undefined
      throw error
    }
  }
}
