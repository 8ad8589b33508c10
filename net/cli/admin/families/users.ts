import type { BrokerTarget } from '../../../client/admin/index.ts'
import type { UserInfo } from '../../../protocol/access.ts'
import { format } from '../java-format.ts'
import { optional, required, subcommand } from '../subcommand.ts'
import { changeAll, comparedTables, found, TARGET_NAMES, TARGET_OPTIONS } from '../targets.ts'
import { BROKER_ADDRESS, NAMES, TEXT, wordLike } from '../value-kinds.ts'

const ROW = '%-16s  %-22s  %-22s  %-22s'
const HEAD = format(ROW, '#UserName', '#Password', '#UserType', '#UserStatus')
const USER_TYPE = wordLike('Super', 'Normal')
const USERNAME = required('u', 'username', 'name of the user', TEXT)

export const userCommands = [
  subcommand({
    name: 'createUser',
    about: 'Creates a user.',
    options: {
      ...TARGET_OPTIONS,
      username: USERNAME,
      password: required('p', 'password', 'password of the user', TEXT),
      userType: optional('t', 'userType', 'Super may do everything; default Normal', USER_TYPE),
    },
    oneOf: TARGET_NAMES,
    ask: (admin, { password, username, userType, ...target }, context) => {
      const user = { username, password, userType, userStatus: undefined }
      return changeAll(admin, target, context, (broker) => admin.access.createUser(broker, user))
    },
    text: (brokers) => brokers.map((broker) => `create user to ${broker} success.`),
  }),
  subcommand({
    name: 'updateUser',
    about: 'Changes the password, type or status of a user.',
    options: {
      ...TARGET_OPTIONS,
      username: USERNAME,
      password: optional('p', 'password', 'new password', TEXT),
      userType: optional('t', 'userType', 'new type', USER_TYPE),
      userStatus: optional('s', 'userStatus', 'new status', wordLike('enable', 'disable')),
    },
    oneOf: [...TARGET_NAMES, ['password', 'userType', 'userStatus']],
    ask: (admin, { broker, cluster, ...user }, context) =>
      changeAll(admin, { broker, cluster }, context, (one) => admin.access.updateUser(one, user)),
    text: (brokers) => brokers.map((broker) => `update user to ${broker} success.`),
  }),
  subcommand({
    name: 'deleteUser',
    about: 'Deletes a user.',
    options: { ...TARGET_OPTIONS, username: USERNAME },
    oneOf: TARGET_NAMES,
    ask: (admin, { username, ...target }, context) =>
      changeAll(admin, target, context, (broker) => admin.access.deleteUser(broker, username)),
    text: (brokers) => brokers.map((broker) => `delete user to ${broker} success.`),
  }),
  subcommand({
    name: 'getUser',
    about: 'Shows a user.',
    options: { ...TARGET_OPTIONS, username: USERNAME },
    oneOf: TARGET_NAMES,
    ask: async (admin, { username, ...target }, context) => {
      const read = async (broker: BrokerTarget) => [await admin.access.user(broker, username)]
      const tables = await comparedTables(admin, target, context, read, describeUser)
      return tables.flatMap(({ entries }) => entries)[0]
    },
    text: (user) => (user === undefined ? [] : [HEAD, userRow(user)]),
  }),
  subcommand({
    name: 'listUser',
    about: 'Lists users.',
    options: {
      ...TARGET_OPTIONS,
      filter: optional('f', 'filter', 'only names with this part', TEXT),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { filter, ...target }, context) => {
      const read = (broker: BrokerTarget) => admin.access.users(broker, filter)
      const tables = await comparedTables(admin, target, context, read, describeUser)
      const first = tables.find(({ entries }) => entries.length > 0)
      return { broker: first?.broker, users: first?.entries ?? [] }
    },
    text: ({ broker, users }, { cluster }) => {
      if (users.length === 0) return []
      const source = cluster === undefined ? [] : [`get user from ${broker} success.`]
      return [HEAD, ...users.map(userRow), ...source]
    },
  }),
  subcommand({
    name: 'copyUser',
    about: 'Copies users from one broker to another, also from Apache RocketMQ to Agena.',
    options: {
      from: required('f', 'fromBroker', 'broker to copy from', BROKER_ADDRESS),
      to: required('t', 'toBroker', 'broker to copy to', BROKER_ADDRESS),
      usernames: optional('u', 'usernames', 'only these users', NAMES),
    },
    ask: async (admin, { from, to, usernames }, context) => {
      const users = await (usernames === undefined
        ? admin.access.users(from)
        : found(usernames, context, (username) => admin.access.user(from, username)))
      for (const user of users) {
        const isKnown = (await admin.access.user(to, user.username ?? '')) !== undefined
        if (isKnown) await admin.access.updateUser(to, user)
        else await admin.access.createUser(to, user)
      }
      return users.map(({ username }) => username)
    },
    text: (usernames, { from, to }) =>
      usernames.map((username) => `copy user of ${username} from ${from} to ${to} success.`),
  }),
]

function describeUser(user: UserInfo) {
  return [`the user ${user.username}`, [userRow(user)]] as const
}

function userRow({ password, username, userStatus, userType }: UserInfo): string {
  return format(ROW, username, password, userType, userStatus)
}
