/**
 * Goal: an access file of RocketMQ 4 becomes users and policies that let the same clients do the
 * same, and tells where that is impossible.
 * Method: the file that RocketMQ 4.9 ships, with more accounts, on a real broker.
 */
import { expect, test } from 'vitest'
import { importPlainAcl } from '../../../../net/client/admin/import-plain-acl.ts'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { readPlainAcl } from '../../../../net/client/admin/plain-acl.ts'
import { networksOf } from '../../../../net/client/admin/plain-acl-address.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { ROOT, SecuredBroker } from '../../../helpers/secured-broker.ts'

const TEXT = `
dataVersion:
  - { counter: 1, timestamp: 1700000000000 }
globalWhiteRemoteAddresses:
  - 10.10.103.*

accounts:
  - accessKey: RocketMQ
    secretKey: 01234567
    whiteRemoteAddress:
    admin: false
    defaultTopicPerm: DENY
    defaultGroupPerm: SUB
    topicPerms:
      - topicA=DENY
      - topicB=PUB|SUB
      - topicC=pub
    groupPerms:
      # the group should convert to retry topic
      - groupA=SUB
  - accessKey: rocketmq2
    secretKey: 12345678
    whiteRemoteAddress: 192.168.1.*
    # if it is admin, it could access all resources
    admin: true
  - accessKey: reader
    secretKey: "12345678"
    whiteRemoteAddress: 192.168.1.*
`

test('the accounts become users, with their permissions', async () => {
  const { accounts, losses } = await readPlainAcl([{ path: 'plain_acl.yml', text: TEXT }])
  expect(accounts.map(({ user }) => [user.username, user.password, user.userType])).toEqual([
    ['RocketMQ', '01234567', 'Normal'],
    ['rocketmq2', '12345678', 'Super'],
    ['reader', '12345678', 'Normal'],
  ])
  const shown = accounts.map(({ acl }) =>
    acl?.policies.flatMap(({ entries, policyType }) =>
      entries.map((entry: (typeof entries)[number]) => {
        const { actions, decision, resource, sourceIps = [] } = entry
        return [policyType, decision, resource, ...actions, ...sourceIps].join(' ')
      }),
    ),
  )
  expect(shown).toEqual([
    [
      'Custom Deny Topic:topicA All',
      'Custom Allow Topic:topicB Pub Sub Get',
      'Custom Deny Topic:topicC All',
      'Custom Allow Group:groupA Sub Get',
      'Custom Allow Topic:RMQ_SYS_TRACE_TOPIC Pub',
      'Default Deny Topic:* All',
      'Default Allow Group:* Sub Get',
    ],
    undefined,
    [
      'Custom Allow Topic:* All 192.168.1.0/24',
      'Custom Allow Group:* All 192.168.1.0/24',
      'Custom Allow Topic:RMQ_SYS_TRACE_TOPIC Pub',
    ],
  ])
  expect(losses).toEqual([
    'clients at 10.10.103.* needed no user, and now need one',
    'RocketMQ: pub on Topic:topicC is no permission, and denied as before',
    'reader needed no password at 192.168.1.*, and now needs it there, too',
    expect.stringContaining('Now it has Get only where it has SUB'),
  ])
})

test.each([
  ['*', []],
  ['*.*.*.*', []],
  ['10.0.0.7', ['10.0.0.7']],
  ['10.0.*.*', ['10.0.0.0/16']],
  ['10.0.1-3.*', ['10.0.1.0/24', '10.0.2.0/23']],
  ['10.0.0.10-20', ['10.0.0.10/31', '10.0.0.12/30', '10.0.0.16/30', '10.0.0.20']],
  ['10.0.0.{1,7}', ['10.0.0.1', '10.0.0.7']],
  ['10.0.0.1,10.0.0.2', ['10.0.0.1', '10.0.0.2']],
  ['1050::5:600:300c:1', ['1050::5:600:300c:1']],
  ['1050::5:600:300c:*', undefined],
  ['10.0.0.300', undefined],
])('addresses %s', (pattern, networks) => {
  expect(networksOf(pattern)).toEqual(networks)
})

test.each([
  ['accounts: none', 'accounts is not a list'],
  ['accounts:\n  - secretKey: a', 'an account has no accessKey'],
  ['accounts:\n  - accessKey: a', 'a has no secretKey'],
  ['acounts: []', 'it has the unknown key acounts'],
  ['accounts: [{ accessKey: a, topicPerm: [A=DENY] }]', 'a has the unknown key topicPerm'],
  ['accounts: [{ accessKey: a, <<: { deny: A } }]', 'a has the unknown key deny'],
  ['accounts: [{ accessKey: a, secretKey:hidden }]', 'the unknown key secretKey:…'],
  ['accounts: [{ accessKey: a, <<: b }]', '<< needs a mapping'],
  ['accounts: [{ accessKey: a, admin: [no] }]', 'a single value for admin'],
  ['accounts: [{ accessKey: a, secretKey: b, topicPerms: [A: DENY] }]', 'PERMISSION in topicPerms'],
  ['a: [', 'line 1 is not valid YAML'],
  ['', 'it has no accounts'],
])('another file is refused: %j', async (text, why) => {
  const reading = readPlainAcl([{ path: 'plain_acl.yml', text }])
  await expect(reading).rejects.toMatchObject({
    code: 'CLIENT_OPTION_INVALID',
    message: expect.stringContaining(why),
  })
})

test.each([
  ['SUB', 'Allow', ['Pub', 'Sub', 'Get']],
  ['DENY', 'Deny', ['All']],
])('the trace topic with %s keeps that entry', async (perm, decision, actions) => {
  const perms = `topicPerms: [RMQ_SYS_TRACE_TOPIC=${perm}]`
  const text = `accounts:\n  - { accessKey: a, secretKey: b, ${perms} }`
  const { accounts } = await readPlainAcl([{ path: 'plain_acl.yml', text }])
  expect(accounts[0]?.acl?.policies[0]?.entries).toMatchObject([{ decision, actions }])
})

test('a broker gets the users once, and none in a dry run', async () => {
  const credentials = { accessKey: 'admin', secretKey: '12345678' }
  await using running = await RunningStandalone.start({ initAuthenticationUser: credentials })
  const { brokerAddress, nameServerAddress } = running.server
  await using admin = new AdminClient({ nameServers: [nameServerAddress], credentials })
  const files = [{ path: 'plain_acl.yml', text: TEXT }]
  const run = (isDryRun: boolean) => importPlainAcl(admin, brokerAddress, { files, isDryRun })
  const names = ['RocketMQ', 'rocketmq2', 'reader']
  expect(await run(true)).toMatchObject({ created: names, existing: [] })
  expect(await admin.access.users(brokerAddress)).toHaveLength(1)
  expect(await run(false)).toMatchObject({ created: names, existing: [] })
  expect(await run(false)).toMatchObject({ created: [], existing: names })
  const acl = await admin.access.acl(brokerAddress, 'User:reader')
  expect(acl?.policies[0]?.entries[0]?.sourceIps).toEqual(['192.168.1.0/24'])
})

test('an account has the keys that it merges, unless it sets them', async () => {
  const read = (account: string) => {
    const shop = '{ accessKey: a, secretKey: s, defaultTopicPerm: PUB, topicPerms: [Pay=DENY] }'
    return readPlainAcl([{ path: 'plain_acl.yml', text: `accounts: [&shop ${shop}, ${account}]` }])
  }
  const own = 'accessKey: b, secretKey: t, defaultTopicPerm: SUB'
  const expected = await read(`{ ${own}, topicPerms: [Pay=DENY] }`)
  expect(await read(`{ <<: *shop, ${own} }`)).toEqual(expected)
  expect(await read(`{ ${own}, <<: [*shop, { topicPerms: [] }] }`)).toEqual(expected)
})

test('a listed permission replaces the default, and has no wildcards', async () => {
  await using broker = await SecuredBroker.start()
  const { brokerAddress, nameServerAddress } = broker.running.server
  await using admin = new AdminClient({ nameServers: [nameServerAddress], credentials: ROOT })
  const perms = 'defaultTopicPerm: PUB, defaultGroupPerm: SUB, topicPerms: [Pay=SUB, Ord*=SUB]'
  const text = `accounts: [{ accessKey: a, secretKey: b, ${perms} }]`
  await importPlainAcl(admin, brokerAddress, { files: [{ path: 'a.yml', text }], isDryRun: false })
  await broker.root.send('Pay', 'one')
  const user = broker.connect({ accessKey: 'a', secretKey: 'b' })
  expect((await user.send('Orders', 'one')).code).toBe(ResponseCode.SUCCESS)
  expect((await user.send('Pay', 'two')).code).toBe(ResponseCode.NO_PERMISSION)
  expect((await user.pull('Orders')).code).toBe(ResponseCode.NO_PERMISSION)
  await expect.poll(async () => (await user.pull('Pay')).code).toBe(ResponseCode.SUCCESS)
  const status = (topic: string) => user.ask(RequestCode.GET_TOPIC_STATS_INFO, { topic })
  expect((await status('Pay')).code).toBe(ResponseCode.SUCCESS)
  expect((await status('Orders')).code).toBe(ResponseCode.NO_PERMISSION)
})
