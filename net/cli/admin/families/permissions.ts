import type { BrokerTarget } from '../../../client/admin/index.ts'
import type { AclInfo } from '../../../protocol/access.ts'
import { format, shown } from '../java-format.ts'
import { optional, required, subcommand } from '../subcommand.ts'
import { changeAll, comparedTables, found, TARGET_NAMES, TARGET_OPTIONS } from '../targets.ts'
import { BROKER_ADDRESS, NAMES, TEXT, wordLike } from '../value-kinds.ts'

const ROW = '%-16s  %-10s  %-22s  %-20s  %-24s  %-10s'
const HEAD = format(
  ROW,
  '#Subject',
  '#PolicyType',
  '#Resource',
  '#Actions',
  '#SourceIp',
  '#Decision',
)
const SUBJECT = required('s', 'subject', 'the user, as User:NAME', TEXT)
const POLICY_OPTIONS = {
  ...TARGET_OPTIONS,
  subject: SUBJECT,
  resources: required('r', 'resources', 'Topic:NAME, Group:PREFIX*, Cluster:NAME or *', NAMES),
  actions: required('a', 'actions', 'Pub, Sub, Create, Update, Delete, Get, List or All', NAMES),
  decision: required('d', 'decision', 'whether they are allowed', wordLike('Allow', 'Deny')),
  sourceIps: optional('i', 'sourceIp', 'only from these addresses or networks', NAMES),
} as const

export const permissionCommands = [
  subcommand({
    name: 'createAcl',
    about: 'Creates an ACL, which allows or denies actions of a user.',
    options: POLICY_OPTIONS,
    oneOf: TARGET_NAMES,
    ask: (admin, { broker, cluster, ...policy }, context) => {
      const acl = aclOf(policy)
      return changeAll(admin, { broker, cluster }, context, (one) => {
        return admin.access.createAcl(one, acl)
      })
    },
    text: (brokers) => brokers.map((broker) => `create acl to ${broker} success.`),
  }),
  subcommand({
    name: 'updateAcl',
    about: 'Changes the ACL of a user for some resources.',
    options: POLICY_OPTIONS,
    oneOf: TARGET_NAMES,
    ask: (admin, { broker, cluster, ...policy }, context) => {
      const acl = aclOf(policy)
      return changeAll(admin, { broker, cluster }, context, (one) => {
        return admin.access.updateAcl(one, acl)
      })
    },
    text: (brokers) => brokers.map((broker) => `update acl to ${broker} success.`),
  }),
  subcommand({
    name: 'deleteAcl',
    about: 'Deletes the ACL of a user.',
    options: {
      ...TARGET_OPTIONS,
      subject: SUBJECT,
      resource: optional('r', 'resources', 'only for this resource', TEXT),
    },
    oneOf: TARGET_NAMES,
    ask: (admin, { resource, subject, ...target }, context) =>
      changeAll(admin, target, context, (broker) => {
        return admin.access.deleteAcl(broker, subject, resource)
      }),
    text: (brokers) => brokers.map((broker) => `delete acl to ${broker} success.`),
  }),
  subcommand({
    name: 'getAcl',
    about: 'Shows the ACL of a user.',
    options: { ...TARGET_OPTIONS, subject: SUBJECT },
    oneOf: TARGET_NAMES,
    ask: async (admin, { subject, ...target }, context) => {
      const read = async (broker: BrokerTarget) => [await admin.access.acl(broker, subject)]
      const tables = await comparedTables(admin, target, context, read, describeAcl)
      return tables.flatMap(({ entries }) => entries)
    },
    text: (acls) => acls.flatMap((acl) => [HEAD, ...aclRows(acl)]),
  }),
  subcommand({
    name: 'listAcl',
    about: 'Lists ACLs.',
    options: {
      ...TARGET_OPTIONS,
      subject: optional('s', 'subject', 'only users with this part', TEXT),
      resource: optional('r', 'resource', 'only resources with this part', TEXT),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { resource, subject, ...target }, context) => {
      const read = (broker: BrokerTarget) => admin.access.acls(broker, { resource, subject })
      const tables = await comparedTables(admin, target, context, read, describeAcl)
      return tables.map(({ entries }) => entries)
    },
    text: (brokers) =>
      brokers.flatMap((acls) => (acls.length === 0 ? [] : [HEAD, ...acls.flatMap(aclRows)])),
  }),
  subcommand({
    name: 'copyAcl',
    about: 'Copies ACLs from one broker to another, also from Apache RocketMQ to Agena.',
    options: {
      from: required('f', 'fromBroker', 'broker to copy from', BROKER_ADDRESS),
      to: required('t', 'toBroker', 'broker to copy to', BROKER_ADDRESS),
      subjects: optional('s', 'subjects', 'only these users', NAMES),
    },
    ask: async (admin, { from, subjects, to }, context) => {
      const acls = await (subjects === undefined
        ? admin.access.acls(from)
        : found(subjects, context, (subject) => admin.access.acl(from, subject)))
      for (const acl of acls) {
        const isKnown = (await admin.access.acl(to, acl.subject ?? '')) !== undefined
        if (isKnown) await admin.access.updateAcl(to, acl)
        else await admin.access.createAcl(to, acl)
      }
      return acls.map(({ subject }) => subject)
    },
    text: (subjects, { from, to }) =>
      subjects.map((subject) => `copy acl of ${subject} from ${from} to ${to} success.`),
  }),
]

type Entry = AclInfo['policies'][number]['entries'][number]

/** The permissions that the options describe. */
function aclOf(policy: {
  readonly subject: string
  readonly resources: readonly string[]
  readonly actions: readonly string[]
  readonly sourceIps: readonly string[] | undefined
  readonly decision: string
}): AclInfo {
  const { actions, decision, resources, sourceIps, subject } = policy
  const entries = resources.map((resource) => {
    return { resource, actions: [...actions], sourceIps: sourceIps && [...sourceIps], decision }
  })
  return { subject, policies: [{ policyType: undefined, entries }] }
}

function describeAcl(acl: AclInfo) {
  return [`the ACL of ${acl.subject}`, aclRows(acl)] as const
}

function aclRows({ policies, subject }: AclInfo): readonly string[] {
  if (policies.length === 0) return [format(ROW, subject, '', '', '', '', '')]
  return policies.flatMap(({ entries, policyType }) =>
    entries.map(({ actions, decision, resource, sourceIps }: Entry) => {
      return format(ROW, subject, policyType, resource, shown(actions), sourceIps, decision)
    }),
  )
}
