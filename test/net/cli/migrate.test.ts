/** The ways with RocketMQ's own servers are in interop/migration. */

import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import type { Finding } from '../../../net/cli/migrate/checks.ts'
import { ServedBroker } from '../../../net/cli/migrate/served-broker.ts'
import type { AdminClient } from '../../../net/client/admin/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { ROOT, SecuredBroker } from '../../helpers/secured-broker.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const env = { AGENA_ACCESS_KEY: ROOT.accessKey, AGENA_SECRET_KEY: ROOT.secretKey }

function migrate(...words: string[]) {
  return callAgena(['migrate', ...words], { env })
}

function write(folder: string, name: string, text: string | Buffer): string {
  const path = join(folder, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
  return path
}

async function blockersOf(settings: string, address: string, ...words: string[]): Promise<string> {
  using folder = temporaryFolder('check')
  const file = write(folder.path, 'broker.conf', settings)
  const { stdout, exitCode } = await migrate('check', '-c', file, '-b', address, '--json', ...words)
  const findings: Finding[] = JSON.parse(stdout).findings
  const blockers = findings.filter(({ level }) => level === 'blocker')
  expect(exitCode).toBe(Math.sign(blockers.length))
  return blockers.map(({ code, text }) => `${code} ${text}`).join('\n')
}

test('the check lists all blockers of file and store, also without the broker', async () => {
  using store = temporaryFolder('store')
  write(store.path, 'config/topicQueueMapping.json', '{"hostedQueues":{}}')
  const found = await blockersOf(
    'timerRocksDBEnable=true\nflushDiskType=no',
    '127.0.0.1:1',
    '--data',
    store.path,
  )
  expect(found).toMatch(
    /line 1: timerRocksDBEnable.*line 2: flushDiskType.*NOT_CHECKED.*static topics/s,
  )
  expect(readdirSync(store.path)).toEqual(['config'])
})

test('the way back is blocked by settings that RocketMQ would lack, and by timers', async () => {
  await using broker = await SecuredBroker.start()
  const address = broker.running.server.brokerAddress
  await broker.root.send('T', 'later', { i: 'TIMER_DELAY_SEC\u00013600\u0002' })
  await broker.root.send('T', 'later', { i: 'DELAY\u000118\u0002' })
  await expect
    .poll(() => blockersOf('', address, '--retire'))
    .toMatch(/STILL_WRITABLE.*scheduled messages: 1.*retries: 1/s)
  expect(await blockersOf('', address, '--back', '4.9')).toMatch(
    /storePathRootDir=.*mappedFileSizeCommitLog=.*aclEnable=true.*scheduled messages: 1/s,
  )
  expect(await blockersOf('aclEnable=true', address, '--back', '5')).toMatch(
    /authenticationEnabled=true.*authorizationEnabled=true.*MetadataProvider/s,
  )
})

test('an account of RocketMQ 4 gets no more than its user had', async () => {
  await using broker = await SecuredBroker.start()
  const { root, running } = broker
  for (const topic of ['Orders', 'Secrets']) await root.createTopic(topic)
  await broker.user('shop-app', 'Allow Pub,Sub Topic:*', 'Deny Sub Topic:Sec*', 'Allow Sub Group:g')
  const entries = [
    { resource: 'Group:near', actions: ['Sub'], sourceIps: ['10.0.0.1'], decision: 'Allow' },
    { resource: 'Topic:Far', actions: ['All'], sourceIps: ['10.0.0.1'], decision: 'Deny' },
  ]
  await root.demand(
    RequestCode.AUTH_CREATE_ACL,
    { subject: 'User:shop-app' },
    { policies: [{ entries }] },
  )
  await broker.user('disabled', 'Allow All *')
  await root.demand(
    RequestCode.AUTH_UPDATE_USER,
    { username: 'disabled' },
    { userStatus: 'disable' },
  )
  using conf = temporaryFolder('conf')
  write(
    conf.path,
    'acl/old.yml',
    'globalWhiteRemoteAddresses: [10.0.0.2]\naccounts: [{ accessKey: revoked, secretKey: x }]',
  )

  const { stdout } = await migrate('users', running.directory, '--to', conf.path)
  expect(stdout).toContain('root is left out')
  expect(readdirSync(join(conf.path, 'acl')).join()).toMatch(/^old.yml.replaced-\d+$/)
  const text = readFileSync(join(conf.path, 'plain_acl.yml'), 'utf8')
  const topicPerms = expect.arrayContaining(['Far=DENY', 'Orders=PUB|SUB'])
  expect(parse(text)).toMatchObject({
    globalWhiteRemoteAddresses: ['10.0.0.2'],
    accounts: [
      {
        admin: false,
        defaultTopicPerm: 'PUB',
        topicPerms,
        defaultGroupPerm: 'DENY',
        groupPerms: ['g=SUB'],
      },
    ],
  })
  expect(text).not.toContain('Secrets')
})

test('a copy replaces the users of its target, and never by none', async () => {
  await using broker = await SecuredBroker.start()
  const address = broker.running.server.brokerAddress
  using store = temporaryFolder('store')
  mkdirSync(join(store.path, 'commitlog'))
  expect((await migrate('users', store.path, '--to', address)).stderr).toContain(
    'TRANSFER_USERS_MISSING',
  )
  const shop = await broker.user('shop', 'Allow Pub Topic:Orders')
  await migrate('users', store.path, '--from', address)
  await broker.root.grant('shop', 'Allow Pub Topic:Letters')
  const other = await broker.user('other', 'Allow All *')

  expect((await migrate('users', store.path, '--to', address)).stdout).toContain('disabled other')
  const sends = [shop.send('Orders', 'x'), shop.send('Letters', 'x'), other.send('Orders', 'x')]
  expect((await Promise.all(sends)).map(({ code }) => code)).toEqual([0, 16, 16])
})

test('as in RocketMQ 4, an account below acl wins over one in plain_acl.yml', async () => {
  using store = temporaryFolder('store')
  mkdirSync(join(store.path, 'commitlog'))
  write(store.path, 'conf/plain_acl.yml', 'accounts: [{ accessKey: a, secretKey: second }]')
  write(store.path, 'conf/acl/a.yml', 'accounts: [{ accessKey: a, secretKey: first }]')
  await migrate('users', store.path, '--from', join(store.path, 'conf'))
  expect(readFileSync(join(store.path, 'agena/access.json'), 'utf8')).toContain('first')
})

const ACCOUNT = 'accounts: [{ accessKey: shop-app, secretKey: größe-secret }]'

/** A store with the user of {@link ACCOUNT}, which is in its folder `conf`. */
async function fillStore(root: string): Promise<string> {
  mkdirSync(join(root, 'commitlog'))
  const conf = dirname(write(root, 'conf/plain_acl.yml', ACCOUNT))
  expect((await migrate('users', root, '--from', conf)).exitCode).toBe(0)
  return conf
}

test('access files are read in their encoding, and one with only comments is skipped', async () => {
  using store = temporaryFolder('store')
  const conf = await fillStore(store.path)
  write(conf, 'plain_acl.yml', '# Licensed to the ASF\r\n\r\n#accounts:\r\n')
  write(conf, 'acl/a.yml', Buffer.from(`\ufeff${ACCOUNT.replace('secret ', 'new ')}`, 'utf16le'))
  expect((await migrate('users', store.path, '--from', conf)).stderr).toBe('')
  expect(readFileSync(join(store.path, 'agena/access.json'), 'utf8')).toContain('größe-new')

  write(conf, 'acl/a.yml', Buffer.from(ACCOUNT, 'latin1'))
  expect((await migrate('users', store.path, '--from', conf)).stderr).toMatch(
    /a.yml.*save it as UTF-8.*CLIENT_OPTION_INVALID/,
  )
})

test('a wrong path is named, with a code', async () => {
  using store = temporaryFolder('store')
  const conf = await fillStore(store.path)
  for (const [words, error] of [
    [
      ['users', store.path, '--from', join(store.path, 'commitlog')],
      /commitlog has neither.*USERS_MISSING/,
    ],
    [['users', store.path, '--from', join(conf, 'typo')], /typo.*TRANSFER_FILE_UNUSABLE/],
    [['users', store.path, '--to', join(conf, 'plain_acl.yml')], /yml.*TRANSFER_FILE_UNUSABLE/],
    [['users', store.path, '--to', store.path], /reads its accounts from .*conf.*FILE_UNUSABLE/],
    [['check', '-c', conf], /conf.*TRANSFER_FILE_UNUSABLE/],
  ] as const) {
    expect.soft((await migrate(...words)).stderr).toMatch(error)
  }
})

test('the accounts of RocketMQ 4 stay in place when the new file cannot be written', async () => {
  using store = temporaryFolder('store')
  const conf = await fillStore(store.path)
  write(conf, 'acl/a.yml', ACCOUNT)
  mkdirSync(join(conf, 'plain_acl.yml.tmp'))
  expect((await migrate('users', store.path, '--to', conf)).exitCode).toBe(1)
  expect(readdirSync(join(conf, 'acl'))).toEqual(['a.yml'])
})

test.runIf(process.getuid?.() === 0)('root leaves files that the broker can read', async () => {
  using store = temporaryFolder('store')
  const owner = { uid: 1234, gid: 2345 }
  chownSync(store.path, owner.uid, owner.gid)
  const conf = await fillStore(store.path)
  for (const name of ['agena', 'agena/access.json']) {
    expect.soft(statSync(join(store.path, name))).toMatchObject(owner)
  }
  const file = join(conf, 'plain_acl.yml')
  chownSync(file, 0, owner.gid)
  chmodSync(file, 0o640)
  await migrate('users', store.path, '--to', conf)
  expect(statSync(file)).toMatchObject({ uid: 0, gid: owner.gid, mode: 0o100640 })
})

test.each([
  [undefined, [4]],
  [0, [2]],
  [2, []],
])(
  'two checkpoints with acknowledgements, done up to %s, leave the lags %j',
  async (done, lags) => {
    const topic = 'rmq_sys_REVIVE_LOG_shop'
    const key = `${topic}@CID_RMQ_SYS_REVIVE_GROUP`
    const offsets = done === undefined ? '' : `"${key}":{0:${done}}`
    const queue = `{"brokerName":"a","queueId":0,"topic":"${topic}"}:{"maxOffset":4,"minOffset":0}`
    const admin = {
      brokers: { config: async () => new Map() },
      topics: { configs: async () => new Map([[topic, {}]]) },
      messages: {
        pullFrom: async (
          _address: string,
          _queue: unknown,
          { offset, tags }: { offset: number; tags: string },
        ) => ({
          messages: ['ck', 'ack', 'ck', 'ack'][offset] === tags ? [{ queueOffset: offset }] : [],
          nextOffset: offset + 1,
        }),
      },
      ask: async (_: string, code: number) => {
        const table = code === RequestCode.GET_ALL_CONSUMER_OFFSET ? offsets : queue
        return { body: Buffer.from(`{"offsetTable":{${table}}}`) }
      },
    }
    const broker = await ServedBroker.at(admin as unknown as AdminClient, 'a')
    expect([...(await broker.lags())]).toEqual(lags.map((lag) => [key, lag]))
  },
)
