/** Users and policies, as codes 3001 to 3010 send them (UserInfo, AclInfo). */
import { optional as optionalField, required, withDefault } from './header-table.ts'
import { list, object, optional, type ShapeOf, text } from './json-shape.ts'

/** The header of the requests about one user. */
export const UserHeader = { username: required('string') } as const

/** Java: ListUsersRequestHeader. */
export const ListUsersHeader = { filter: withDefault('string', '') } as const

/** The header of the requests about the policies of one subject, such as `User:alice`. */
export const SubjectHeader = { subject: required('string') } as const

/** Java: DeleteAclRequestHeader. */
export const DeleteAclHeader = {
  ...SubjectHeader,
  policyType: optionalField('string'),
  resource: withDefault('string', ''),
} as const

/** Java: ListAclsRequestHeader. */
export const ListAclsHeader = {
  subjectFilter: withDefault('string', ''),
  resourceFilter: withDefault('string', ''),
} as const

/** Java: UserInfo. In a change, what is missing stays as it is. */
export const UserInfo = object({
  username: optional(text),
  password: optional(text),
  /** `Super` or `Normal`. */
  userType: optional(text),
  /** `enable` or `disable`. */
  userStatus: optional(text),
})
export type UserInfo = ShapeOf<typeof UserInfo>
export const UserInfos = list(UserInfo)

/** The permissions of a subject (Java: AclInfo). */
export const AclInfo = object({
  subject: optional(text),
  policies: list(
    object({
      /** `Custom` or `Default`. */
      policyType: optional(text),
      entries: list(
        object({
          /** `Topic:NAME`, `Group:PREFIX*`, `Cluster:NAME` or `*`. */
          resource: text,
          actions: list(text),
          /** Addresses or networks. Missing for all. */
          sourceIps: optional(list(text)),
          /** `Allow` or `Deny`. */
          decision: optional(text),
        }),
      ),
    }),
  ),
})
export type AclInfo = ShapeOf<typeof AclInfo>
export const AclInfos = list(AclInfo)

/** A row of Agena's runtime table that changes when its reader gets a new account or password. */
export const CREDENTIALS_ID_ROW = 'credentialsId'
