/** Users and their permissions: the master lists them as the model does, and enforces them. */
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { type Capability, operation } from '../capability.ts'
import { ABSENT, DecisionTable } from '../model/decision-table.ts'
import type { Member } from '../servers/member.ts'
import { SCRATCH_TOPIC, VIA, type World } from '../world.ts'

type Via = (typeof VIA)[number]

const USERS = ['intern', 'partner'] as const
const PASSWORDS = ['first-example', 'second-example'] as const

export function users(world: World): Capability {
  return new Users(world)
}

class Users implements Capability {
  readonly #world: World
  readonly #passwords: DecisionTable
  /** Whether a user may send. */
  readonly #decisions: DecisionTable

  readonly operations = {
    saveUser: operation({
      weight: 2,
      choices: { user: USERS, password: PASSWORDS, via: VIA },
      run: ({ user, password, via }) => this.#save(user, password, via),
    }),
    deleteUser: operation({
      weight: 2,
      preparation: 'saveAcl',
      choices: { user: USERS, via: VIA },
      run: ({ user, via }) => this.#delete(user, via),
    }),
    saveAcl: operation({
      weight: 2,
      choices: { user: USERS, decision: ['Allow', 'Allow', 'Deny'], via: VIA },
      run: ({ user, decision, via }) => this.#saveAcl(user, decision, via),
    }),
  }

  constructor(world: World) {
    this.#world = world
    this.#passwords = new DecisionTable('user-table', world.findings)
    this.#decisions = new DecisionTable('acl-table', world.findings)
  }

  async check(): Promise<void> {
    const { master, found } = await this.#world.read(async (member) => {
      return { ...(await this.report(member)), senders: await this.#senders(member) }
    })
    this.#passwords.check(master.name, found.users)
    this.#decisions.check(master.name, found.acls)
    const allowed = USERS.filter((user) => user in found.users && found.acls[user] === 'Allow')
    const expected = allowed.map((user) => `${user}:${found.users[user]}`)
    if (found.senders.join() === expected.join()) return
    const detail = `${master.name} lets [${found.senders.join()}] send, not [${expected.join()}]`
    this.#world.findings.add('access-control', detail)
  }

  async report({ address }: Member): Promise<Record<'users' | 'acls', Record<string, string>>> {
    const { access } = this.#world.admin
    const listed = (await access.users(address)).map((user) => [user.username, user.password])
    const acls = (await access.acls(address)).map(({ subject = '', policies }) => {
      const decisions = policies.flatMap((policy) => policy.entries).map((entry) => entry.decision)
      return [subject.replace('User:', ''), decisions.join()]
    })
    return { users: Object.fromEntries(listed), acls: Object.fromEntries(acls) }
  }

  async #save(username: string, password: string, via: Via): Promise<boolean> {
    const { access } = this.#world.admin
    const isAcknowledged = await this.#world.tryToDecide(via, async (address) => {
      const user = { username, password, userType: 'Normal', userStatus: 'enable' }
      if ((await access.user(address, username)) === undefined) {
        await access.createUser(address, user)
      } else await access.updateUser(address, user)
    })
    this.#passwords.write(username, password, isAcknowledged)
    return isAcknowledged
  }

  async #delete(user: string, via: Via): Promise<boolean> {
    const { access } = this.#world.admin
    const existed = this.#passwords.certain(user) !== ABSENT
    const isAcknowledged = await this.#world.tryToDecide(via, (at) => access.deleteUser(at, user))
    this.#passwords.write(user, ABSENT, isAcknowledged)
    this.#decisions.write(user, ABSENT, isAcknowledged)
    return existed && isAcknowledged
  }

  async #saveAcl(user: string, decision: string, via: Via): Promise<boolean> {
    if (this.#passwords.certain(user) === ABSENT) await this.#save(user, PASSWORDS[0], 'master')
    const resource = `Topic:${SCRATCH_TOPIC}`
    const entries = [{ resource, actions: ['Pub'], sourceIps: undefined, decision }]
    const acl = { subject: `User:${user}`, policies: [{ policyType: 'Custom', entries }] }
    const save = (address: string) => this.#world.admin.access.createAcl(address, acl)
    const isAcknowledged = await this.#world.tryToDecide(via, save)
    this.#decisions.write(user, decision, isAcknowledged)
    return isAcknowledged
  }

  /** The credentials with which a send succeeds, as `user:password`. */
  async #senders(member: Member): Promise<string[]> {
    const senders: string[] = []
    for (const accessKey of USERS) {
      for (const secretKey of PASSWORDS) {
        const credentials = { accessKey, secretKey }
        const accepted = [ResponseCode.NO_PERMISSION]
        const { code } = await this.#world.sendToScratch(member, { credentials, accepted })
        if (code === ResponseCode.SUCCESS) senders.push(`${accessKey}:${secretKey}`)
      }
    }
    return senders
  }
}
