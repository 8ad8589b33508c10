/** Users and their permissions. All masters get the same changes. */
import type { AdminClient, ClusterBroker } from '../../client/admin/index.ts'
import { requestFields } from '../../client/instance/request-content.ts'
import { DeleteAclHeader } from '../../protocol/access.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { TOOLS_GROUP } from '../../protocol/system-topics.ts'
import type { PolicyEntry, UserRow } from '../action-answers.ts'
import type { Actions, Questions } from '../api.ts'
import type { Input } from '../input.ts'
import { alreadyExists, invalid, notFound } from '../refusals.ts'
import { changeMasters, createOnMasters, type Workspace } from '../workspace.ts'
import { removeLimitsOf } from './rate-limits.ts'

const SUPER = 'Super'
const ENABLED = 'enable'
const ALLOW = 'Allow'
const DEFAULT_POLICY = 'Default'
const SUBJECT_PREFIX = 'User:'
const TOPIC = /^(?:[\w%|$-]+\*?|\*)$/
const RESOURCE = /^(\*|(Topic|Group|Cluster):\S+)$/

/** The actions to allow on a broker, by resource. */
type Grants = (broker: ClusterBroker) => Readonly<Record<string, readonly string[]>>

export const accessQuestions: Questions = {
  '/api/access': (workspace) => users(workspace),
}

export const accessActions: Actions = {
  'create-user': (workspace, input) => createUser(workspace, input),
  'delete-user': (workspace, input) => deleteUser(workspace, input),
  permit: (workspace, input) => permit(workspace, input),
  'permit-reading': ({ admin }, input) =>
    allow(admin, input.text('name'), readerGrants(input.text('topic'))),
  forbid: (workspace, input) => forbid(workspace, input),
}

async function users({ admin, watch }: Workspace): Promise<readonly UserRow[]> {
  await watch.start()
  const [broker] = watch.masters
  if (broker === undefined) throw notFound('No master is registered.')
  const [known, acls] = await Promise.all([admin.access.users(broker), admin.access.acls(broker)])
  const bySubject = new Map(acls.map((acl) => [acl.subject, acl.policies]))
  const rows = known.map(({ userStatus, username = '', userType }): UserRow => {
    const policies = bySubject.get(SUBJECT_PREFIX + username) ?? []
    const entries = policies.flatMap(({ entries: own, policyType }) =>
      own.map((entry) => ({ ...entry, isDefault: policyType === DEFAULT_POLICY })),
    )
    return {
      name: username,
      isSuper: userType === SUPER,
      isEnabled: userStatus === undefined || userStatus === ENABLED,
      entries: entries.map(
        ({ actions, decision, isDefault, resource, sourceIps = [] }): PolicyEntry => ({
          isDefault,
          resource,
          actions,
          sourceIps,
          isAllowed: decision === undefined || decision === ALLOW,
        }),
      ),
    }
  })
  return rows.sort((left, right) => (left.name < right.name ? -1 : 1))
}

async function createUser({ admin }: Workspace, input: Input): Promise<object> {
  const [username, password] = [input.text('name'), input.text('password')]
  const userType = input.flag('isSuper') ? SUPER : 'Normal'
  const user = { username, password, userType, userStatus: ENABLED }
  const topic = input.optionalText('topic')
  const grants = topic === undefined || userType === SUPER ? undefined : readerGrants(topic)
  await createOnMasters(admin, {
    find: (broker) => admin.access.user(broker, username),
    isSame: (known) =>
      known.password === password && known.userType === userType && known.userStatus === ENABLED,
    create: (broker) => admin.access.createUser(broker, user),
    taken: () => alreadyExists('The user {name} already exists.', { name: username }),
  })
  return grants === undefined ? {} : allow(admin, username, grants)
}

async function deleteUser({ admin }: Workspace, input: Input): Promise<object> {
  const username = input.text('name')
  await changeMasters(admin, (broker) => admin.access.deleteUser(broker, username))
  await removeLimitsOf(admin, SUBJECT_PREFIX + username)
  return {}
}

function permit({ admin }: Workspace, input: Input): Promise<object> {
  const resource = resourceIn(input)
  const actions = input.texts('actions')
  if (actions.length === 0) throw invalid('Select at least one action.')
  return allow(admin, input.text('name'), () => ({ [resource]: actions }))
}

/** All that a user needs to sign in, and to read a topic's messages in the console. */
function readerGrants(topic: string): Grants {
  if (!TOPIC.test(topic)) throw invalid('{topic} is not the name of a topic.', { topic })
  return ({ clusterName }) => ({
    [`Topic:${topic}`]: ['Get', 'Sub'],
    [`Group:${TOOLS_GROUP}`]: ['Sub'],
    [`Cluster:${clusterName}`]: ['Get'],
  })
}

/** A broker has one entry for each resource, and replaces it as a whole. */
async function allow(admin: AdminClient, name: string, grants: Grants): Promise<object> {
  const subject = SUBJECT_PREFIX + name
  await changeMasters(admin, async (broker) => {
    const known = await admin.access.acl(broker, subject)
    const custom = known?.policies.find(({ policyType }) => policyType !== DEFAULT_POLICY)
    const entries = Object.entries(grants(broker)).map(([resource, added]) => {
      const earlier = custom?.entries.find((entry) => entry.resource === resource)
      const { actions: kept = [], decision = ALLOW, sourceIps = [] } = earlier ?? {}
      if (decision !== ALLOW || sourceIps.length > 0) {
        throw invalid('{resource} has an entry that denies, or names addresses. Remove it first.', {
          resource,
        })
      }
      return { resource, actions: [...new Set([...kept, ...added])], decision }
    })
    const acl = { subject, policies: [{ entries }] }
    if (known === undefined) await admin.access.createAcl(broker, acl)
    else await admin.access.updateAcl(broker, acl)
  })
  return {}
}

async function forbid({ admin }: Workspace, input: Input): Promise<object> {
  const extFields = () =>
    requestFields(DeleteAclHeader, {
      subject: SUBJECT_PREFIX + input.text('name'),
      resource: resourceIn(input),
      policyType: input.flag('isDefault') ? DEFAULT_POLICY : undefined,
    })
  await changeMasters(admin, (broker) =>
    admin.ask(broker, RequestCode.AUTH_DELETE_ACL, { extFields: extFields() }),
  )
  return {}
}

function resourceIn(input: Input): string {
  const resource = input.text('resource')
  if (RESOURCE.test(resource)) return resource
  throw invalid('A resource is Topic:NAME, Group:NAME, Cluster:NAME, or *.')
}
