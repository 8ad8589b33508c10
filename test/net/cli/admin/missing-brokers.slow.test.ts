/**
 * Goal: a command for a cluster is complete, or names the brokers that it has not reached.
 * Method: every changing command, with one of two masters down.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SUBCOMMANDS } from '../../../../net/cli/admin/subcommands.ts'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { changeMasters } from '../../../../net/console/workspace.ts'
import { SeenBrokers } from '../../../../net/protocol/seen-brokers.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'

const C = '-c DefaultCluster'
const ACL = `${C} -s User:alice -r Topic:T`
const FILES = {
  'topics.json': '[{"topicName":"Listed"}]',
  'groups.json': '[{"groupName":"Listed"}]',
  'acl.yml': 'accounts:\n- accessKey: imported\n  secretKey: imported-secret\n',
}
/** Most need those before them to have changed the broker that runs. */
const CHANGES = [
  `updateTopic ${C} -t T`,
  `updateTopicList ${C} -f topics.json`,
  `updateTopicPerm ${C} -t Listed -p 4`,
  `updateSubGroup ${C} -g G`,
  `updateSubGroupList ${C} -f groups.json`,
  `setConsumeMode ${C} -t T -g G -m POP`,
  'resetOffsetByTime -t T -g G -s now',
  'skipAccumulatedMessage -t T -g G',
  'cloneGroupOffset -t T -s G -d Listed',
  `deleteSubscription ${C} -t T -g G`,
  `deleteSubGroup ${C} -g G`,
  `deleteTopic ${C} -t T`,
  `createUser ${C} -u alice -p secret`,
  `updateUser ${C} -u alice -p other`,
  `createAcl ${ACL} -a Pub -d Allow`,
  `updateAcl ${ACL} -a Sub -d Allow`,
  `deleteAcl ${ACL}`,
  `deleteUser ${C} -u alice`,
  `importAcl ${C} -f acl.yml`,
  `updateRateLimit ${C} -r Topic:T -d send -m 1`,
  `deleteRateLimit ${C} -r Topic:T -d send`,
  `updateBrokerConfig ${C} -k grpcAbsentBrokerMs -v 1000`,
  `cleanExpiredCQ ${C}`,
  'cleanUnusedTopic',
  `deleteExpiredCommitLog ${C}`,
]
/** Agena's brokers may reject these. */
const JAVA_CHANGES = [
  `setCommitLogReadAheadMode ${C} -m 0`,
  `updateColdDataFlowCtrGroupConfig ${C} -g G -v 1`,
  `removeColdDataFlowCtrGroupConfig ${C} -g G`,
  `switchTimerEngine ${C} -e F`,
  `exportPopRecord ${C}`,
]
/** These change a controller, or are not supported. */
const OTHERS = ['cleanBrokerMetadata', 'updateStaticTopic']
const CHANGING = /^(add|clean|clone|create|delete|import|remove|reset|set|skip|switch|update)/

const folder = temporaryFolder('missing-brokers')
let up: RunningStandalone
let client: AdminClient

function admin(line: string) {
  const words = line.split(' ').map((word) => (word in FILES ? join(folder.path, word) : word))
  return callAgena(['admin', ...words, '-n', up.server.nameServerAddress])
}

function whenRegistered(name: string, count: number): Promise<void> {
  return until(async () => {
    return (await client.brokers.list()).filter((one) => one.brokerName === name).length === count
  })
}

async function startBroker(brokerName: string, clusterName: string): Promise<RunningStandalone> {
  const namesrvAddresses = [up.server.nameServerAddress]
  const broker = await RunningStandalone.start({ brokerName, clusterName, namesrvAddresses })
  await whenRegistered(brokerName, 1)
  return broker
}

beforeAll(async () => {
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder.path, name), text)
  up = await RunningStandalone.start({ brokerName: 'up' })
  client = new AdminClient({ nameServers: [up.server.nameServerAddress] })
  await using down = await startBroker('down', 'DefaultCluster')
  await admin(`updateTopic ${C} -t Ordered -o true`)
  await down.server.broker.close()
  await whenRegistered('down', 0)
})
afterAll(async () => {
  await client.close()
  await up[Symbol.asyncDispose]()
  folder[Symbol.dispose]()
})

test('no changing command for a cluster is left out here', () => {
  const known = [...CHANGES, ...JAVA_CHANGES, ...OTHERS].map((line) => line.split(' ')[0])
  const names = SUBCOMMANDS.filter(({ options }) => 'cluster' in options).map(({ name }) => name)
  expect(names.filter((name) => CHANGING.test(name) && !known.includes(name))).toEqual([])
})

test.for([...CHANGES, ...JAVA_CHANGES])('%s names the master that is down', async (line) => {
  const { exitCode, stderr } = await admin(line)
  expect(stderr).toMatch(CHANGES.includes(line) ? /^.*not reached: down\..*\n$/ : 'reached: down.')
  expect(exitCode).toBe(1)
})

test('a query says that it may miss the messages of that broker', async () => {
  const { stderr } = await admin('queryMsgByKey -t Ordered -k any')
  expect(stderr).toContain('may miss messages: not registered, so not reached: down.')
})

test.for([
  'dlq resend G --all',
  'timer list',
  'timer cancel --all',
  'timer cancel 7F000001',
  'transaction list',
  'transaction commit 7F000001',
])('so does agena %s', async (line) => {
  const words = [...line.split(' '), '-n', up.server.nameServerAddress]
  const { exitCode, stderr } = await callAgena(words)
  expect(stderr).toContain('not reached: down.')
  expect(exitCode).toBe(1)
})

test.for(['topicStatus -t Ordered', 'consumerProgress'])('%s warns of it', async (line) => {
  const { exitCode, stderr } = await admin(line)
  expect(stderr).toMatch(/^warning: .*not reached: down\./)
  expect(exitCode).toBe(0)
})

test.for([
  'consume -t Ordered --lite-lag',
  'admin getLiteGroupInfo -p Ordered -g G',
  'admin getLiteTopicInfo -p Ordered -l ann',
])('agena %s warns of it before it asks', async (line) => {
  const { stderr } = await callAgena([...line.split(' '), '-n', up.server.nameServerAddress])
  expect(stderr).toMatch(/^warning: .*not reached: down\./)
})

test('so does a change in the console', async () => {
  await expect(changeMasters(client, async () => undefined)).rejects.toThrow('not reached: down.')
})

test('an ordered topic keeps the queues of that master', async () => {
  await admin(`updateTopic ${C} -t Ordered -o true`)
  expect((await admin('updateOrderConf -t Ordered -m get')).stdout).toContain('[down:8;up:8]')
})

test('a slave is missed only by changes that it does not copy', async () => {
  await using pair = new BrokerPair(up.server.nameServerAddress, ['brokerClusterName=Pair'])
  await pair.startMaster()
  await pair.startSlave()
  await whenRegistered('pair', 2)
  await pair.slave.close()
  await whenRegistered('pair', 1)
  expect(await admin('createUser -c Pair -u bob -p secret')).toMatchObject({ exitCode: 0 })
  expect((await admin('cleanUnusedTopic -c Pair')).stderr).toContain('reached: a slave of pair.')
  await pair.startSlave()
  await whenRegistered('pair', 2)
  await pair.master.close()
  await whenRegistered('pair', 1)
  expect((await admin('updateTopic -c Pair -t T')).stderr).toContain('reached: the master of pair.')
})

test('lists show where brokers disagree', async () => {
  await using first = await startBroker('first', 'Two')
  await using second = await startBroker('second', 'Two')
  const [a, b] = [first, second].map(({ server }) => server.brokerAddress)
  await admin('createUser -c Two -u bob -p secret')
  expect(await admin('listUser -c Two')).toMatchObject({ exitCode: 0, stderr: '' })
  await admin(`updateUser -b ${b} -u bob -s disable`)
  await admin(`createAcl -b ${b} -s User:bob -r Topic:T -a Pub -d Allow`)
  for (const line of ['listUser -c Two', 'getUser -c Two -u bob']) {
    expect((await admin(line)).stderr).toContain(`bob: one version on ${a}; one version on ${b}`)
  }
  for (const line of ['listAcl -c Two', 'getAcl -c Two -s User:bob']) {
    expect((await admin(line)).stderr).toContain(`bob: missing on ${a}; one version on ${b}`)
  }
})

test("a restarted name server gets a missing broker's cluster back", () => {
  const [before, after] = [new SeenBrokers(), new SeenBrokers()]
  before.note('down', 2)
  before.noteCluster('down', 'Two')
  after.restore(SeenBrokers.parse(before.text))
  expect([after.groups, after.clusterOf('down')]).toEqual([before.groups, 'Two'])
})
