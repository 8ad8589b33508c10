/** Users and their permissions. All masters get the same changes. */
import type { PolicyEntry, UserRow } from '../action-answers.ts'
import type { Actions, Questions } from '../api.ts'
import type { Input } from '../input.ts'
import { invalid, notFound } from '../refusals.ts'
import { changeMasters, type Workspace } from '../workspace.ts'

const SUPER = 'Super'
const ENABLED = 'enable'
const ALLOW = 'Allow'
const SUBJECT_PREFIX = 'User:'
const RESOURCE = /^(\*|(Topic|Group|Cluster):\S+)$/

export const accessQuestions: Questions = {
  '/api/access': (workspace) => users(workspace),
}

export const accessActions: Actions = {
  'save-user': (workspace, input) => saveUser(workspace, input),
  'delete-user': (workspace, input) => deleteUser(workspace, input),
  permit: (workspace, input) => permit(workspace, input),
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
    const entries = policies.flatMap((policy) => policy.entries)
    return {
      name: username,
      isSuper: userType === SUPER,
      isEnabled: userStatus === undefined || userStatus === ENABLED,
      entries: entries.map(
        ({ actions, decision, resource, sourceIps = [] }): PolicyEntry => ({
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

async function saveUser({ admin }: Workspace, input: Input): Promise<object> {
  const username = input.text('name')
  const password = input.optionalText('password')
  const userType = input.flag('isSuper') ? SUPER : 'Normal'
  const userStatus = input.flag('isDisabled') ? 'disable' : ENABLED
  const user = { username, password, userType, userStatus }
  await changeMasters(admin, async (broker) => {
    const known = await admin.access.user(broker, username)
    if (known !== undefined) await admin.access.updateUser(broker, user)
    else if (password === undefined) throw invalid('A new user needs a password.')
    else await admin.access.createUser(broker, user)
  })
  return {}
}

async function deleteUser({ admin }: Workspace, input: Input): Promise<object> {
  const username = input.text('name')
  await changeMasters(admin, (broker) => admin.access.deleteUser(broker, username))
  return {}
}

async function permit({ admin }: Workspace, input: Input): Promise<object> {
  const subject = SUBJECT_PREFIX + input.text('name')
  const resource = resourceIn(input)
  const decision = input.flag('isDenied') ? 'Deny' : ALLOW
  const entry = { resource, actions: [...input.texts('actions')], sourceIps: undefined, decision }
  const policies = [{ policyType: undefined, entries: [entry] }]
  await changeMasters(admin, async (broker) => {
    const known = await admin.access.acl(broker, subject)
    const isNew = known === undefined
    if (isNew) await admin.access.createAcl(broker, { subject, policies })
    else await admin.access.updateAcl(broker, { subject, policies })
  })
  return {}
}

async function forbid({ admin }: Workspace, input: Input): Promise<object> {
  const subject = SUBJECT_PREFIX + input.text('name')
  const resource = resourceIn(input)
  await changeMasters(admin, (broker) => admin.access.deleteAcl(broker, subject, resource))
  return {}
}

function resourceIn(input: Input): string {
  const resource = input.text('resource')
  if (RESOURCE.test(resource)) return resource
  throw invalid('A resource is Topic:NAME, Group:NAME, Cluster:NAME, or *.')
}
