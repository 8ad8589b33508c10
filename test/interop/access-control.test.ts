/** Users and permissions, made by mqadmin and used by Java clients. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { importPlainAcl } from '../../net/client/admin/import-plain-acl.ts'
import { AdminClient } from '../../net/client/admin/index.ts'
import { Producer } from '../../net/client/index.ts'
import { runAgena } from '../helpers/agena-process.ts'
import { startAgena } from './agena-peers.ts'
import { clusterName, type Side } from './cluster.ts'
import { describeEachSide, describeWithJava } from './lane.ts'
import { ownAdmin } from './own-admin.ts'
import { JAVA_PROVIDERS } from './security.ts'
import { contents, numbered, Suite } from './suite.ts'

const ROOT = { accessKey: 'root', secretKey: 'root-password' }
const ALICE = { accessKey: 'alice', secretKey: 'alice-password' }
const NO_PERMISSION = 16
const FAILED = 'failed'

const SETTINGS = {
  authenticationEnabled: 'true',
  authorizationEnabled: 'true',
  initAuthenticationUser: JSON.stringify({ username: 'root', password: ROOT.secretKey }),
  innerClientAuthenticationCredentials: JSON.stringify(ROOT),
}

const PLAIN_ACL = `
accounts:
  - accessKey: carol
    secretKey: carol-password
    whiteRemoteAddress: 192.0.2.*
    defaultTopicPerm: DENY
    topicPerms: [Carols=PUB]
  - accessKey: chief
    secretKey: chief-password
    admin: true
`

/** Commands about users and permissions, in this order. */
const COMMANDS = [
  'createUser -u alice -p alice-password -t Normal',
  'createUser -u alice -p other -t Normal',
  'createUser -u bob -p bob-password -t Super',
  'updateUser -u bob -s disable',
  'getUser -u bob',
  'getUser -u nobody',
  'listUser',
  'listUser -f ali',
  'createAcl -s User:alice -r Topic:Orders,Group:readers -a Pub,Sub -d Allow',
  'createAcl -s User:alice -r Topic:Orders* -a Get -i 127.0.0.1,10.0.0.0/8 -d Allow',
  'createAcl -s User:nobody -r Topic:Orders -a Pub -d Allow',
  'updateAcl -s User:alice -r Topic:Orders* -a Get,Pub -i 127.0.0.1 -d Allow',
  'getAcl -s User:alice',
  'getAcl -s User:bob',
  'listAcl',
  'listAcl -s alice -r Group',
  'createAcl -s user:alice -r topic:Lower -a pub,SUB -d allow',
  'getAcl -s User:nobody',
  'deleteAcl -s User:nobody',
  'deleteAcl -s User:bob',
  'deleteAcl -s User:alice -r Topic:Orders*',
  'getAcl -s User:alice',
  'deleteUser -u bob',
  'listUser',
]
const outputs = new Map<Side, readonly string[]>()
/** Commands that change nothing, so that `agena admin` runs them after `mqadmin`. */
const READING = /^(get|list)/

/** A command that `mqadmin` ran, and perhaps `agena admin`. */
interface Ran {
  readonly command: string
  /** What it printed, for the comparison of brokers. */
  readonly printed: string
  readonly mqadmin: string
  readonly agena: string | undefined
}

describeEachSide('access control', (side) => {
  const suite = new Suite(side, side === 'java' ? { ...SETTINGS, ...JAVA_PROVIDERS } : SETTINGS)

  let both: readonly Ran[] = []

  beforeAll(async () => {
    if (side === 'java') await warmUp(suite)
    both = await runCommands(suite)
    outputs.set(
      side,
      both.map(({ printed }) => printed),
    )
  })

  afterAll(() => vi.unstubAllEnvs())

  test('agena admin shows the same as mqadmin', () => {
    const compared = both.filter(({ agena }) => agena !== undefined)
    expect(compared.length).toBeGreaterThan(0)
    for (const { agena, command, mqadmin } of compared) expect(agena, command).toBe(mqadmin)
  })

  test('a client sends and consumes with its permissions', async () => {
    const { nameServer } = suite.cluster
    const topic = 'Orders'
    await suite.createTopic(topic, 4)
    const messages = numbered('order', 20)
    const request = { nameServer, group: 'writers', topic, mode: 'sync', messages } as const
    const { sent, failure } = await suite.toolbox.produce({ ...request, ...ALICE })
    expect(failure).toBeUndefined()
    expect(sent).toHaveLength(messages.length)
    const received = await suite.consume({ ...ALICE, group: 'readers', topic }, messages.length)
    expect(contents(received)).toEqual(contents(messages))
  })

  test("Agena's client signs as RocketMQ expects", async () => {
    const nameServers = [suite.cluster.nameServer]
    const options = { nameServers, group: 'writers', credentials: ALICE }
    await using producer = await Producer.start(options)
    // A long body is compressed, and signed as it is sent.
    const message = { topic: 'Orders', tags: 'ü', body: 'long '.repeat(2_000) }
    expect((await producer.send(message)).status).toBe('SEND_OK')
  })

  test.each([
    ['no signature', {}, 'Orders'],
    ['the wrong password', { ...ALICE, secretKey: 'wrong' }, 'Orders'],
    ['no permission', ALICE, 'Letters'],
  ])('a send with %s is refused', async (_what, credentials, topic) => {
    if (topic !== 'Orders') await suite.createTopic(topic, 1)
    const { nameServer } = suite.cluster
    const messages = numbered('refused', 1)
    const request = { nameServer, group: 'writers', topic, mode: 'sync', messages } as const
    const { failure } = await suite.toolbox.produce({ ...request, retries: 0, ...credentials })
    expect(failure?.code).toBe(NO_PERMISSION)
  })

  test('agena health needs no user, and accounts of RocketMQ 4 are imported', async () => {
    expect(await healthOf(suite)).toMatch(/^healthy: 1 name server responds; broker /)
    expect(await sendAsImported(suite)).toBeUndefined()
  })

  const testIfJava = side === 'java' ? test : () => undefined
  testIfJava('users and permissions can be copied to Agena', async () => {
    await moveAccess(suite)
  })

  test('an administrator may do everything', async () => {
    const { stdout, stderr } = await suite.admin('getBrokerConfig', '-c', clusterName)
    expect(stderr).toBe('')
    expect(stdout).toContain('brokerClusterName')
  })
})

async function healthOf(suite: Suite): Promise<string> {
  const { broker, nameServer } = suite.cluster
  const { exitCode, stdout } = await runAgena(['health', '-n', nameServer])
  expect(stdout).toContain(broker)
  expect(exitCode).toBe(0)
  return stdout
}

/** Returns the failure. */
async function sendAsImported(suite: Suite): Promise<unknown> {
  const { broker, nameServer } = suite.cluster
  await using admin = new AdminClient({ nameServers: [nameServer], credentials: ROOT })
  const files = [{ path: 'plain_acl.yml', text: PLAIN_ACL }]
  const imported = await importPlainAcl(admin, broker, { files, isDryRun: false })
  expect(imported).toMatchObject({ created: ['carol', 'chief'], existing: [] })
  const acl = await admin.access.acl(broker, 'User:carol')
  expect(acl?.policies.map(({ entries, policyType }) => [policyType, entries.length])).toEqual([
    ['Custom', 4],
    ['Default', 1],
  ])
  await suite.createTopic('Carols', 1)
  const messages = numbered('carol', 1)
  const credentials = { accessKey: 'carol', secretKey: 'carol-password' }
  const request = { nameServer, group: 'writers', topic: 'Carols', mode: 'sync' } as const
  const { failure } = await suite.toolbox.produce({ ...request, messages, ...credentials })
  return failure
}

/** Copies all of RocketMQ's users and permissions to a new broker of Agena. */
async function moveAccess(suite: Suite): Promise<void> {
  const { broker, nameServer } = suite.cluster
  const scratch = join(suite.scratch, 'successor')
  await mkdir(scratch)
  const settings = { ...SETTINGS, brokerName: 'successor' }
  const successor = await startAgena({ scratch, nameServer, settings })
  const move = ['-f', broker, '-t', successor.broker]
  const list = async (address: string): Promise<readonly string[]> => {
    const lists = ['listUser', 'listAcl'].map((name) => suite.admin(name, '-b', address))
    return (await Promise.all(lists)).map(({ stdout }) => stdout)
  }
  try {
    for (const command of ['copyUser', 'copyAcl']) {
      const { stdout, stderr } = await suite.admin(command, ...move)
      expect(stderr, stdout).toBe('')
    }
    const copied = await list(successor.broker)
    expect(copied.join('')).toContain('alice')
    expect(copied).toEqual(await list(broker))
  } finally {
    await successor.kill()
  }
}

describeWithJava('mqadmin prints the same for both brokers:', () => {
  test.each(COMMANDS.map((command, at) => [at, command] as const))('%i %s', (at) => {
    expect(outputs.get('agena')?.[at]).toBe(outputs.get('java')?.[at])
  })
})

/** Without the address of the broker, the wording of its remarks, and the places in Java's code. */
function comparable(output: string, broker: string): string {
  const lines = output
    .replaceAll(broker, 'BROKER')
    .replaceAll(/(?<=DESC: ).+/g, 'REMARK')
    .split('\n')
  return lines.filter((line) => !/^\s+(at |\.\.\.)/.test(line)).join('\n')
}

/** In a new JVM on a busy machine, the first changes take longer than mqadmin waits. */
async function warmUp({ cluster: { broker, nameServer } }: Suite): Promise<void> {
  const options = { nameServers: [nameServer], credentials: ROOT, requestTimeoutMs: 60_000 }
  await using admin = new AdminClient(options)
  const user = { username: 'first', password: 'first', userType: 'Normal', userStatus: 'enable' }
  await admin.access.createUser(broker, user)
  const entry = { resource: 'Topic:T', actions: ['Pub'], sourceIps: undefined, decision: 'Allow' }
  const policies = [{ policyType: 'Custom', entries: [entry] }]
  await admin.access.createAcl(broker, { subject: 'User:first', policies })
  await admin.access.deleteUser(broker, 'first')
}

async function runCommands(suite: Suite): Promise<readonly Ran[]> {
  suite.administrator = ROOT
  vi.stubEnv('AGENA_ACCESS_KEY', ROOT.accessKey)
  vi.stubEnv('AGENA_SECRET_KEY', ROOT.secretKey)
  const { broker, nameServer } = suite.cluster
  const ran: Ran[] = []
  for (const command of COMMANDS) {
    const [name = '', ...options] = command.split(' ')
    const words = [name, '-b', broker, ...options]
    const { stdout, stderr } = await suite.admin(name, '-b', broker, ...options)
    const agena = READING.test(name)
      ? await ownAdmin(nameServer, words).catch(() => FAILED)
      : undefined
    const printed = comparable(stdout + stderr, broker)
    ran.push({ command, printed, mqadmin: stderr === '' ? stdout : FAILED, agena })
  }
  return ran
}
